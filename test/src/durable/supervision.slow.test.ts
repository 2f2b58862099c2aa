import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type CreateActorSystemOptions, createActorSystem } from 'synod';
import { moduleBeside } from '../../files.ts';

type Machines = typeof import('./guardians.ts');
const machines = moduleBeside('./guardians', import.meta.url);

for (const storage of ['in memory', 'on disk'] as const) {
  describe(`supervision ${storage}`, () => {
    let folder = '';
    beforeEach(() => {
      folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    });
    afterEach(() => rmSync(folder, { recursive: true, force: true }));
    const open = (options: Partial<CreateActorSystemOptions> = {}) =>
      createActorSystem<Machines>({
        machines,
        threads: 2,
        onActorFailed: () => {},
        ...(storage === 'on disk' ? { dataDir: folder } : {}),
        ...options,
      });

    it('notifies a watcher when an actor finishes, fails or is stopped, even if that happened before the watch', async () => {
      await using system = await open();
      const guardian = await system.start('guardian', { id: 'g' });
      const ids = ['ends', 'fails', 'stops'];
      const others = await Promise.all(ids.map((id) => system.start('counter', { id, input: { from: 7 } })));
      const [ends, fails, stops] = others as [(typeof others)[0], (typeof others)[0], (typeof others)[0]];
      for (const other of others) await guardian.send({ type: 'watch', other });
      await ends.send({ type: 'end' });
      await guardian.waitFor(({ context }) => context.ends.length === 1);
      await fails.send({ type: 'throw' });
      await guardian.waitFor(({ context }) => context.ends.length === 2);
      await stops.delete();
      await guardian.waitFor(({ context }) => context.ends.length === 3);
      for (const other of others) await guardian.send({ type: 'watch', other });
      const { context } = await guardian.waitFor((snapshot) => snapshot.context.ends.length === 6);
      expect(context.ends.slice(0, 2)).to.deep.equal(['done 7', 'Error: as the test will have it']);
      // The actor may have been removed before the watch request reached it.
      expect(context.ends[2]).to.be.oneOf(['done undefined', 'Error: there is no counter/stops']);
      expect(context.ends.slice(3).sort()).to.deep.equal([
        'Error: as the test will have it',
        'Error: there is no counter/stops',
        'done 7',
      ]);
    });

    it('fails a watcher that does not handle the error of the watched actor', async () => {
      await using system = await open();
      const dependent = await system.start('dependent', { id: 'd' });
      const counter = await system.start('counter', { id: 'c' });
      await dependent.send({ type: 'watch', other: counter });
      await counter.send({ type: 'throw' });
      const error = await dependent.waitFor(() => false).catch(({ message }: Error) => message);
      expect(error).to.match(/dependent 'd' has failed: as the test will have it/);
    });

    it('reports an event for an unknown actor to onDeadLetter', async () => {
      const deadLetters: unknown[] = [];
      await using system = await open({ onDeadLetter: ({ id }, event) => void deadLetters.push(id, event) });
      await system
        .get('counter', 'none')
        .send({ type: 'add', by: 3 })
        .catch(() => {});
      while (deadLetters.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
      expect(deadLetters).to.deep.equal(['none', { type: 'add', by: 3 }]);
    });

    it('rejects events with SYNOD_MAILBOX_FULL when the mailbox is full', async () => {
      await using system = await open({ mailboxMax: 10, supervision: { restartsMax: 1, backOffMs: 300 } });
      const counter = await system.start('counter', { id: 'a' });
      // Unlike `send`, this waits until the event has left the mailbox.
      await counter.ask({ type: 'throw' }).catch(() => {});
      const sent = await Promise.allSettled(Array.from({ length: 15 }, () => counter.send({ type: 'add' })));
      const rejected = sent.flatMap((result) =>
        result.status === 'rejected' ? (result.reason as { code: string }).code : [],
      );
      expect(rejected).to.deep.equal(Array(5).fill('SYNOD_MAILBOX_FULL'));
      expect((await counter.getSnapshot()).context.count).to.equal(10);
      expect((await counter.ask({ type: 'add' })).context.count).to.equal(11);
    });
  });
}
