import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type CreateActorSystemOptions, createActorSystem } from 'synod';
import { codeOf } from '../../errors.ts';
import { moduleBeside } from '../../files.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';

type Machines = typeof import('./machines.ts');
const machines = moduleBeside('./machines', import.meta.url);

describe('recovery of a durable actor system', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));
  const open = (options: Partial<CreateActorSystemOptions> = {}) =>
    createActorSystem<Machines>({ machines, threads: 2, dataDir: folder, ...options });

  it('resumes states, delays and promises after reopening', async () => {
    {
      await using system = await open();
      await system.start('job', { id: 'a', input: { ms: 1 } });
      const counter = await system.start('counter', { id: 'c' });
      await counter.send({ type: 'add', by: 3 });
    }
    await using system = await open();
    const { context } = await system.get('job', 'a').waitFor(({ status }) => status === 'done');
    expect(context.results).to.deep.equal([1, 2]);
    expect((await system.get('counter', 'c').getSnapshot()).context.count).to.equal(3);
  });

  it('restarts the threads that are down with startThreads', async () => {
    await using system = await open();
    await system.crash(1);
    await system.startThreads();
    expect(system.nodes.map((node) => system.isUp(node))).to.deep.equal([true, true]);
  });

  it('neither loses nor repeats acknowledged events when a thread crashes repeatedly', async () => {
    await using system = await open({ threads: 1, onNodeEnded: () => {} });
    const counter = await system.start('counter', { id: 'a' });
    let sent = 0;
    const untilMs = performance.now() + 3000;
    const sending = Array.from({ length: 20 }, async () => {
      while (performance.now() < untilMs) {
        await counter.send({ type: 'add' });
        sent += 1;
      }
    });
    while (performance.now() < untilMs - 500) {
      await new Promise((resolve) => setTimeout(resolve, 200));
      await system.crash(0);
      await system.restart(0);
    }
    await Promise.all(sending);
    expect((await counter.getSnapshot()).context.count).to.equal(sent);
  });

  it('delivers each event between actors exactly once when either thread crashes', async () => {
    await using system = await open({ onNodeEnded: () => {} });
    const ids = Array.from({ length: 6 }, (_, number) => `${number}`);
    const players = await Promise.all(ids.map((id) => system.start('player', { id })));
    await Promise.all(
      players.map((player, index) =>
        player.send({ type: 'begin', other: players[(index + 1) % players.length]!, balls: 8 }),
      ),
    );
    const hits = () => Promise.all(players.map(async (player) => (await player.getSnapshot()).context.hits));
    for (let round = 0; (await hits()).reduce((sum, count) => sum + count) < 48; round++) {
      await system.crash(round % 2);
      await system.restart(round % 2);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    expect(await hits()).to.deep.equal(ids.map(() => 8));
  });

  it('reuses the idempotency key for a promise that reruns after a crash, but not for other promises', async () => {
    await using system = await open({ threads: 1, onNodeEnded: () => {} });
    const worker = await system.start('worker', { id: 'a' });
    await worker.waitFor((snapshot) => snapshot.matches('second'));
    await system.crash(0);
    await system.restart(0);
    const { context } = await worker.waitFor(({ status }) => status === 'done');
    const [, incarnation] = context.keys[0]!.split('@');
    expect(context.keys).to.deep.equal([
      `worker/a/0.(machine).first#1@${incarnation}`,
      `worker/a/0.(machine).second#2@${incarnation}`,
    ]);
  });

  for (const type of ['die', 'hang'] as const)
    it(`fails only the actor whose event repeatedly crashes or hangs its thread: ${type}`, async () => {
      await using system = await open({
        threads: 1,
        hungMs: 1000,
        onNodeEnded: () => {},
        onActorFailed: () => {},
      });
      const [bad, good] = await Promise.all([
        system.start('counter', { id: 'bad' }),
        system.start('counter', { id: 'good' }),
      ]);
      await bad.send({ type });
      expect((await good.ask({ type: 'add' }, { timeoutMs: WAIT_MS_MAX })).context.count).to.equal(1);
      expect(await codeOf(bad.waitFor(() => false, { timeoutMs: WAIT_MS_MAX }))).to.equal(
        'SYNOD_ACTOR_FAILED',
      );
    });

  it('migrates actors of a changed machine, and leaves incompatible actors unchanged', async () => {
    const previous = {
      machines: moduleBeside('./upgrades/previous-machines', import.meta.url),
      threads: 1,
      dataDir: folder,
    };
    const changed = { ...previous, machines: moduleBeside('./upgrades/changed-machines', import.meta.url) };
    {
      await using system =
        await createActorSystem<typeof import('./upgrades/previous-machines.ts')>(previous);
      const actors = await Promise.all([
        system.start('ticket', { id: 'a' }),
        system.start('coat', { id: 'b' }),
        system.start('hat', { id: 'c' }),
        system.start('scarf', { id: 'd' }),
      ]);
      for (const actor of actors) await actor.getSnapshot();
    }
    {
      await using system = await createActorSystem<typeof import('./upgrades/changed-machines.ts')>(changed);
      expect((await system.get('ticket', 'a').ask({ type: 'use' })).value).to.equal('used');
      const coat = system.get('coat', 'b');
      expect(await codeOf(coat.send({ type: 'go' }))).to.equal('SYNOD_ACTOR_UNREADABLE');
      expect(await codeOf(system.get('hat', 'c').getSnapshot())).to.equal('SYNOD_ACTOR_UNREADABLE');
      expect(await coat.getSnapshot().catch(String)).to.match(
        /coat\/b was saved in state "hung" by version 1/,
      );
    }
    await using system = await createActorSystem<typeof import('./upgrades/previous-machines.ts')>(previous);
    expect((await system.get('coat', 'b').ask({ type: 'go' })).value).to.equal('given');
    await system.get('scarf', 'd').waitFor(({ value }) => value === 'worn');
  });

  it('evicts idle actors and reloads them at their next event', async () => {
    await using system = await open({ threads: 1, idleMs: 50 });
    const ids = Array.from({ length: 500 }, (_, number) => `${number}`);
    const counters = await Promise.all(ids.map((id) => system.start('counter', { id })));
    await counters[0]!.waitFor(() => true);
    for (;;) {
      const [thread] = (await system.status()).threads;
      if ((thread?.inMemory ?? 500) < 10) break;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    expect((await counters[7]!.ask({ type: 'add' })).context.count).to.equal(1);
  });
});
