import { expect } from 'chai';
import { assign, createMachine, fromPromise, raise, sendTo, setup } from 'xstate';
import {
  actorOf,
  fromRequest,
  idempotencyKey,
  reply,
  withRetry,
} from '../../../../src/durable/logic/index.ts';
import { testCrashes } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { all, describeEachSystem, idsOf } from './systems.ts';

/** Machines whose action `bug` throws until `isFixed` is set. */
function codeWithBug() {
  const world = { isFixed: false, keys: [] as string[] };
  const bug = () => {
    if (!world.isFixed) throw new Error('bug');
  };
  const pay = fromPromise(async ({ self }) => `receipt ${world.keys.push(idempotencyKey(self))}`);
  const note = assign({ notes: ({ context, event }) => [...context.notes, event.output ?? event.note] });
  const relay = setup({}).createMachine({
    on: { go: { actions: ({ self }) => self._parent!.send({ type: 'bug' }) } },
  });
  const order = setup({
    actors: { pay, retried: withRetry(pay), relay, ask: fromRequest() },
    actions: { bug, note: note as never },
  }).createMachine({
    context: ({ input }) => {
      if (input === 'bug') bug();
      return { notes: [] as unknown[] };
    },
    initial: 'open',
    on: {
      note: { actions: 'note' },
      bug: { actions: ['note', 'bug'] },
      question: { actions: ['note', ({ event }) => reply(event, 'answer')] },
      reset: '.open',
    },
    states: {
      open: { on: { wait: 'waiting', pay: 'paying', payAgain: 'retrying', race: 'racing', ask: 'asking' } },
      waiting: { after: { 60000: { target: 'paid', actions: 'bug' } } },
      paying: { invoke: { src: 'pay', onDone: { target: 'paid', actions: ['note', 'bug'] } } },
      retrying: { invoke: { src: 'retried', onDone: { target: 'paid', actions: ['note', 'bug'] } } },
      // The promise has started by the time that the child makes the transition throw.
      racing: {
        invoke: [
          { src: 'pay', onDone: 'paid' },
          { id: 'relay', src: 'relay' },
        ],
        entry: raise({ type: 'entered' }),
        on: { entered: { actions: sendTo('relay', { type: 'go' }) } },
      },
      asking: {
        invoke: {
          src: 'ask',
          input: ({ self }) => ({ to: actorOf(self, 'bank', 'b'), event: { type: 'balance' } }),
          onDone: { target: 'paid', actions: 'note' },
        },
      },
      paid: { type: 'final' },
    },
  });
  const bank = setup({}).createMachine({
    context: { request: undefined },
    on: {
      balance: { actions: assign({ request: ({ event }) => event as never }) },
      answer: { actions: ({ context }) => reply(context.request!, 42) },
    },
  });
  return { world, machines: { order, bank } };
}

