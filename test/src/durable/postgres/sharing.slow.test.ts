import { expect } from 'chai';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { inTransaction, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { linesOf, release, temporaryPaths, untilBalanced } from '../harness.ts';
import { TestSdk } from '../monitoring/sdk.ts';
import { all, idsOf } from '../operating/systems.ts';
import { Deployment, idsByShard, SHARDS, type System } from './deployment.ts';

const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0);

/** Reads one series from the metrics of a system. A missing series counts as 0. */
async function metricOf({ metricsAddress }: System, series: string): Promise<number> {
  const lines = (await (await fetch(`http://${metricsAddress}/metrics`)).text()).split('\n');
  return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length) ?? 0);
}

describe('systems that share PostgreSQL', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  async function openTwo(deployment: Deployment, options: Parameters<Deployment['open']>[0] = {}) {
    const systems = await Promise.all([deployment.open(options), deployment.open(options)]);
    for (const system of systems) await untilBalanced(system, 2);
    return systems;
  }

  it('keep calls, subscriptions, delays and promises going while shards move', async () => {
    await using deployment = new Deployment(server());
    const first = await deployment.open();
    const caller = await deployment.connect();
    const file = newPath();
    const counts = new Map<string, number>();
    const counters = await Promise.all(
      idsByShard('counter').map((id) => caller.start('counter', { id, ...PATIENT })),
    );
    for (const counter of counters) counter.subscribe(({ context }) => counts.set(counter.id, context.count));
    const tasks = await Promise.all(
      idsByShard('task').map((id) => caller.start('task', { id, input: { file }, ...PATIENT })),
    );
    const outputs = Promise.all(tasks.map((task) => task.output(PATIENT)));
    await until(() => linesOf(file).length === SHARDS);
    const addToAll = () => Promise.all(counters.map((counter) => counter.send({ type: 'add' }, PATIENT)));

    await Promise.all([deployment.open(), addToAll()]);
    await untilBalanced(caller, 2);
    const timers = await Promise.all(
      idsByShard('timer').map((id) => caller.start('timer', { id, input: { delayMs: 300 }, ...PATIENT })),
    );
    await Promise.all([first.close(), addToAll()]);
    await untilBalanced(caller, 1);
    await addToAll();
    release(file);

    expect((await outputs).map((key) => `key ${key}`)).to.have.members([...new Set(linesOf(file))]);
    await Promise.all(timers.map((timer) => timer.output(PATIENT)));
    await until(() => counters.every(({ id }) => counts.get(id) === 3));
    expect(deployment.warnings).to.deep.equal([]);
  });

  it('share the permits of concurrencyMax, also per key, and lose none when one of them crashes', async () => {
    await using deployment = new Deployment(server());
    const [first, second] = await openTwo(deployment, { onNodeEnded() {} });
    const names = ['limited', 'keyed'] as const;
    /** Returns the lines that the attempts of each machine have written. */
    const run = async (prefix: string, meanwhile: () => Promise<void>) => {
      const files = names.map(() => newPath());
      const actors = await Promise.all(
        names.flatMap((name, index) =>
          [...idsByShard(name, `${prefix}a`), ...idsByShard(name, `${prefix}b`)].map((id) =>
            second.start(name, { id, input: files[index]!, ...PATIENT }),
          ),
        ),
      );
      await until(() => files.every((file) => linesOf(file).length >= 2));
      await meanwhile();
      for (const file of files) release(file);
      await Promise.all(actors.map((actor) => actor.output(PATIENT)));
      return files.map((file) => linesOf(file));
    };
    for (const lines of await run('steady', async () => {})) {
      let running = 0;
      const concurrency = lines.map((line) => (running += line === 'begin' ? 1 : -1));
      expect([Math.max(...concurrency), concurrency.length]).to.deep.equal([2, 4 * SHARDS]);
    }
    for (const lines of await run('moving', () => first.crash(0).then(() => first.restart(0))))
      expect(lines.at(-1)).to.equal('end');
  });

  it('list, count, retry and expire the actors of all of them', async () => {
    await using deployment = new Deployment(server(), { shards: 2 });
    const [first, second] = await openTwo(deployment, { idleMs: 10, retention: { doneMs: 50 } });
    // More than one page of a shard.
    const open = Array.from({ length: 600 }, (_, number) => `open ${number}`).sort();
    await Promise.all(open.map((id) => first.start('ledger', { id, ...PATIENT })));
    const [failed, done] = [idsByShard('ledger', 'failed ').sort(), idsByShard('ledger', 'done ')];
    await Promise.all(
      [...failed, ...done].map(async (id) => {
        const ledger = await first.start('ledger', { id, ...PATIENT });
        await ledger.send(
          done.includes(id) ? { type: 'finish' } : { type: 'throwValue', value: 'no' },
          PATIENT,
        );
        await ledger.getSnapshot(PATIENT).catch(() => {});
      }),
    );
    await until(async () => (await second.count({ idPrefix: 'done' }, PATIENT)).total === 0);
    await first.close();

    expect((await second.count({}, PATIENT)).byStatus).to.deep.equal({
      active: open.length,
      done: 0,
      error: SHARDS,
    });
    expect(await idsOf(second.list({ matches: 'open', status: 'active' }, PATIENT))).to.deep.equal(open);
    expect(await idsOf(second.list({ status: 'error' }, PATIENT))).to.deep.equal(failed);
    expect(await all(second.list({ idPrefix: 'open 14', limit: 7 }, PATIENT))).to.have.length(7);
    expect(await second.get('ledger', failed[0]!).describe(PATIENT)).to.include({ status: 'error' });
    await second.retry({ status: 'error' }, { skip: true });
    expect((await second.count({}, PATIENT)).byStatus.error).to.equal(0);
  });

  it('enforce mailboxMax for callers, but not for transactions', async () => {
    await using deployment = new Deployment(server());
    const supervision = { restartsMax: 1, backOffMs: 3_600_000 };
    await deployment.open({ mailboxMax: 2, supervision });
    const caller = await deployment.connect();
    const ledger = await caller.start('ledger', { id: 'a', ...PATIENT });
    await rejectionOf(ledger.ask({ type: 'throwValue', value: 'no' }, PATIENT));
    for (const value of [1, 2]) await ledger.send({ type: 'add', value }, PATIENT);
    expect(await codeOf(ledger.send({ type: 'add', value: 3 }, PATIENT))).to.equal('SYNOD_MAILBOX_FULL');
    await using transaction = await server().connect();
    await inTransaction(transaction, () => ledger.send({ type: 'add', value: 4 }, { transaction }));
    await until(async () => (await ledger.describe(PATIENT)).mailboxDepth === 3);
  });

  it('carry events and snapshots of several megabytes between them', async () => {
    await using deployment = new Deployment(server());
    await deployment.open();
    const caller = await deployment.connect();
    const value = 'x'.repeat(3_000_000);
    const lengths = idsByShard('ledger').map(async (id) => {
      const ledger = await caller.start('ledger', { id, ...PATIENT });
      return String((await ledger.ask({ type: 'add', value }, PATIENT)).context.entries[0]).length;
    });
    expect(await Promise.all(lengths)).to.deep.equal(Array(SHARDS).fill(value.length));
  });

  it('report metrics whose sum over all processes counts each actor and event once', async () => {
    await using deployment = new Deployment(server());
    const systems = await openTwo(deployment, { listenMetrics: 0 });
    for (const id of idsByShard('counter'))
      await (await systems[0].start('counter', { id, ...PATIENT })).ask({ type: 'add' }, PATIENT);
    const each = (series: string) => Promise.all(systems.map((system) => metricOf(system, series)));
    const actors = 'synod_actors{machine="counter",state="counting",status="active"}';
    const events = 'synod_actor_events_total{machine="counter"}';
    // A scrape omits the gauges if a shard responds late.
    await until(async () => (await each(actors)).join() === `${SHARDS / 2},${SHARDS / 2}`);
    expect(sum(await each(events))).to.equal(2 * SHARDS);

    systems.push(await deployment.open({ listenMetrics: 0 }));
    await until(async () => (await each(actors)).every((count) => count === SHARDS / 3));
    expect(await each(events)).to.deep.equal([SHARDS, SHARDS, 0]);
  });

  it('continue a trace through a transaction, and between their actors', async () => {
    using sdk = new TestSdk();
    {
      await using deployment = new Deployment(server());
      const [system] = await openTwo(deployment);
      await using transaction = await server().connect();
      await system.start('stock', { id: 's', ...PATIENT });
      for (const id of idsByShard('order')) {
        const order = await system.start('order', { id, ...PATIENT });
        await inTransaction(transaction, () =>
          sdk.inSpan('call', () => order.send({ type: 'ask' }, { transaction })),
        );
        await order.waitFor((snapshot) => snapshot.matches('paid'), PATIENT);
      }
    }
    const path = 'call > order ask > stock count > order synod.response';
    expect(sdk.paths.filter((other) => other === path)).to.have.length(SHARDS);
  });

  it('report each actor to the `inspect` option of the one that runs it', async () => {
    await using deployment = new Deployment(server());
    const seen: string[][] = [[], []];
    const [system] = await Promise.all(
      seen.map((ids) =>
        deployment.open({
          inspect: (event) => {
            if (event.type === '@xstate.event' && event.event.type === 'add')
              ids.push((event.actorRef as unknown as { id: string }).id);
          },
        }),
      ),
    );
    await untilBalanced(system!, 2);
    const ids = idsByShard('counter');
    for (const id of ids)
      await (await system!.start('counter', { id, ...PATIENT })).send({ type: 'add' }, PATIENT);
    await until(() => seen.flat().length >= SHARDS);
    expect(seen.flat()).to.have.members(ids);
    expect(seen.map(({ length }) => length)).to.deep.equal([SHARDS / 2, SHARDS / 2]);
  });
});
