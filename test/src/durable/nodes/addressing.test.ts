import { expect } from 'chai';
import { type BankEvent, faults } from './addressing-machines.ts';
import { ShardWorld, type ShardWorldOptions } from './shard-world.ts';

const SHARDS = 2;
const SUPERVISED = { supervision: { restartsMax: 3, backOffMs: 10 } };

/** Starts a system with the bank `b`, the customer `c` and the starter `f`. */
async function open(options: ShardWorldOptions = {}) {
  const deadLetters: string[] = [];
  const failures: { code?: string }[] = [];
  const world = await ShardWorld.start({
    shards: SHARDS,
    idleMs: 100,
    onDeadLetter: (_, event, reason) => deadLetters.push(`${event.type}: ${reason}`),
    onActorFailed: (_, error) => failures.push(error as Error & { code?: string }),
    onWarning: () => {},
    ...options,
  });
  const { system } = world;
  const run = async (call: Promise<unknown>): Promise<void> => {
    await world.until(call);
    await world.pass(50);
  };
  const bank = await world.until(system.start('bank', { id: 'b' }));
  const customer = await world.until(system.start('customer', { id: 'c' }));
  const starter = await world.until(system.start('starter', { id: 'f' }));
  return {
    ...{ world, system, bank, customer, starter, deadLetters, failures, run },
    request: (event: BankEvent, id = 'b') => run(customer.send({ type: 'request', id, event })),
    results: async (id = 'c') =>
      (await world.until(system.get('customer', id).getSnapshot())).context.results,
    log: (id = 'b') =>
      world.until(system.get('bank', id).getSnapshot()).then(
        ({ context }) => context.log,
        ({ code }) => code,
      ),
    watchers: () => world.recordsIn('by', 0) + world.recordsIn('by', 1),
    async restart() {
      for (let shard = 0; shard < SHARDS; shard++) await world.restart(shard);
      await world.pass(300);
    },
    [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
  };
}

describe('startActor', () => {
  for (const isDurable of [true, false])
    it(`starts an ${isDurable ? 'independent durable' : 'in-memory'} actor before later events, and keeps an existing one`, async () => {
      await using t = await open({ isDurable });
      for (const id of ['x', 'y']) {
        await t.run(t.starter.send({ type: 'start', id, input: 'first' }));
        await t.run(t.starter.send({ type: 'start', id, input: 'second' }));
        await t.run(t.starter.send({ type: 'greet', id }));
      }
      await t.run(t.starter.delete());
      for (const id of ['x', 'y'])
        expect(await t.log(id)).to.deep.equal(['first', 'after', 'after', 'hello']);
    });

  it('works in assign and in a promise, and does not start a stopped actor again after a restart', async () => {
    await using t = await open();
    await t.run(t.starter.send({ type: 'startInAssign', id: 'x' }));
    await t.run(t.starter.send({ type: 'startInPromise', id: 'y' }));
    expect([await t.log('x'), await t.log('y')]).to.deep.equal([['assign'], ['promise']]);
    await t.run(t.system.get('bank', 'x').delete());
    await t.restart();
    expect((await t.world.until(t.starter.getSnapshot())).context.bank?.id).to.equal('x');
    expect(await t.log('x')).to.equal('SYNOD_NO_SUCH_ACTOR');
  });

  it('starts nothing and sends nothing if the transition throws', async () => {
    await using t = await open();
    await t.run(t.starter.send({ type: 'startAndThrow', id: 'x' }));
    expect(await t.log('x')).to.equal('SYNOD_NO_SUCH_ACTOR');
    expect(t.deadLetters).to.deep.equal(['startAndThrow: threw']);
  });

  it('throws for an unknown machine and for an id that is missing, empty or too long', async () => {
    await using t = await open({ supervision: { restartsMax: 9, backOffMs: 0 } });
    const ids = [undefined as never, '', 'x'.repeat(513), '\0'.repeat(512)];
    await t.run(t.starter.send({ type: 'start', id: 'x', machine: 'bnak' }));
    for (const id of ids) await t.run(t.starter.send({ type: 'start', id }));
    expect(t.failures.map(({ code }) => code)).to.deep.equal(Array(5).fill('SYNOD_BAD_OPTION'));
  });
});

describe('fromRequest', () => {
  for (const isDurable of [true, false])
    it(`settles with the reply of ${isDurable ? 'a durable' : 'an in-memory'} actor, or with the reason why there is none`, async () => {
      await using t = await open({ isDurable, ...SUPERVISED });
      await t.request({ type: 'echo', value: 1 });
      await t.request({ type: 'echo', value: 2 }, 'missing');
      for (const type of [
        'refuse',
        'unknown',
        'echoAndThrow',
        'echoSymbol',
        'echoAndClose',
        'refuse',
      ] as const)
        await t.request({ type });
      await t.request('echo' as never);
      expect(await t.results()).to.deep.equal([
        1,
        'SYNOD_NO_SUCH_ACTOR',
        'refused',
        'SYNOD_UNHANDLED_REQUEST',
        'SYNOD_ACTOR_FAILED',
        'SYNOD_ACTOR_FAILED',
        'last words',
        'SYNOD_ACTOR_ENDED',
        'SYNOD_BAD_OPTION',
      ]);
      expect(t.deadLetters).to.deep.equal([
        'echo: noActor',
        'echoAndThrow: threw',
        'echoSymbol: threw',
        'refuse: ended',
      ]);
      expect(t.watchers()).to.equal(0);
    });

  it('sends the request once, and receives the reply after an eviction and a restart', async () => {
    await using t = await open();
    const household = await t.world.until(t.system.start('household', { id: 'h' }));
    await t.request({ type: 'hold', value: 1 });
    await t.run(household.send({ type: 'request', id: 'b', event: { type: 'hold', value: 2 } }));
    await t.world.pass(500);
    const { threads } = await t.world.until(t.system.status());
    expect(threads.map(({ inMemory }) => inMemory)).to.deep.equal([0, 0]);
    await t.restart();
    expect(await t.results()).to.deep.equal([]);
    for (const _ of [1, 2]) await t.run(t.bank.send({ type: 'release' }));
    expect([await t.results(), await t.log(), t.watchers()]).to.deep.equal([[1], [1, 2], 0]);
  });

  it('ignores the reply to an earlier entry of the state, and to an earlier actor with the same id', async () => {
    await using t = await open();
    await t.request({ type: 'hold', value: 'earlier actor' });
    await t.run(t.customer.delete());
    await t.run(t.system.start('customer', { id: 'c' }));
    await t.request({ type: 'hold', value: 'earlier entry' });
    await t.request({ type: 'hold', value: 'current' });
    for (const _ of [1, 2, 3]) await t.run(t.bank.send({ type: 'release' }));
    expect([await t.results(), t.deadLetters, t.failures]).to.deep.equal([['current'], [], []]);
  });

  it('rejects with errors that can be stored', async () => {
    await using t = await open();
    await t.request({ type: 'echo', value: 1 }, 'missing');
    await t.request({ type: 'echoAndThrow' });
    await t.restart();
    const { error } = (await t.world.until(t.customer.getSnapshot())).context;
    expect(error).to.deep.nested.include({ code: 'SYNOD_ACTOR_FAILED', 'cause.message': 'planned failure' });
  });

  it('removes the watch of an invocation whose parent machine threw', async () => {
    await using t = await open();
    const household = await t.world.until(t.system.start('household', { id: 'h' }));
    await t.run(household.send({ type: 'request', id: 'b', event: { type: 'hold', value: 1 } }));
    await t.run(household.send({ type: 'throw' }));
    await t.run(t.bank.send({ type: 'release' }));
    expect([t.watchers(), t.failures]).to.deep.equal([0, []]);
  });

  it('receives the reply again if it made a supervised caller throw', async () => {
    await using t = await open(SUPERVISED);
    faults.throwsOnReply = true;
    await t.request({ type: 'echo', value: 1 });
    await t.world.pass(100);
    expect([await t.results(), await t.log(), t.failures.length]).to.deep.equal([[1], [1], 1]);
  });

  it('keeps watching the receiver across a supervised restart of the caller', async () => {
    await using t = await open(SUPERVISED);
    await t.request({ type: 'hold', value: 1 });
    await t.run(t.customer.send({ type: 'throw' }));
    await t.run(t.bank.delete());
    expect(await t.results()).to.deep.equal(['SYNOD_ACTOR_ENDED']);
  });
});

describe('fromRequest and fromOutput', () => {
  type Scene = Awaited<ReturnType<typeof open>>;
  const ENDS: readonly [string, (scene: Scene) => Promise<unknown>, string, unknown][] = [
    ['finishes', ({ bank }) => bank.send({ type: 'close' }), 'SYNOD_ACTOR_ENDED', [1]],
    ['fails', ({ bank }) => bank.send({ type: 'echoAndThrow' }), 'SYNOD_ACTOR_FAILED', 'SYNOD_ACTOR_FAILED'],
    ['is stopped', ({ bank }) => bank.delete(), 'SYNOD_ACTOR_ENDED', 'SYNOD_ACTOR_ENDED'],
  ];

  for (const [what, end, ofRequest, ofOutput] of ENDS)
    it(`settle if the other actor ${what} while they wait, or before they start`, async () => {
      await using t = await open();
      const waiter = await t.world.until(t.system.start('customer', { id: 'w' }));
      await t.request({ type: 'hold', value: 1 });
      await t.run(waiter.send({ type: 'await', id: 'b' }));
      await t.restart();
      await t.run(end(t));
      await t.world.pass(500);
      await t.request({ type: 'hold', value: 2 });
      await t.run(waiter.send({ type: 'await', id: 'b' }));
      const later = (result: unknown) => (what === 'is stopped' ? 'SYNOD_NO_SUCH_ACTOR' : result);
      expect(await t.results()).to.deep.equal([ofRequest, later(ofRequest)]);
      expect(await t.results('w')).to.deep.equal([ofOutput, later(ofOutput)]);
      expect(t.watchers()).to.equal(0);
    });

  it('remove only their own watch when the state is left, or the caller is stopped', async () => {
    await using t = await open();
    const ids = ['left', 'stays', 'failed', 'stopped', 'stays too'];
    const customer = (id: string) => t.system.get('customer', id);
    for (const id of ids) {
      await t.run(t.system.start('customer', { id }));
      await t.run(customer(id).send({ type: 'await', id: 'b' }));
    }
    await t.world.pass(500);
    await t.run(customer('left').send({ type: 'cancel' }));
    await t.run(customer('failed').send({ type: 'throw' }));
    await t.run(customer('stopped').delete());
    // Each waiting invocation has a watch and a link. Those of a failed actor remain, because it can be retried.
    expect(t.watchers()).to.equal(6);
    await t.run(customer('failed').delete());
    expect(t.watchers()).to.equal(4);
    await t.restart();
    await t.run(t.bank.send({ type: 'close' }));
    for (const id of ['stays', 'stays too']) expect(await t.results(id)).to.deep.equal([[]]);
  });
});
