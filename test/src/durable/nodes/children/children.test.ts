import { expect } from 'chai';
import {
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  createMachine,
  forwardTo,
  fromCallback,
  fromPromise,
  fromTransition,
  sendParent,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import type { SynodError } from '../../../../../actors/support/errors.ts';
import { RemoteActor } from '../../../../../src/durable/logic/remote-actor.ts';
import { TestWorld } from '../../../../../src/durable/testing/test-world.ts';
import type { TestSystem } from '../../../../../src/durable/testing/types.ts';
import { wrapped } from './child-logic.ts';

/** Starts one actor in a system that evicts it whenever it can. */
async function run(machine: AnyStateMachine, options: object = {}) {
  const warnings: string[] = [];
  const world = new TestWorld({
    machines: { machine },
    idleMs: 1,
    onWarning: (warning) => warnings.push((warning as SynodError).code),
    ...options,
  });
  let loads = 0;
  world.onDeed = ({ kind }) => void (kind === 'resumed' && loads++);
  const system = (await world.open()) as TestSystem;
  const actor = await system.start('machine', { id: 'a' });
  return {
    system,
    actor,
    warnings,
    context: async () => (await actor.getSnapshot()).context,
    async isEvicted() {
      const before = loads;
      await system.advance(1000);
      await actor.getSnapshot();
      return loads > before;
    },
    /** Crashes when the inputs that `cause` produces are stored, but not processed. */
    async crashAfterStoring(cause: () => unknown) {
      const interrupted = new Promise<void>((resolve) => Object.assign(world, { onInterrupted: resolve }));
      world.host.interruptAt('0', 'durable', 1);
      cause();
      await Promise.all([system.advance(0), interrupted]);
      await system.crash();
      await system.advance(0);
    },
    [Symbol.asyncDispose]: () => system[Symbol.asyncDispose](),
  };
}

const counter = fromTransition((count: number) => count + 1, 0);
const note = assign({ notes: ({ context, event }) => [...context.notes, event.note] });

/** As an action, this makes its event wait for the disk. */
const ignore = () => {};

describe('children across evictions and restarts', () => {
  it('keeps no finished child that was spawned without an id, except the one that XState lists', async () => {
    const job = fromPromise(async () => Buffer.alloc(1024 * 1024));
    await using t = await run(
      setup({ actors: { job } }).createMachine({ on: { go: { actions: spawnChild('job') } } }),
    );
    for (let jobs = 0; jobs < 20; jobs++) await t.actor.send({ type: 'go' });
    expect((await t.actor.getSnapshot()).children).to.have.keys('undefined');
  });

  it('keeps a stopped child only for as long as a context refers to it', async () => {
    const large = fromTransition(
      (state) => state,
      () => Buffer.alloc(1024 * 1024),
    );
    const replace = [
      stopChild(({ context }) => context.child),
      assign(({ context, spawn }) => ({ previous: context.child, child: spawn('large') })),
    ];
    await using t = await run(
      setup({ actors: { large } }).createMachine({ context: {}, on: { go: { actions: replace as never } } }),
    );
    for (let children = 0; children < 20; children++) await t.actor.send({ type: 'go' });
    expect(await t.isEvicted()).to.equal(true);
    expect((await t.context()).previous.getSnapshot().context).to.have.length(1024 * 1024);
    expect((await t.actor.describe()).invocations).to.have.length(1);
  });

  it('ignores a stop for the address of a child that no longer exists', async () => {
    const machine = setup({ actors: { counter } }).createMachine({
      entry: spawnChild('counter', { id: 'child' }),
      on: { stop: { actions: stopChild(({ event }) => event.child) } },
    });
    await using t = await run(machine);
    const child = new RemoteActor('machine', 'a', ['child']);
    for (let stops = 0; stops < 2; stops++)
      expect((await t.actor.ask({ type: 'stop', child })).children).to.deep.equal({});
  });

  it('gives a promise its stored result after a crash, and does not run it again', async () => {
    const resolvers: ((value: string) => void)[] = [];
    const job = fromPromise(() => new Promise<string>((resolve) => resolvers.push(resolve)));
    const machine = setup({ actors: { job } }).createMachine({
      context: ({ spawn }) => ({ job: spawn('job'), notes: [] as unknown[] }),
      on: {
        '*': {
          actions: [
            assign({ notes: ({ context }) => [...context.notes, context.job.getSnapshot().output] }),
            ignore,
          ],
        },
      },
    });
    await using t = await run(machine);
    await t.crashAfterStoring(() => resolvers[0]!('first'));
    expect(resolvers).to.have.length(1);
    await t.system.crash();
    await t.actor.send({ type: 'look' });
    expect((await t.context()).notes).to.deep.equal(['first', 'first']);
  });

  it('does not deliver a stored event to the successor of its receiver', async () => {
    let sendBoth = (): void => {};
    const machine = setup({ actors: { counter } }).createMachine({
      entry: [
        spawnChild('counter', { id: 'child' }),
        ({ self }) => {
          sendBoth = () => {
            self.send({ type: 'replace' });
            (self.getSnapshot().children.child as AnyActorRef).send({ type: 'count' });
          };
        },
      ],
      on: { replace: { actions: [stopChild('child'), spawnChild('counter', { id: 'child' })] } },
    });
    await using t = await run(machine, { idleMs: 10_000 });
    await t.crashAfterStoring(sendBoth);
    expect((await t.actor.getSnapshot()).children.child!.getSnapshot().context).to.equal(0);
  });

  for (const hasCrash of [false, true])
    it(`keeps the order of a callback's events if it responds within a macrostep${hasCrash ? ' after a crash' : ''}`, async () => {
      let sendBoth = (): void => {};
      const echo = fromCallback(({ self, sendBack, receive }) => {
        receive(() => sendBack({ type: 'note', note: 'second' }));
        sendBoth = () => {
          self._parent!.send({ type: 'ping' });
          sendBack({ type: 'note', note: 'first' });
        };
      });
      const machine = createMachine({
        context: { notes: [] },
        invoke: { id: 'echo', src: echo },
        on: { ping: { actions: forwardTo('echo') }, note: { actions: note as never } },
      });
      await using t = await run(machine);
      await (hasCrash ? t.crashAfterStoring(sendBoth) : sendBoth());
      await t.system.advance(0);
      expect((await t.context()).notes).to.deep.equal(['first', 'second']);
    });

  it('rolls back the children of an actor if a macrostep cannot be packed', async () => {
    const unreadable = {
      get value(): never {
        throw new Error('unreadable');
      },
    };
    const machine = setup({ actors: { counter } }).createMachine({
      // Packing loses the function, so the restart uses the saved state instead of the packed one.
      context: { callback: ignore },
      entry: spawnChild('counter', { id: 'child' }),
      on: { go: { actions: [forwardTo('child'), assign(() => ({ unreadable })) as never] } },
    });
    await using t = await run(machine, {
      supervision: { restartsMax: 1 },
      onActorFailed: ignore,
      strictData: false,
    });
    await t.actor.send({ type: 'go' });
    await t.system.advance(1000);
    expect((await t.actor.ask({ type: 'look' })).children.child!.getSnapshot().context).to.equal(0);
  });

  it('remembers history states if the id of the machine contains a dot', async () => {
    const machine = createMachine({
      id: 'shop.order',
      initial: 'open',
      states: {
        open: {
          initial: 'unpaid',
          states: { unpaid: { on: { pay: 'paid' } }, paid: {}, last: { type: 'history' } },
          on: { pause: 'paused' },
        },
        paused: { on: { resume: 'open.last' } },
      },
    });
    await using t = await run(machine);
    for (const type of ['pay', 'pause']) await t.actor.send({ type });
    expect(await t.isEvicted()).to.equal(true);
    expect((await t.actor.ask({ type: 'resume' })).value).to.deep.equal({ open: 'paid' });
  });

  it('restarts children in the order in which they were spawned, whatever their ids', async () => {
    const started: string[] = [];
    const job = fromCallback(({ self }) => void started.push(self.id));
    const actions = ['b', '2', 'b', '1'].map((id) => spawnChild('job', { id }));
    await using t = await run(
      setup({ actors: { job } }).createMachine({ on: { go: { actions: actions as never } } }),
    );
    await t.actor.send({ type: 'go' });
    await t.system.crash();
    await t.actor.getSnapshot();
    expect(started.join(' ')).to.equal('b 2 b 1 b 2 b 1');
  });

  it('does not evict a machine whose wrapper would start again', async () => {
    await using t = await run(createMachine({ invoke: { src: wrapped('delegating', createMachine({})) } }));
    expect(await t.isEvicted()).to.equal(false);
  });

  it('stores that asynchronous code has stopped the actor', async () => {
    const stopLater = async ({ self }: { self: AnyActorRef }) => (await self).stop();
    await using t = await run(createMachine({ on: { go: { actions: stopLater } } }));
    await t.actor.send({ type: 'go' });
    await t.system.crash();
    expect((await t.actor.getSnapshot()).status).to.equal('stopped');
  });

  for (const wrapper of ['spread', 'delegating'] as const)
    it(`adapts a machine in a ${wrapper} wrapper to a deploy`, async () => {
      const parentOf = (after: object) => {
        const child = wrapped(wrapper, createMachine({ after } as never));
        return setup({ actors: { child } }).createMachine({
          context: { notes: [] },
          invoke: { src: 'child' },
          on: { note: { actions: note as never } },
        });
      };
      await using t = await run(parentOf({}));
      await t.system.deploy({
        machines: { machine: parentOf({ 50: { actions: sendParent({ type: 'note', note: 1 }) } }) },
      });
      await t.system.advance(1000);
      expect((await t.context()).notes).to.deep.equal([1]);
    });
});

describe('parts of an actor that cannot be saved', () => {
  const QUIET = { onActorFailed: ignore };
  const failureOf = async ({ system, actor }: Awaited<ReturnType<typeof run>>) => {
    await system.advance(1000);
    return ((await actor.describe()).error as SynodError | undefined)?.code;
  };
  const LISTENERS = {
    on: (self: AnyActorRef) => self.on('*', ignore),
    subscribe: (self: AnyActorRef) => self.subscribe(ignore),
    inspect: (self: AnyActorRef) => self.system.inspect(ignore),
  };

  for (const [method, listen] of Object.entries(LISTENERS))
    for (const isLate of [false, true])
      it(`fails an actor that adds a listener with ${method}${isLate ? ' after an await' : ''}`, async () => {
        const add = async ({ self }: { self: AnyActorRef }) => {
          if (isLate) await undefined;
          listen(self);
        };
        await using t = await run(createMachine({ on: { add: { actions: add } } }), QUIET);
        await t.actor.send({ type: 'add' });
        expect(await failureOf(t)).to.equal('SYNOD_LISTENER_LOST');
      });

  it('accepts the listener of a callback, which adds it again', async () => {
    const listener = fromCallback(({ self }) => self._parent!.subscribe(ignore).unsubscribe);
    await using t = await run(createMachine({ invoke: { src: listener, onSnapshot: {} } }));
    await t.system.crash();
    expect([t.warnings, await failureOf(t)]).to.deep.equal([[], undefined]);
  });

  it('fails the actor if a wrapper hides the children of its machine', async () => {
    const child = wrapped(
      'boxing',
      setup({ actors: { counter } }).createMachine({ invoke: { src: 'counter' } }),
    );
    await using t = await run(
      setup({ actors: { child } }).createMachine({ invoke: { src: 'child' } }),
      QUIET,
    );
    expect(await failureOf(t)).to.equal('SYNOD_CHILD_LOST');
  });

  it('fails an actor that spawns logic without a name, and retries the event once the logic has one', async () => {
    const machineWith = (src: AnyStateMachine | 'child') =>
      setup({ actors: { child: createMachine({}) } }).createMachine({
        on: {
          spawn: { actions: assign(({ spawn }) => ({ child: spawn(src as 'child', { id: 'child' }) })) },
          'xstate.error.*': {},
        },
      });
    await using t = await run(machineWith(createMachine({})), QUIET);
    await t.actor.send({ type: 'spawn' });
    expect(await failureOf(t)).to.equal('SYNOD_CHILD_LOST');
    await t.system.deploy({ machines: { machine: machineWith('child') } });
    await t.actor.retry();
    await t.system.crash();
    expect((await t.actor.describe()).status).to.equal('active');
    expect((await t.context()).child.id).to.equal('child');
  });

  it('keeps a context with a function in memory under `strictData: false`, until `inMemoryMax` is exceeded', async () => {
    await using t = await run(createMachine({ context: { callback: ignore } }), {
      inMemoryMax: 2,
      strictData: false,
    });
    expect(await t.isEvicted()).to.equal(false);
    expect(t.warnings).to.deep.equal([]);
    for (const id of ['b', 'c']) await t.system.start('machine', { id });
    expect(await t.isEvicted()).to.equal(true);
  });
});
