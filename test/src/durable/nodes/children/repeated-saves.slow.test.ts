import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyStateMachine,
  assign,
  createMachine,
  fromPromise,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { seededRandom } from '../../../../../actors/core/world.ts';
import { DataCodec } from '../../../../../src/durable/data/codec/data-codec.ts';
import { LogicLocator } from '../../../../../src/durable/executor/definitions/logic-locator.ts';
import type { Input } from '../../../../../src/durable/executor/instance/family.ts';
import { Instance } from '../../../../../src/durable/executor/instance/instance.ts';
import { seeds } from '../../../../seeds.ts';
import { wrapped } from './child-logic.ts';
import { OutsideWorld } from './outside-world.ts';
import { EVENTS, RandomFamily } from './random-families.ts';

const STEPS = 8;
const codec = new DataCodec();

/** Creates a new machine. A step is the type of an event, or the number of the asynchronous code to run. */
type Create = (world: OutsideWorld) => AnyStateMachine;
type Step = string | number;

/** Returns the state of an actor after these steps. With `savesOften`, also saves the actor after every input. */
async function stateAfter(create: Create, steps: readonly Step[], savesOften: boolean): Promise<unknown> {
  const world = new OutsideWorld();
  const machine = create(world);
  const mailbox: Input[] = [];
  const ignore = () => {};
  const instance = new Instance(
    {
      key: ['root', 'actor'],
      incarnation: 'first',
      machine,
      logic: new LogicLocator({ machine }),
      outgoing: { sent: ignore },
      alarm: () => ignore,
      timeMs: () => 0,
      arrived: (input) => mailbox.push(input),
      observed: ignore,
      failed: ignore,
      emitted: ignore,
      logged: ignore,
    },
    { input: { label: 'root' } },
  );
  const finishMacrostep = (): void => {
    if (savesOften) instance.save();
    instance.postQueued();
  };
  finishMacrostep();
  for (const step of steps) {
    // The mailbox waits for the next number, so that some children are saved with a queued outcome.
    const inputs = typeof step === 'number' ? mailbox.splice(0) : [{ path: [], event: { type: step } }];
    for (const input of inputs) if (instance.deliver(input)) finishMacrostep();
    if (typeof step === 'number') world.poke(step);
    await setImmediate();
  }
  const { snapshot, children } = instance.save();
  const state = codec.unpack(codec.pack({ snapshot, children }));
  instance.stop();
  return state;
}

async function expectSameStates(create: Create, steps: readonly Step[]): Promise<void> {
  for (let count = 1; count <= steps.length; count++) {
    const first = steps.slice(0, count);
    const [often, once] = [await stateAfter(create, first, true), await stateAfter(create, first, false)];
    expect(often, `after the steps ${first}`).to.deep.equal(once);
  }
}

describe('an actor that is saved after every macrostep has the same state as one that is saved once', () => {
  // XState warns about each event for a stopped child.
  const { warn } = console;
  before(() => Object.assign(console, { warn: () => {} }));
  after(() => Object.assign(console, { warn }));

  for (const seed of seeds(20, 1000))
    it(`in the random family ${seed}`, async () => {
      const random = seededRandom(seed);
      const steps = Array.from({ length: STEPS }, () =>
        random.next() < 0.3 ? random.integer(0, 99) : EVENTS[random.integer(0, EVENTS.length - 1)]!,
      );
      await expectSameStates((world) => new RandomFamily(seededRandom(seed), world).machine(2, true), steps);
    });

  /** Keeps its snapshot forever, even when it is stopped. */
  const inert: AnyActorLogic = {
    getInitialSnapshot: () => ({ status: 'active', output: undefined, error: undefined }),
    transition: (snapshot) => snapshot,
    getPersistedSnapshot: (snapshot) => snapshot,
  };
  const spawnKept = assign({
    kept: ({ spawn }) => spawn('child' as never, { id: 'child' } as never),
  });
  const parentOf = (child: AnyActorLogic, actions: Readonly<Record<string, unknown>>): AnyStateMachine =>
    setup({ actors: { child, inert } }).createMachine({
      context: {},
      entry: spawnKept,
      on: Object.fromEntries(Object.entries(actions).map(([type, action]) => [type, { actions: action }])),
    } as never);

  it('if a stopped child loses its name to a new one', async () => {
    const actions = { stop: stopChild('child'), replace: spawnChild('inert', { id: 'child' }) };
    await expectSameStates(() => parentOf(inert, actions), ['stop', 'replace']);
  });

  it('if the failure of a child stops its descendants', async () => {
    const child = setup({ actors: { inert } }).createMachine({
      entry: spawnChild('inert'),
      on: { fail: { actions: () => expect.fail() } },
    });
    const actions = { fail: sendTo('child', { type: 'fail' }), 'xstate.error.actor.child': [] };
    await expectSameStates(() => parentOf(child, actions), ['fail']);
  });

  it('if another child takes over the `systemId` of a promise whose outcome is queued', async () => {
    const create: Create = (world) => {
      const job = fromPromise(() => new Promise((resolve) => world.waiting.set('job', () => resolve(0))));
      const actions = {
        run: [spawnChild(job, { id: 'first', systemId: 'system' })],
        take: spawnChild('inert', { id: 'second', systemId: 'system' }),
      };
      return parentOf(inert, actions);
    };
    await expectSameStates(create, ['run', 0, 'wait', 'take']);
  });

  it('if the outcome of a promise is delivered in a later macrostep', async () => {
    await expectSameStates(
      () =>
        parentOf(
          fromPromise(async () => 1),
          {},
        ),
      ['wait', 'wait', 0],
    );
  });

  it('if a child forgets a child of its own without a new snapshot', async () => {
    const child = setup({ actors: { inert } }).createMachine({
      entry: spawnChild('inert', { id: 'inner' }),
      on: { stop: { actions: stopChild('inner') } },
    });
    const keep = assign({ inner: ({ context }) => context.kept.getSnapshot().children.inner });
    const actions = { keep, stop: sendTo('child', { type: 'stop' }), drop: assign({ inner: undefined }) };
    await expectSameStates(() => parentOf(child, actions), ['keep', 'stop', 'drop']);
  });

  it('if an action mutates data from which the logic of a child derives its saved state', async () => {
    const create: Create = () => {
      const data = { count: 1 };
      const withCopy = (logic: AnyActorLogic): AnyActorLogic => ({
        ...wrapped('delegating', logic),
        getPersistedSnapshot: (snapshot) => ({
          ...logic.getPersistedSnapshot(snapshot),
          context: snapshot.context,
          ...data,
        }),
      });
      const child = setup({
        actors: { custom: withCopy(inert), wrapper: withCopy(createMachine({})) },
      }).createMachine({
        entry: [spawnChild('custom', { id: 'custom' }), spawnChild('wrapper', { id: 'wrapper' })],
      });
      return parentOf(child, { mutate: () => data.count++ });
    };
    await expectSameStates(create, ['mutate']);
  });

  it('if an action replaces a property of the context from which a child has computed a delay', async () => {
    const child = setup({ delays: { wait: ({ context }) => context.ms } }).createMachine({
      context: { ms: 1 },
      after: { wait: {} },
      on: { copy: { actions: assign({}) } },
    });
    const mutate = ({ context }: { context: { kept: AnyActorRef } }) =>
      context.kept.getSnapshot().context.ms++;
    const actions = { copy: sendTo('child', { type: 'copy' }), mutate };
    await expectSameStates(() => parentOf(child, actions), ['copy', 'mutate']);
  });
});
