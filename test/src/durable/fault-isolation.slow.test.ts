import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { codeOf, rejectionOf } from '../../errors.ts';
import { ROOT } from '../../files.ts';
import { PATIENT } from '../../timeouts.ts';
import { until } from '../../until.ts';
import { describeModes, linesOf, MACHINES, MODES, release } from './harness.ts';

/**
 * Returns the line of the machines module that an error message refers to, in the compiled file or, with
 * source maps, in the source.
 */
function lineNamedIn(message: string): string | undefined {
  const [, extension, line] = /acceptance-machines\.([jt]s):(\d+)/.exec(message) ?? [];
  const file = extension === 'ts' ? new URL('test/src/durable/acceptance-machines.ts', ROOT) : MACHINES;
  return readFileSync(file, 'utf8').split('\n')[Number(line) - 1];
}

describeModes('actors without supervision', [...MODES, 'postgres'], { nodes: 1 }, ({ harness, newPath }) => {
  const start = (id: string) => harness().system.start('ledger', { id });

  async function expectDeadLetters(id: string, expected: string[]): Promise<void> {
    await until(() => harness().deadLettersOf(id).length >= expected.length);
    expect(harness().deadLettersOf(id)).to.deep.equal(expected);
  }

  afterEach('check that no thread has crashed', () => {
    expect(harness().endedNodes).to.deep.equal([]);
    expect(harness().warningsWith('SYNOD_EXECUTOR_ENDED')).to.deep.equal([]);
  });

  it('rejects an ask whose event throws, and names the cause and the line that threw', async () => {
    const ledger = await start('asked');
    const error = await rejectionOf(ledger.ask({ type: 'misbehave', how: 'throw', file: newPath() }));
    expect(error.code).to.equal('SYNOD_ACTOR_FAILED');
    expect(error.message).to.include('the ledger is locked');
    expect(lineNamedIn(error.message), error.message).to.include("throw new Error('the ledger is locked')");
  });

  it('resolves a send whose event throws, and reports a failure and a dead letter', async () => {
    const file = newPath();
    await (await start('sent')).send({ type: 'misbehave', how: 'throw', file });
    await expectDeadLetters('sent', ['misbehave: threw']);
    await until(() => harness().failuresOf('sent').length > 0);
    const failures = harness().failuresOf('sent');
    expect(failures.map(({ error, restarts }) => [error.message, restarts])).to.deep.equal([
      ['the ledger is locked', false],
    ]);
    expect(linesOf(file)).to.deep.equal(['throw']);
  });

  for (const [kind, value, text] of [
    ['an object with a message', { message: 'over the limit' }, 'over the limit'],
    ['an object without a message', { status: 503 }, '503'],
    ['a string', 'plain text', 'plain text'],
    ['null', null, 'null'],
    ['undefined', undefined, 'undefined'],
  ] as const)
    it(`fails an actor that throws ${kind}, and includes the value in the message`, async () => {
      const ledger = await start(`thrower ${kind.length}`);
      const asked = await rejectionOf(ledger.ask({ type: 'throwValue', value }));
      for (const { code, message } of [asked, await rejectionOf(ledger.output())]) {
        expect(code).to.equal('SYNOD_ACTOR_FAILED');
        expect(message).to.include(text).and.not.include('[object Object]');
      }
    });

  it('includes the object that a promise rejects with in the error message', async () => {
    const task = await harness().system.start('task', {
      id: 'declined',
      input: { file: newPath(), rejections: 1 },
    });
    expect((await rejectionOf(task.output())).message).to.include('insufficient funds');
  });

  for (const [reason, prepare] of [
    ['noActor', async () => {}],
    ['ended', async (id: string) => (await start(id)).ask({ type: 'finish' })],
  ] as const)
    it(`reports an undeliverable event between actors as a dead letter: ${reason}`, async () => {
      await prepare(reason);
      const to = harness().system.get('ledger', reason);
      await (await start('sender')).send({ type: 'forward', to, event: { type: 'lost' } });
      await expectDeadLetters(reason, [`lost: ${reason}`]);
    });

  it('keeps an event from another actor for the retry of a failed actor', async () => {
    const to = await start('failed');
    await codeOf(to.ask({ type: 'throwValue', value: 'no' }));
    await (await start('sender')).send({ type: 'forward', to, event: { type: 'add', value: 1 } });
    await until(async () => (await to.describe()).mailboxDepth > 0);
    await to.retry({ skip: true });
    expect((await to.getSnapshot()).context.entries).to.deep.equal([1]);
    await expectDeadLetters('failed', ['throwValue: threw']);
  });

  for (const [reason, last, code] of [
    ['ended', { type: 'finish' }, 'SYNOD_ACTOR_ENDED'],
    ['failed', { type: 'throwValue', value: 'no' }, 'SYNOD_ACTOR_FAILED'],
  ] as const)
    it(`rejects, reports or keeps each event that was queued when its actor ${reason}`, async () => {
      const id = `queued until ${reason}`;
      const ledger = await start(id);
      const [, sent, asked] = await Promise.all([
        ledger.send(last),
        ledger.send({ type: 'add', value: 1 }).then(
          () => 'accepted',
          (error) => error.code,
        ),
        codeOf(ledger.ask({ type: 'announce', value: 2 })),
      ]);
      expect(asked).to.equal(code);
      expect(sent).to.be.oneOf(['accepted', code]);
      if (reason === 'failed') {
        await ledger.retry({ skip: true });
        expect((await ledger.getSnapshot()).context.entries).to.deep.equal(sent === 'accepted' ? [1] : []);
      } else if (sent === 'accepted') {
        await until(() => harness().deadLettersOf(id).includes('add: ended'));
      }
    });

  for (const [how, message] of [
    ['rejectLater', 'a forgotten await'],
    ['throwLater', 'a late callback'],
  ] as const) {
    it(`fails only the actor that caused ${message}`, async () => {
      const [file, otherFile] = [newPath(), newPath()];
      const other = await harness().system.start('task', { id: `beside ${how}`, input: { file: otherFile } });
      const culprit = await start(how);
      await culprit.ask({ type: 'misbehave', how, file });
      // Run another actor last, to check that the error is not attributed to the most recently active actor.
      const innocent = await start(`after ${how}`);
      await innocent.ask({ type: 'add', value: 1 });
      release(file);
      expect((await rejectionOf(culprit.output(PATIENT))).message).to.include(message);
      release(otherFile);
      expect(linesOf(otherFile)).to.deep.equal([`key ${await other.output(PATIENT)}`]);
      expect((await innocent.getSnapshot()).status).to.equal('active');
    });

    it(`warns about ${message} from a stopped actor, without failing a new actor with the same id`, async () => {
      const file = newPath();
      const ledger = await start(`gone ${how}`);
      await ledger.ask({ type: 'misbehave', how, file });
      await ledger.delete();
      await (await start(ledger.id)).getSnapshot();
      release(file);
      await until(() => harness().warningsWith('SYNOD_UNCAUGHT', message).length > 0);
      expect((await ledger.ask({ type: 'add', value: 1 })).context.entries).to.deep.equal([1]);
      expect(harness().failuresOf(ledger.id)).to.deep.equal([]);
    });
  }

  it('fails an actor whose delay is NaN with SYNOD_BAD_DELAY', async () => {
    await harness().system.start('timer', { id: 'NaN', input: { delayMs: Number.NaN } });
    await until(() => harness().failuresOf('NaN').length > 0);
    expect(harness().failuresOf('NaN')[0]?.error.code).to.equal('SYNOD_BAD_DELAY');
  });

  it('keeps delays of Infinity or at least 2^31 ms pending while shorter delays fire', async () => {
    const startTimer = (delayMs: number) =>
      harness().system.start('timer', { id: `delay ${delayMs}`, input: { delayMs } });
    const long = await Promise.all([Number.POSITIVE_INFINITY, 2 ** 31, 2 ** 60].map(startTimer));
    for (const short of await Promise.all([-1, 30].map(startTimer))) await short.output(PATIENT);
    const snapshots = await Promise.all(long.map((timer) => timer.getSnapshot()));
    expect(snapshots.map(({ value, status }) => `${value} ${status}`)).to.deep.equal(
      Array(3).fill('waiting active'),
    );
  });

  it("uses a new idempotency key when a stopped actor's id is started again", async () => {
    const file = newPath();
    release(file);
    const keys = new Set<string | undefined>();
    for (let round = 0; round < 3; round++) {
      const task = await harness().system.start('task', { id: 'checkout', input: { file } });
      keys.add(await task.output(PATIENT));
      await task.delete();
    }
    expect(keys.size).to.equal(3);
    for (const key of keys) expect(key).to.match(/^task\/checkout\/0\.\(machine\)\.working#1@.+$/);
  });

  it('uses a new idempotency key each time that an invoking state is re-entered', async () => {
    const file = newPath();
    const task = await harness().system.start('task', { id: 'reentered', input: { file } });
    await Promise.all([task.ask({ type: 'again' }), task.ask({ type: 'again' })]);
    release(file);
    await task.output(PATIENT);
    expect(new Set(linesOf(file)).size).to.equal(3);
  });
});
