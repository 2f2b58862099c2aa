import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type ActorSystem, type CreateActorSystemOptions, createActorSystem } from 'synod';
import { codeOf } from '../../errors.ts';
import { moduleBeside } from '../../files.ts';
import { useFolderOnce } from '../../temporary-folder.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';

type Machines = typeof import('./machines.ts');
const machines = moduleBeside('./machines', import.meta.url);

for (const storage of ['in memory', 'on disk'] as const) {
  describe(`an actor system ${storage}`, () => {
    let folder = '';
    beforeEach(() => {
      folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    });
    afterEach(() => rmSync(folder, { recursive: true, force: true }));
    const open = (options: Partial<CreateActorSystemOptions> = {}) =>
      createActorSystem<Machines>({
        machines,
        threads: 2,
        ...(storage === 'on disk' ? { dataDir: folder } : {}),
        ...options,
      });

    /** A system for the tests that need no options and use only their own actors. */
    let shared: ActorSystem<Machines>;
    // The system must close before its folder is removed.
    after(() => shared.close());
    useFolderOnce(async (dataDir) => {
      shared = await open(storage === 'on disk' ? { dataDir } : {});
    });

    it('processes events in order and returns snapshots that reflect them', async () => {
      const counter = await shared.start('counter', { id: 'ordered', input: { from: 10 } });
      void counter.send({ type: 'add' });
      void counter.send({ type: 'add', by: 5 });
      const snapshot = await counter.ask({ type: 'add' });
      expect(snapshot.context.count).to.equal(17);
      expect(snapshot.matches('counting') && snapshot.can({ type: 'end' })).to.equal(true);
      expect((await shared.start('counter', { id: 'ordered', input: { from: 3 } })).id).to.equal('ordered');
      expect((await counter.getSnapshot()).context.count).to.equal(17);
    });

    it('notifies subscribers of changes, and rejects calls after the actor has finished or was stopped', async () => {
      const counter = await shared.start('counter', { id: 'observed' });
      const seen: number[] = [];
      const subscription = counter.subscribe(({ context }) => void seen.push(context.count));
      await counter.waitFor(({ context }) => context.count === 0);
      await counter.send({ type: 'add' });
      await counter.waitFor(({ context }) => context.count === 1);
      subscription.unsubscribe();
      await counter.send({ type: 'add' });
      await counter.send({ type: 'end' });
      expect(await counter.output()).to.equal(2);
      expect(seen).to.deep.equal([0, 1]);
      expect(await codeOf(counter.send({ type: 'add' }))).to.equal('SYNOD_ACTOR_ENDED');
      await counter.delete();
      expect(await codeOf(counter.getSnapshot())).to.equal('SYNOD_NO_SUCH_ACTOR');
      expect(await codeOf(counter.send({ type: 'add' }))).to.equal('SYNOD_NO_SUCH_ACTOR');
    });

    it('lists all of 2,500 actors', async () => {
      await using system = await open();
      const ids = Array.from({ length: 2500 }, (_, number) => `actor ${number}`);
      await Promise.all(ids.map((id) => system.start('counter', { id, timeoutMs: WAIT_MS_MAX })));
      const listed: string[] = [];
      for await (const { machine, id } of system.list()) if (machine === 'counter') listed.push(id);
      expect(listed.sort()).to.deep.equal(ids.sort());
    });

    it('runs delayed transitions and invoked promises', async () => {
      const job = await shared.start('job', { id: 'a', input: { ms: 1 } });
      const { context } = await job.waitFor(({ status }) => status === 'done');
      expect(context.results).to.deep.equal([1, 2]);
    });

    it('fails an actor that throws and reports its error, without affecting other actors', async () => {
      const failed: unknown[] = [];
      await using system = await open({
        onActorFailed: ({ id }, error, restarts) => void failed.push(id, String(error), restarts),
      });
      const [bad, good] = await Promise.all([
        system.start('counter', { id: 'bad' }),
        system.start('counter', { id: 'good' }),
      ]);
      await bad.send({ type: 'throw' });
      expect(await codeOf(bad.waitFor(() => false))).to.equal('SYNOD_ACTOR_FAILED');
      expect(await codeOf(bad.send({ type: 'add' }))).to.equal('SYNOD_ACTOR_FAILED');
      expect((await good.ask({ type: 'add' })).context.count).to.equal(1);
      expect(failed).to.deep.equal(['bad', 'Error: as the test will have it', false]);
    });

    it('restarts an actor that throws up to restartsMax times', async () => {
      await using system = await open({
        supervision: { restartsMax: 2, backOffMs: 10 },
        onActorFailed: () => {},
      });
      const counter = await system.start('counter', { id: 'a', input: { from: 1 } });
      for (let attempt = 0; attempt < 2; attempt++) {
        await counter.send({ type: 'throw' });
        expect((await counter.ask({ type: 'add' })).context.count).to.equal(attempt + 2);
      }
      await counter.send({ type: 'throw' });
      expect(await codeOf(counter.waitFor(() => false))).to.equal('SYNOD_ACTOR_FAILED');
    });

    it('delivers events between actors on different threads', async () => {
      const ids = Array.from({ length: 6 }, (_, number) => `${number}`);
      const players = await Promise.all(ids.map((id) => shared.start('player', { id })));
      await Promise.all(
        players.map((player, index) =>
          player.send({ type: 'begin', other: players[(index + 1) % players.length]!, balls: 20 }),
        ),
      );
      const hits = () =>
        Promise.all(players.map(async (player) => (await player.getSnapshot()).context.hits));
      while ((await hits()).reduce((sum, count) => sum + count) < 120)
        await new Promise((resolve) => setTimeout(resolve, 20));
      await new Promise((resolve) => setTimeout(resolve, 100));
      expect(await hits()).to.deep.equal(ids.map(() => 20));
    });

    it('counts an event for an unknown actor as a dead letter', async () => {
      await using system = await open({ threads: 1 });
      expect(await codeOf(system.get('counter', 'none').send({ type: 'add' }))).to.equal(
        'SYNOD_NO_SUCH_ACTOR',
      );
      expect((await system.status()).threads[0]).to.include({ up: true, deadLetters: 1 });
    });

    it('rejects unknown machines, invalid ids, and calls after the system is closed', async () => {
      const system = await open();
      expect(() => system.get('wrong' as 'counter', 'a')).to.throw('counter');
      for (const id of ['', 'x'.repeat(513), 'half \ud83d'])
        expect(await codeOf(system.start('counter', { id }))).to.equal('SYNOD_BAD_OPTION');
      await system[Symbol.asyncDispose]();
      expect(await codeOf(system.start('counter', { id: 'a' }))).to.equal('SYNOD_CLOSED');
    });
  });
}
