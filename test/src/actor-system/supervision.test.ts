import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { type CreateActorSystemOptions, createActorSystem } from 'synod';
import { moduleBeside } from '../../files.ts';

type Machines = typeof import('./guardians.ts');
const machines = moduleBeside('./guardians', import.meta.url);

for (const where of ['in memory', 'on disk'] as const) {
  describe(`supervision ${where}`, () => {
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
        ...(where === 'on disk' ? { dataDir: folder } : {}),
        ...options,
      });

    it('has actors hear how others end, also when that was before', async () => {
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
      await stops.stop();
      await guardian.waitFor(({ context }) => context.ends.length === 3);
      for (const other of others) await guardian.send({ type: 'watch', other });
      const { context } = await guardian.waitFor((snapshot) => snapshot.context.ends.length === 6);
      expect(context.ends.slice(0, 2)).to.deep.equal(['done 7', 'Error: as the test will have it']);
      // It may have been removed before the guardian's request to hear of its end had arrived.
      expect(context.ends[2]).to.be.oneOf(['done undefined', 'Error: there is no counter/stops']);
      expect(context.ends.slice(3).sort()).to.deep.equal([
        'Error: as the test will have it',
        'Error: there is no counter/stops',
        'done 7',
      ]);
    });

    it('ends who watches a failing actor, and does not take its error', async () => {
      await using system = await open();
      const dependent = await system.start('dependent', { id: 'd' });
      const counter = await system.start('counter', { id: 'c' });
      await dependent.send({ type: 'watch', other: counter });
      await counter.send({ type: 'throw' });
      const error = await dependent.waitFor(() => false).catch(({ message }: Error) => message);
      expect(error).to.match(/dependent 'd' has failed: as the test will have it/);
    });

    it('tells of events that find nobody', async () => {
      const found: unknown[] = [];
      await using system = await open({ onDeadLetter: ({ id }, event) => void found.push(id, event) });
      await system
        .get('counter', 'none')
        .send({ type: 'add', by: 3 })
        .catch(() => {});
      while (found.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
      expect(found).to.deep.equal(['none', { type: 'add', by: 3 }]);
    });

    it('refuses events for an actor that has too many to take', async () => {
      await using system = await open({ mailboxMax: 10, supervision: { restartsMax: 1, backOffMs: 300 } });
      const counter = await system.start('counter', { id: 'a' });
      // Unlike `send`, this waits until the event has left the mailbox.
      await counter.ask({ type: 'throw' }).catch(() => {});
      const sent = await Promise.allSettled(Array.from({ length: 15 }, () => counter.send({ type: 'add' })));
      const refused = sent.flatMap((one) =>
        one.status === 'rejected' ? (one.reason as { code: string }).code : [],
      );
      expect(refused).to.deep.equal(Array(5).fill('SYNOD_MAILBOX_FULL'));
      expect((await counter.getSnapshot()).context.count).to.equal(10);
      expect((await counter.ask({ type: 'add' })).context.count).to.equal(11);
    });
  });
}
