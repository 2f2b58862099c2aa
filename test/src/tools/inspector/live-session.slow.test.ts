import { expect } from 'chai';
import type { TraceRecord } from '../../../../actors/core/inspection/trace.ts';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { createCluster } from '../../../../src/cluster/create-cluster.ts';
import { createActorSystem } from '../../../../src/durable/create-actor-system.ts';
import { temporaryFolder } from '../../../../src/support/temporary-folder.ts';
import { openInspector } from '../../../../src/tools/inspector/index.ts';
import type { HistoryRecord } from '../../../../src/tools/inspector/messages.ts';
import { liveClusterSession } from '../../../../src/tools/inspector/sessions/live-cluster-session.ts';
import type { LiveSession } from '../../../../src/tools/inspector/sessions/live-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { moduleBeside } from '../../../files.ts';
import { until } from '../../../until.ts';

/** Resolves with the first record, at or after number `from`, that satisfies `passes`. */
function recordIn(
  { history }: LiveSession,
  passes: (record: HistoryRecord) => boolean,
  from = history.first,
): Promise<HistoryRecord> {
  return new Promise((resolve) => {
    const check = () => {
      const found = history.from(from, Number.POSITIVE_INFINITY).find(passes);
      if (found === undefined) return;
      stop();
      resolve(found);
    };
    const stop = history.onChange(check);
    check();
  });
}

describe('LiveSession', () => {
  it('shows a newly connected page the current state and all later events', async () => {
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 3,
      application: kv,
      journal: 'memory',
    });
    await using session = await liveClusterSession(cluster, pagePrompt(cluster));
    const { world, charts } = await session.introduce();
    expect(world).to.equal('threads');
    expect(charts).to.have.property('server');
    session.watched(true);
    const leads = (record: HistoryRecord) =>
      record.event === 'state' && JSON.stringify(record.after).startsWith('{"leader"');
    const first = await recordIn(session, leads);
    expect(first).to.deep.include({ node: '0', before: null });
    await session.order({ do: 'prompt', line: 'set colour blue' });
    await recordIn(session, (record) => record.event === 'outcome' && record.text === 'stored');
    const data = await session.look({ roles: ['replica'], path: ['state', 'data', 'kv'] });
    expect(data?.['0']?.[0]?.context).to.deep.equal({ colour: 'blue' });
    const seen = session.history.end;
    await session.order({ do: 'crash', node: '0' });
    const next = await recordIn(session, leads, seen);
    expect((next as { readonly node: string }).node).not.to.equal('0');
    const times = session.history
      .from(session.history.first, Number.POSITIVE_INFINITY)
      .map(({ atMs }) => atMs);
    expect(times).to.deep.equal(times.toSorted((one, other) => one - other));
    await using later = await liveClusterSession(cluster, pagePrompt(cluster));
    await cluster.crash(0);
    later.watched(true);
    await recordIn(later, (record) => record.event === 'crash' && record.node === '0');
  });

  it('shows user machines of in-memory and durable actor systems', async () => {
    const folder = await temporaryFolder();
    for (const dataDir of [undefined, folder.path]) {
      await using system = await createActorSystem<typeof import('../../durable/machines.ts')>({
        machines: moduleBeside('../../durable/machines', import.meta.url),
        threads: 2,
        ...(dataDir !== undefined && { dataDir }),
      });
      await system.start('counter', { id: 'first', input: { from: 5 } });
      await using inspector = await openInspector(system);
      expect(Object.keys(await system.charts())).to.include.members(['counter', 'job']);
      const records: TraceRecord[] = [];
      const stop = system.trace((record) => records.push(record), { sampled: true });
      const second = await system.start('counter', { id: 'second', input: undefined });
      await second.send({ type: 'end' });
      const changes = () =>
        records.flatMap((record) =>
          record.event === 'state' ? [[record.actor.slice(2), record.on, record.after]] : [],
        );
      while (changes().length < 3) await new Promise((resolve) => setTimeout(resolve, 5));
      stop();
      expect(changes()).to.have.deep.members([
        ['counter/first', 'xstate.init', 'counting'],
        ['counter/second', 'xstate.init', 'counting'],
        ['counter/second', 'end', 'ended'],
      ]);
      const views = Object.values(await system.actors({ roles: ['counter'] })).flat();
      expect(views.map(({ address, context }) => [address.slice(2), context])).to.have.deep.members([
        ['counter/first', { count: 5 }],
        ['counter/second', { count: 0 }],
      ]);
      expect(inspector.url).to.match(/^http:\/\/127\.0\.0\.1:/);
    }
    await folder[Symbol.asyncDispose]();
  });

  it('shows a replicated actor on the leader, and on the new leader after a crash', async () => {
    await using system = await createActorSystem<typeof import('../../durable/machines.ts')>({
      machines: moduleBeside('../../durable/machines', import.meta.url),
      replicate: { protocol: 'raft', nodes: 3 },
    });
    const { cluster } = system;
    const actor = await system.start('counter', { id: 'first', input: { from: 5 } });
    // `start` resolves once the input is stored, which can be before the machine has run.
    await actor.getSnapshot();
    const charts = await cluster.charts();
    expect([charts.counter?.isHosted, charts.server?.isHosted]).to.deep.equal([true, undefined]);
    const at = async () =>
      Object.values(await cluster.actors({ roles: ['counter'] })).flatMap((views) =>
        views.map(({ address, context }) => [address, context]),
      );
    expect(await at()).to.deep.equal([['0/counter/first', { count: 5 }]]);
    const changes: string[] = [];
    const stop = cluster.trace(
      (record) => {
        if (record.event === 'state' && record.actor.includes('/counter/'))
          changes.push(`${record.actor} ${String(record.after)}`);
      },
      { sampled: true },
    );
    const untilChange = (change: string) => until(() => changes.some((one) => one.endsWith(change)));
    await untilChange('0/counter/first counting');
    await cluster.crash(0);
    await actor.send({ type: 'end' });
    await untilChange('/counter/first ended');
    stop();
    expect(changes.at(-1)).to.match(/^[12]/);
  });
});
