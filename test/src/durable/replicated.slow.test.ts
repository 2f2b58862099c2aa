import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type CreateReplicatedActorSystemOptions, createActorSystem } from 'synod';
import { codeOf } from '../../errors.ts';
import { moduleBeside } from '../../files.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';

type Machines = typeof import('./machines.ts');
const machines = moduleBeside('./machines', import.meta.url);

describe('a replicated actor system on threads', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));
  const open = (options: Partial<CreateReplicatedActorSystemOptions> = {}) =>
    createActorSystem<Machines>({
      machines,
      dataDir: folder,
      replicate: { protocol: 'raft', nodes: 3 },
      onNodeEnded: () => {},
      ...options,
    });

  for (const protocol of ['raft', 'paxos'] as const)
    it(`resumes promises and delays after the leader crashes: ${protocol}`, async () => {
      await using system = await open({ replicate: { protocol, nodes: 3 } });
      const worker = await system.start('worker', { id: 'a' });
      const job = await system.start('job', { id: 'a', input: { ms: 1 } });
      const counter = await system.start('counter', { id: 'a' });
      await counter.send({ type: 'add' });
      await worker.waitFor((snapshot) => snapshot.matches('second'));
      const { leader } = await system.status();
      await system.cluster.crash(leader!);
      expect((await counter.ask({ type: 'add' })).context.count).to.equal(2);
      const { context } = await worker.waitFor(({ status }) => status === 'done');
      const [, incarnation] = context.keys[0]!.split('@');
      expect(context.keys).to.deep.equal([
        `worker/a/0.(machine).first#1@${incarnation}`,
        `worker/a/0.(machine).second#2@${incarnation}`,
      ]);
      expect((await job.waitFor(({ status }) => status === 'done')).context.results).to.deep.equal([1, 2]);
      expect((await system.status()).leader).not.to.equal(leader);
    });

  it('processes each acknowledged event once across crashes of every node, and keeps the state after reopening', async () => {
    let sent = 0;
    {
      await using system = await open();
      const counter = await system.start('counter', { id: 'a' });
      let isStopping = false;
      const sending = Array.from({ length: 20 }, async () => {
        while (!isStopping) {
          await counter.send({ type: 'add' });
          sent += 1;
        }
      });
      for (let round = 0; round < 3; round++) {
        const before = sent;
        const node = round % 3;
        await system.cluster.crash(node);
        while (sent < before + 100) await new Promise((resolve) => setImmediate(resolve));
        await system.cluster.restart(node);
      }
      isStopping = true;
      await Promise.all(sending);
      expect((await counter.getSnapshot()).context.count).to.equal(sent);
    }
    await using system = await open();
    expect((await system.get('counter', 'a').getSnapshot()).context.count).to.equal(sent);
  });

  it('processes each event once while machines compute for longer than the election timeout', async () => {
    await using system = await open({ onActorFailed: () => {} });
    const ids = Array.from({ length: 20 }, (_, id) => String(id));
    const counters = await Promise.all(ids.map((id) => system.start('counter', { id })));
    const waitOptions = { timeoutMs: WAIT_MS_MAX };
    const done = counters.map((counter) => counter.ask({ type: 'compute', ms: 100 }, waitOptions));
    expect((await Promise.all(done)).map(({ context }) => context.count)).to.deep.equal(ids.map(() => 1));
  });

  it('fails only the actor whose event repeatedly crashes its executor', async () => {
    await using system = await open({ onActorFailed: () => {} });
    const [bad, good] = await Promise.all([
      system.start('counter', { id: 'bad' }),
      system.start('counter', { id: 'good' }),
    ]);
    await bad.send({ type: 'die' }, { timeoutMs: WAIT_MS_MAX });
    expect((await good.ask({ type: 'add' }, { timeoutMs: WAIT_MS_MAX })).context.count).to.equal(1);
    expect(await codeOf(bad.waitFor(() => false, { timeoutMs: WAIT_MS_MAX }))).to.equal('SYNOD_ACTOR_FAILED');
  });
});
