import { expect } from 'chai';
import { codeOf, rejectionOf } from '../../errors.ts';
import { PATIENT } from '../../timeouts.ts';
import { until } from '../../until.ts';
import { describeModes, linesOf, MODES, release } from './harness.ts';

const supervision = { restartsMax: 2, backOffMs: 5 };

describeModes(
  'supervised actors',
  [...MODES, 'postgres'],
  { supervision, nodes: 1 },
  ({ harness, newPath }) => {
    const keysIn = (file: string) => linesOf(file).filter((line) => line.startsWith('key '));

    async function expectRestarts(id: string, expected: boolean[]): Promise<void> {
      await until(() => harness().failuresOf(id).length >= expected.length);
      expect(
        harness()
          .failuresOf(id)
          .map(({ restarts }) => restarts),
      ).to.deep.equal(expected);
    }

    it('rolls back an event that throws, rejects its ask, and continues with the next event', async () => {
      const file = newPath();
      const ledger = await harness().system.start('ledger', { id: 'rollback' });
      const [, code, { context }] = await Promise.all([
        ledger.send({ type: 'add', value: 'before' }),
        codeOf(ledger.ask({ type: 'misbehave', how: 'throw', file })),
        ledger.ask({ type: 'add', value: 'after' }),
      ]);
      expect(code).to.equal('SYNOD_ACTOR_FAILED');
      expect(context.entries).to.deep.equal(['before', 'after']);
      expect(linesOf(file)).to.deep.equal(['throw']);
      await expectRestarts('rollback', [true]);
      await until(() => harness().deadLettersOf('rollback').length > 0);
      expect(harness().deadLettersOf('rollback')).to.deep.equal(['misbehave: threw']);
    });

    it('keeps a subscription across a restart, and never delivers the rolled-back state', async () => {
      const ledger = await harness().system.start('ledger', { id: 'subscribed' });
      const seen: unknown[] = [];
      ledger.subscribe({
        next: ({ context }) => seen.push(context.entries.join()),
        error: () => seen.push('error'),
      });
      await ledger.send({ type: 'misbehave', how: 'throw', file: newPath() });
      await ledger.send({ type: 'add', value: 'after' });
      await until(() => seen.includes('after'));
      expect([...new Set(seen)]).to.deep.equal(['', 'after']);
    });

    it('fails an actor permanently after restartsMax consecutive restarts', async () => {
      const ledger = await harness().system.start('ledger', { id: 'hopeless' });
      await Promise.all(
        [1, 2, 3].map((value) => ledger.send({ type: 'throwValue', value: `throw ${value}` })),
      );
      expect((await rejectionOf(ledger.output(PATIENT))).message).to.include('throw 3');
      await expectRestarts('hopeless', [true, true, false]);
    });

    it('resumes a running promise with the same idempotency key after an event throws', async () => {
      const file = newPath();
      const task = await harness().system.start('task', { id: 'interrupted', input: { file } });
      await task.send({ type: 'throw' });
      await until(() => keysIn(file).length === 2);
      release(file);
      expect(keysIn(file)).to.deep.equal(Array(2).fill(`key ${await task.output(PATIENT)}`));
    });

    for (const [fault, input] of [
      ['it rejects without an onError', { rejections: 1 }],
      ['its onDone action throws', { throwsOnDone: 1 }],
    ] as const)
      it(`reruns a promise with the same idempotency key after ${fault}`, async () => {
        const file = newPath();
        release(file);
        const task = await harness().system.start('task', { id: fault, input: { file, ...input } });
        const key = await task.output(PATIENT);
        expect(keysIn(file)).to.deep.equal(Array(2).fill(`key ${key}`));
        await expectRestarts(fault, [true]);
      });

    it('fails an actor whose promise rejects after every restart', async () => {
      const file = newPath();
      const task = await harness().system.start('task', { id: 'rejecting', input: { file, rejections: 99 } });
      expect(await codeOf(task.output(PATIENT))).to.equal('SYNOD_ACTOR_FAILED');
      expect(keysIn(file)).to.have.length(3);
    });

    it('resumes a pending timer after an event throws', async () => {
      const timer = harness().system.get('timer', 'timed');
      await Promise.all([
        harness().system.start('timer', { id: 'timed', input: { delayMs: 100 } }),
        timer.send({ type: 'throw' }),
      ]);
      await expectRestarts('timed', [true]);
      expect((await timer.waitFor(({ status }) => status === 'done', PATIENT)).value).to.equal('fired');
    });

    it('retries a failed initialization with the same input', async () => {
      const file = newPath();
      const starter = await harness().system.start('starter', {
        id: 'late',
        input: { file, failures: 2, name: 'Ada' },
      });
      expect((await starter.ask({ type: 'ping' })).context).to.deep.equal({ name: 'Ada' });
      expect(linesOf(file)).to.deep.equal(Array(3).fill('init Ada'));
    });

    it('fails an actor whose initialization always throws, instead of running it without a context', async () => {
      const input = { file: newPath(), failures: 99, name: 'Ada' };
      const starter = await harness().system.start('starter', { id: 'never', input });
      const error = await rejectionOf(starter.ask({ type: 'ping' }));
      expect(error.code).to.equal('SYNOD_ACTOR_FAILED');
      expect(error.message).to.include('no configuration');
      await expectRestarts('never', [true, true, false]);
    });

    it('restarts an actor after an unhandled rejection in its code', async () => {
      const file = newPath();
      const ledger = await harness().system.start('ledger', { id: 'stray' });
      await ledger.ask({ type: 'misbehave', how: 'rejectLater', file });
      release(file);
      await expectRestarts('stray', [true]);
      expect((await ledger.ask({ type: 'add', value: 1 })).context.entries).to.deep.equal(['rejectLater', 1]);
      expect(harness().deadLettersOf('stray')).to.deep.equal([]);
    });
  },
);