describeEachSystem('retry', (open) => {
  async function failedAfter(type: string | undefined, options: object = {}) {
    const { world, machines } = codeWithBug();
    const system = await open({ machines, idleMs: 100, ...options });
    const actor = await system.start('order', { id: 'o', input: type === undefined ? 'bug' : undefined });
    if (type !== undefined) await actor.send({ type, note: 'first' });
    await system.advance(60_000);
    await system.crash();
    expect(await idsOf(system.list({ status: 'error' }))).to.deep.equal(['o']);
    const state = async () => {
      const { value, context } = await actor.getSnapshot();
      return [value, ...context.notes];
    };
    return { world, system, actor, state, [Symbol.asyncDispose]: () => system[Symbol.asyncDispose]() };
  }

  it('processes the failed event again, as often as it takes, and once in the end', async () => {
    await using t = await failedAfter('bug');
    expect(await rejectionOf(t.actor.retry())).to.include({ code: 'SYNOD_ACTOR_FAILED' });
    t.world.isFixed = true;
    await Promise.all([t.actor.retry(), t.actor.send({ type: 'note', note: 'second' })]);
    await t.system.crash();
    expect(await t.state()).to.deep.equal(['open', 'first', 'second']);
    expect(await rejectionOf(t.actor.retry())).to.include({ code: 'SYNOD_CANNOT_RETRY' });
    const history = (await all(t.actor.history())).map(
      ({ event, error }) => `${event.type}${error ? '!' : ''}`,
    );
    expect(history).to.deep.equal(['xstate.init', 'bug!', 'bug!', 'bug', 'note']);
  });

  it('waits for the events that were sent before it', async () => {
    const { machines } = codeWithBug();
    await using system = await open({ machines });
    const actor = await system.start('order', { id: 'o' });
    await Promise.all([
      actor.send({ type: 'bug' }),
      actor.retry({ skip: true }),
      actor.send({ type: 'note', note: 1 }),
    ]);
    expect((await actor.getSnapshot()).context.notes).to.deep.equal([1]);
  });

  describe('with events behind the failure', () => {
    /** Queues the events during a pause, so that all of them are acknowledged before `bug` throws. */
    async function failedBefore(
      queue: (actor: ReturnType<Awaited<ReturnType<typeof open>>['get']>) => Promise<unknown>,
      options: object = {},
    ) {
      const { world, machines } = codeWithBug();
      const notes = createMachine({
        entry: sendTo(({ self }) => actorOf(self, 'order', 'o'), { type: 'note', note: 'from an actor' }),
      });
      const system = await open({
        machines: { ...machines, notes },
        idleMs: 100,
        onDeadLetter() {},
        ...options,
      });
      const actor = await system.start('order', { id: 'o' });
      await actor.pause();
      await actor.send({ type: 'bug', note: 'bug' }, { idempotencyKey: 'bug' });
      await queue(actor);
      await actor.resume();
      await system.advance(1000);
      return {
        world,
        system,
        actor,
        notes: async () => (await actor.getSnapshot()).context.notes,
        letters: async () =>
          (await all(system.deadLetters())).map(
            ({ event, reason }) => `${(event as { note?: string }).note} ${reason}`,
          ),
        [Symbol.asyncDispose]: () => system[Symbol.asyncDispose](),
      };
    }
    const keyed = (note: string, type = 'note') => [{ type, note }, { idempotencyKey: note }] as const;

    for (const crashes of [false, true])
      it(`processes them once and in order${crashes ? ', after a crash' : ''}`, async () => {
        await using t = await failedBefore((actor) => actor.send(...keyed('kept')));
        await t.system.start('notes', { id: 'n' });
        await t.system.advance(1000);
        if (crashes) await t.system.crash();
        expect(await rejectionOf(t.actor.send(...keyed('new')))).to.include({ code: 'SYNOD_ACTOR_FAILED' });
        expect(await rejectionOf(t.actor.retry())).to.include({ code: 'SYNOD_ACTOR_FAILED' });
        expect(await t.actor.describe()).to.include({ status: 'error', mailboxDepth: 2 });
        t.world.isFixed = true;
        await t.actor.retry();
        for (const call of [keyed('bug', 'bug'), keyed('kept')]) await t.actor.send(...call);
        expect(await t.notes()).to.deep.equal(['bug', 'kept', 'from an actor']);
        expect(await t.letters()).to.deep.equal(['bug threw', 'bug threw']);
      });

    it('rejects a waiting ask, and never processes its event', async () => {
      let rejection: Promise<unknown> | undefined;
      await using t = await failedBefore((actor) => {
        rejection = rejectionOf(actor.ask({ type: 'note', note: 'asked' }));
        return actor.send(...keyed('kept'));
      });
      expect(await rejection).to.include({ code: 'SYNOD_ACTOR_FAILED' });
      await t.actor.retry({ skip: true });
      expect(await t.notes()).to.deep.equal(['kept']);
    });

    it('rejects a waiting request with a key, and gives its repetition the outcome of the retry', async () => {
      let rejection: Promise<unknown> | undefined;
      await using t = await failedBefore((actor) => {
        rejection = rejectionOf(actor.request(...keyed('requested', 'question')));
        return actor.send(...keyed('kept'));
      });
      expect(await rejection).to.include({ code: 'SYNOD_ACTOR_FAILED' });
      await t.system.crash();
      await t.actor.retry({ skip: true });
      expect(await t.actor.request(...keyed('requested', 'question'))).to.equal('answer');
      expect(await t.notes()).to.deep.equal(['requested', 'kept']);
    });

    it('fires a delay that became due during the failure ahead of a later event', async () => {
      const log: string[] = [];
      const order = createMachine({
        after: { 60000: { actions: () => log.push('delay') } },
        on: { bug: { actions: () => expect.fail() }, note: { actions: () => log.push('note') } },
      });
      const notes = createMachine({
        entry: sendTo(({ self }) => actorOf(self, 'order', 'o'), { type: 'note' }),
      });
      await using system = await open({ machines: { order, notes } });
      const actor = await system.start('order', { id: 'o' });
      await actor.send({ type: 'bug' });
      await system.advance(120_000);
      await system.start('notes', { id: 'n' });
      await system.advance(1000);
      await actor.retry({ skip: true });
      await system.advance(1000);
      expect(log).to.deep.equal(['delay', 'note']);
    });

    for (const isExpired of [false, true])
      it(`makes them dead letters and frees their keys if the actor ${isExpired ? 'expires' : 'is deleted'}`, async () => {
        const retention = isExpired ? { failedMs: 5000 } : {};
        await using t = await failedBefore((actor) => actor.send(...keyed('kept')), { retention });
        await (isExpired ? t.system.advance(10_000) : t.actor.delete());
        expect(await t.letters()).to.deep.equal(['bug threw', 'kept failed']);
        t.world.isFixed = true;
        await t.system.crash();
        await t.system.start('order', { id: 'o' });
        for (const call of [keyed('bug', 'bug'), keyed('kept'), keyed('kept')]) await t.actor.send(...call);
        expect(await t.notes()).to.deep.equal(['bug', 'kept']);
      });

    for (const isSupervised of [false, true])
      it(`frees the key of an event that ${isSupervised ? 'a supervised restart' : 'a skip'} drops`, async () => {
        const supervision = { restartsMax: Number(isSupervised), backOffMs: 0 };
        await using t = await failedBefore((actor) => actor.send(...keyed('kept')), { supervision });
        if (!isSupervised) await rejectionOf(t.actor.retry());
        if (!isSupervised) await t.actor.retry({ skip: true });
        t.world.isFixed = true;
        await t.actor.send(...keyed('bug', 'bug'));
        expect(await t.notes()).to.deep.equal(['kept', 'bug']);
      });
  });

  it('keeps the event if it fails again under supervision', async () => {
    await using t = await failedAfter('wait', { supervision: { restartsMax: 1, backOffMs: 0 } });
    await rejectionOf(t.actor.retry());
    expect(await t.actor.describe()).to.include({ status: 'error' });
  });

  it('rejects immediately while the actor waits for a supervised restart', async () => {
    const { machines } = codeWithBug();
    await using system = await open({ machines, supervision: { restartsMax: 1, backOffMs: 3_600_000 } });
    const actor = await system.start('order', { id: 'o' });
    for (const type of ['bug', 'note']) await actor.send({ type });
    expect(await rejectionOf(actor.retry())).to.include({ code: 'SYNOD_CANNOT_RETRY' });
  });

  it('records a skip in the history', async () => {
    await using t = await failedAfter('bug');
    await t.actor.retry({ skip: true });
    expect((await all(t.actor.history())).at(-1)).to.deep.include({
      event: { type: 'synod.skip' },
      value: 'open',
    });
  });

  it('initializes an actor again, but cannot skip its start', async () => {
    await using t = await failedAfter(undefined);
    t.world.isFixed = true;
    expect(await rejectionOf(t.actor.retry({ skip: true }))).to.include({ code: 'SYNOD_CANNOT_RETRY' });
    await t.actor.retry();
    expect(await t.state()).to.deep.equal(['open']);
  });

  it('fires a failed delay again', async () => {
    await using t = await failedAfter('wait');
    t.world.isFixed = true;
    await t.actor.retry();
    expect(await t.state()).to.deep.equal(['paid']);
  });

  for (const type of ['pay', 'payAgain'])
    it(`delivers the stored outcome after '${type}' instead of running the promise again`, async () => {
      await using t = await failedAfter(type);
      await rejectionOf(t.actor.retry());
      t.world.isFixed = true;
      await t.actor.retry();
      expect(await t.state()).to.deep.equal(['paid', 'receipt 1']);
      expect(t.world.keys).to.have.length(1);
    });

  for (const [type, state] of Object.entries({
    bug: 'open',
    wait: 'waiting',
    pay: 'paying',
    payAgain: 'retrying',
  }))
    it(`drops the event that failed after '${type}' for good if it is skipped`, async () => {
      await using t = await failedAfter(type);
      const payments = t.world.keys.length;
      await t.actor.retry({ skip: true });
      await t.system.crash();
      await t.system.advance(120_000);
      expect(await t.state()).to.deep.equal([state]);
      expect(await t.actor.describe()).to.deep.include({ status: 'active', timers: [], invocations: [] });
      expect(t.world.keys).to.have.length(payments);
    });

  for (const isWrapped of [false, true])
    it(`runs a rejected promise${isWrapped ? ' in withRetry' : ''} again, with the same key`, async () => {
      const keys: string[] = [];
      const pay = fromPromise(async ({ self }) => {
        if (keys.push(idempotencyKey(self)) === 1) throw new Error('bug');
      });
      const order = setup({
        actors: { pay: isWrapped ? withRetry(pay, { attemptsMax: 1 }) : pay },
      }).createMachine({
        initial: 'paying',
        states: { paying: { invoke: { src: 'pay', onDone: 'paid' } }, paid: {} },
      });
      await using system = await open({ machines: { order } });
      const actor = await system.start('order', { id: 'o' });
      await system.advance(1000);
      await system.crash();
      await actor.retry();
      await system.advance(1000);
      expect(await actor.describe()).to.include({ status: 'active', value: 'paid' });
      expect(keys).to.deep.equal([keys[0], keys[0]]);
    });

  for (const skip of [false, true])
    it(`treats a failed delay that the fix has rescheduled as a new one${skip ? ', even with skip' : ''}`, async () => {
      const machinesWith = (ms: number, actions: () => void) => ({
        order: setup({}).createMachine({
          initial: 'waiting',
          states: { waiting: { after: { [ms]: { target: 'late', actions } } }, late: {} },
        }),
      });
      await using system = await open({ machines: machinesWith(1000, () => expect.fail()) });
      const actor = await system.start('order', { id: 'o' });
      await system.advance(2000);
      await system.deploy({ machines: machinesWith(1500, () => {}) });
      await actor.retry({ skip });
      await system.advance(2000);
      expect(await actor.describe()).to.include({ status: 'active', value: 'late' });
    });

  it('delivers the stored outcome to a snapshot that a migration has changed', async () => {
    let payments = 0;
    const pay = fromPromise(async () => ++payments);
    const orderOf = (version: string, actions: () => void) =>
      setup({ actors: { pay } }).createMachine({
        version,
        context: { isMigrated: false },
        initial: 'paying',
        states: { paying: { invoke: { src: 'pay', onDone: { target: 'paid', actions } } }, paid: {} },
      });
    await using system = await open({ machines: { order: orderOf('1', () => expect.fail()) } });
    const actor = await system.start('order', { id: 'o' });
    await system.advance(1000);
    const migrations = { order: (snapshot: object) => ({ ...snapshot, context: { isMigrated: true } }) };
    await system.deploy({ machines: { order: orderOf('2', () => {}), migrations } as never });
    await actor.retry();
    expect(await actor.describe()).to.deep.include({ value: 'paid', context: { isMigrated: true } });
    expect(payments).to.equal(1);
  });

  it('skips a delay that failed ahead of an event, because it was overdue', async () => {
    const { machines } = codeWithBug();
    await using system = await open({ machines, onWarning: () => {} });
    const actor = await system.start('order', { id: 'o' });
    await actor.send({ type: 'wait' });
    await system.deploy({ machines: { bank: machines.bank } });
    await system.advance(120_000);
    await Promise.all([system.deploy({ machines }), actor.send({ type: 'note' }).catch(() => {})]);
    expect((await actor.describe()).failedEvent!.type).to.match(/^xstate\.after\.60000/);
    await actor.retry({ skip: true });
    expect(await actor.describe()).to.deep.include({ status: 'active', timers: [] });
  });

  it('gives a promise of the failed transition the same idempotency key again', async () => {
    await using t = await failedAfter('race');
    t.world.isFixed = true;
    await t.actor.retry();
    expect(t.world.keys).to.deep.equal([t.world.keys[0], t.world.keys[0]]);
  });

  it('does not give the key of a skipped transition to a later event', async () => {
    await using t = await failedAfter('race');
    t.world.isFixed = true;
    await t.actor.retry({ skip: true });
    await t.system.crash();
    await t.actor.send({ type: 'race' });
    expect(new Set(t.world.keys).size).to.equal(2);
  });

  for (const isEarly of [true, false])
    it(`delivers a reply that is sent ${isEarly ? 'while the actor is failed' : 'after the retry'}`, async () => {
      const { machines } = codeWithBug();
      await using system = await open({ machines, idleMs: 100 });
      const bank = await system.start('bank', { id: 'b' });
      const actor = await system.start('order', { id: 'o' });
      for (const type of ['ask', 'bug']) await actor.send({ type });
      if (isEarly) await bank.send({ type: 'answer' });
      await system.crash();
      await actor.retry({ skip: true });
      if (!isEarly) await bank.send({ type: 'answer' });
      expect((await actor.getSnapshot()).context.notes).to.deep.equal([42]);
    });

  it('delivers a held reply instead of a later response that is queued behind the retry', async () => {
    const { machines } = codeWithBug();
    const supervision = { restartsMax: 1, backOffMs: 5000 };
    await using system = await open({ machines, supervision });
    const bank = await system.start('bank', { id: 'b' });
    const actor = await system.start('order', { id: 'o' });
    // The first failure begins a back-off, during which the mailbox fills. The second is permanent.
    for (const type of ['ask', 'bug', 'bug']) await actor.send({ type });
    await bank.send({ type: 'answer' });
    const retried = actor.retry({ skip: true });
    await bank.delete();
    await system.advance(6000);
    await retried;
    expect((await actor.getSnapshot()).context.notes).to.deep.equal([42]);
  });

  it('leaves the actor failed if the new code cannot load it', async () => {
    await using t = await failedAfter('bug', { onWarning: () => {} });
    const { world, machines } = codeWithBug();
    world.isFixed = true;
    await t.system.deploy({
      machines: { order: setup({}).createMachine({ initial: 'x', states: { x: {} } }) },
    });
    expect(await rejectionOf(t.actor.retry())).to.include({ code: 'SYNOD_ACTOR_UNREADABLE' });
    await t.system.deploy({ machines });
    expect(await t.actor.describe()).to.deep.include({
      status: 'error',
      failedEvent: { type: 'bug', note: 'first' },
    });
    await t.actor.retry();
    expect(await t.state()).to.deep.equal(['open', 'first']);
  });

  it('retries all failed actors that match a filter, and counts those that fail again', async () => {
    const { world, machines } = codeWithBug();
    await using system = await open({ machines });
    for (const id of ['a-1', 'a-2', 'b-1']) await (await system.start('order', { id })).send({ type: 'bug' });
    await system.start('order', { id: 'a-3' });
    const errors: unknown[] = [];
    const onProgress = (_: unknown, __: unknown, error?: Error) => errors.push(error?.cause);
    expect(await system.retry({}, { onProgress })).to.deep.equal({ retried: 0, failed: 3 });
    expect(errors.map(String)).to.deep.equal(['Error: bug', 'Error: bug', 'Error: bug']);
    world.isFixed = true;
    expect(await system.retry({ machine: 'order', idPrefix: 'a' })).to.deep.equal({ retried: 2, failed: 0 });
    expect(await idsOf(system.list({ status: 'error' }))).to.deep.equal(['b-1']);
    expect((await rejectionOf(system.retry(undefined as never))).message).to.match(/^filter: /);
    expect((await rejectionOf(system.retry({ status: 'active' }))).message).to.match(/^status: /);
  });
});

describe('the mailbox of a failed actor', () => {
  it('follows the retried event, wherever a crash interrupts the retry', async () => {
    const { world, machines } = codeWithBug();
    await testCrashes({ machines, onActorFailed() {} }, async (system) => {
      world.isFixed = false;
      const actor = await system.start('order', { id: 'o' });
      await actor.pause();
      for (const type of ['bug', 'note']) await actor.send({ type, note: type });
      await actor.resume();
      await system.advance(1000);
      world.isFixed = true;
      await actor.retry();
      expect((await actor.getSnapshot()).context.notes).to.deep.equal(['bug', 'note']);
    });
  });
});
