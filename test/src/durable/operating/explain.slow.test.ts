import { expect } from 'chai';
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { withRetry } from '../../../../src/durable/logic/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { all, describeEachSystem } from './systems.ts';

const charge = withRetry(
  fromPromise(() => Promise.reject(Object.assign(new Error('declined'), { code: 'E_CARD' }))),
  { attemptsMax: 10, backOffMs: 3_600_000 },
);
const order = setup({ actors: { charge } }).createMachine({
  context: { notes: 0 },
  initial: 'open',
  on: {
    'note.*': { actions: assign({ notes: ({ context }) => context.notes + 1 }) },
    throw: {
      actions: () => {
        throw new RangeError('bug');
      },
    },
  },
  states: {
    open: { after: { 1000: 'late' } },
    late: { on: { pay: 'paying' } },
    paying: { invoke: { id: 'payment', src: 'charge' }, after: { 86400000: 'open' } },
  },
});
const machines = { order, idle: createMachine({}) };

describeEachSystem('history', (open) => {
  it('has the time, type, resulting state and error of each event, but no payloads', async () => {
    await using system = await open({ machines });
    const at = system.now();
    const actor = await system.start('order', { id: 'o', input: { secret: 1 } });
    await system.advance(1000);
    await actor.send({ type: 'throw', secret: 2 });
    await system.crash();
    const history = await all(actor.history());
    expect(history.map(({ error: _, ...entry }) => entry)).to.deep.equal([
      { at, event: { type: 'xstate.init' }, value: 'open' },
      { at: at + 1000, event: { type: 'xstate.after.1000.(machine).open' }, value: 'late' },
      { at: at + 1000, event: { type: 'throw' }, value: 'late' },
    ]);
    expect(history.map(({ error }) => String(error))).to.deep.equal([
      'undefined',
      'undefined',
      'RangeError: bug',
    ]);
  });

  for (const eventsMax of [undefined, 1, 3, 8, 21])
    it(`keeps exactly the last ${eventsMax ?? 50} events, whatever their sizes`, async () => {
      await using system = await open({ machines, history: { eventsMax, payloads: true }, idleMs: 0 });
      const actor = await system.start('idle', { id: 'o', input: 7 });
      const expected: object[] = [{ type: 'xstate.init', input: 7 }];
      for (let number = 0; number < (eventsMax ?? 50) + 20; number++) {
        const event = { type: `note.${number}`, text: 'x'.repeat(number % 11 === 4 ? 1000 : 1) };
        await actor.send(event);
        expected.push(event);
        if (number === 12) await system.advance(500);
        const events = (await all(actor.history())).map((entry) => entry.event);
        expect(events).to.deep.equal(expected.slice(-(eventsMax ?? 50)));
      }
    });

  it('spans pages, and keeps only the type of a very large event', async () => {
    await using system = await open({ machines, history: { payloads: true } });
    const actor = await system.start('idle', { id: 'o' });
    for (let number = 0; number < 20; number++)
      await actor.send({ type: `${number}`, data: Buffer.alloc(60_000) });
    await actor.send({ type: 'large', data: Buffer.alloc(70_000) });
    const events = (await all(actor.history())).slice(1).map(({ event }) => [event.type, 'data' in event]);
    expect(events).to.deep.equal([
      ...Array.from({ length: 20 }, (_, number) => [`${number}`, true]),
      ['large', false],
    ]);
  });

  it('is empty if it is turned off, and ends with its actor', async () => {
    await using off = await open({ machines, history: false });
    expect(await all((await off.start('idle', { id: 'o' })).history())).to.deep.equal([]);
    await using system = await open({ machines });
    const actor = await system.start('idle', { id: 'o' });
    for (let count = 0; count < 10; count++) await actor.send({ type: 'note' });
    await actor.delete();
    expect(await rejectionOf(all(actor.history()))).to.include({ code: 'SYNOD_NO_SUCH_ACTOR' });
    await system.start('idle', { id: 'o' });
    expect(await all(actor.history())).to.have.length(1);
  });
});

describeEachSystem('describe', (open) => {
  it('shows the timers and the attempts of an evicted actor', async () => {
    await using system = await open({ machines, idleMs: 100 });
    const actor = await system.start('order', { id: 'o' });
    await system.advance(1000);
    await actor.send({ type: 'pay' });
    const enteredAt = system.now();
    await system.advance(1000);
    const { timers, invocations, ...rest } = await actor.describe();
    expect(rest).to.deep.include({
      value: 'paying',
      status: 'active',
      enteredAt,
      context: { notes: 0 },
      mailboxDepth: 0,
    });
    expect(timers.map(({ child }) => child)).to.deep.equal([['payment'], undefined]);
    expect(timers[1]!.dueAt).to.equal(enteredAt + 86_400_000);
    const { stack } = invocations[0]!.lastError!;
    expect(stack).to.match(/^Error: declined\n +at /);
    const lastError = { message: 'declined', name: 'Error', code: 'E_CARD', stack };
    expect(invocations).to.deep.equal([
      { id: 'payment', path: ['payment'], src: 'charge', attempt: 2, isBackingOff: true, lastError },
    ]);
  });

  it('shows the mailbox of an actor that waits for a restart, and then its failure', async () => {
    await using system = await open({ machines, supervision: { restartsMax: 1, backOffMs: 500 } });
    const actor = await system.start('order', { id: 'o' });
    for (const type of ['throw', 'note.1', 'throw']) await actor.send({ type, card: 1 });
    expect(await actor.describe()).to.include({
      mailboxDepth: 2,
      restartAt: system.now() + 500,
      status: 'active',
    });
    await system.advance(500);
    const { status, error, failedEvent } = await actor.describe();
    expect([status, String(error), failedEvent]).to.deep.equal([
      'error',
      'RangeError: bug',
      { type: 'throw', card: 1 },
    ]);
    expect(await rejectionOf(system.get('order', 'other').describe())).to.include({
      code: 'SYNOD_NO_SUCH_ACTOR',
    });
  });
});

describeEachSystem('deadLetters', (open) => {
  it('lists the events of all threads in time order, with reasons, after a crash', async () => {
    await using system = await open({ machines, onDeadLetter: () => {} });
    const at = system.now();
    const expected = Array.from({ length: 6 }, (_, number) => ({
      at: at + number,
      machine: 'idle',
      id: `missing-${number}`,
      event: { type: 'note', number },
      reason: 'noActor',
    }));
    for (const { id, event } of expected) {
      await rejectionOf(system.get('idle', id).send(event));
      await system.advance(1);
    }
    await (await system.start('order', { id: 'o' })).send({ type: 'throw' });
    await system.crash();
    expect(await all(system.deadLetters({ machine: 'idle' }))).to.deep.equal(expected);
    expect((await all(system.deadLetters({ reason: 'threw' }))).map(({ id }) => id)).to.deep.equal(['o']);
    expect((await rejectionOf(all(system.deadLetters({ machine: 'x' })))).message).to.match(/^machine: /);
    expect((await rejectionOf(all(system.deadLetters({ reason: 'x' as never })))).message).to.match(
      /^reason: /,
    );
  });
});
