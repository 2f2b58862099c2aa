import { assign, createMachine, fromCallback, fromPromise, setup, spawnChild } from 'xstate';
import { idempotencyKey } from '../../../../src/durable/logic/gated-machine.ts';

/**
 * A hook for observing side effects when the machines run in the test's thread. It is global because a host
 * may load a second copy of this module.
 */
const EFFECTS = Symbol.for('synod.test.effects');
const shared = globalThis as { [EFFECTS]?: { listener?: ((name: string) => void) | undefined } };
shared[EFFECTS] ??= {};
export const effects = shared[EFFECTS];
const effect = (name: string): void => effects.listener?.(name);

export const list = createMachine({
  context: { items: [] as unknown[] },
  on: {
    add: { actions: assign({ items: ({ context, event }) => [...context.items, event.item] }) },
    replace: { actions: assign({ items: ({ event }) => [event.item] }) },
    act: { actions: () => effect('action') },
    pass: { actions: ({ event }) => event.to.send({ type: 'add', item: event.item }) },
    throw: {
      actions: () => {
        throw new Error('planned');
      },
    },
  },
});

const step = (onDone: string) => ({ invoke: { src: 'work' as const, onDone } });

export const workflow = setup({ actors: { work: fromPromise(async () => effect('promise')) } }).createMachine(
  {
    initial: 'first',
    states: { first: step('second'), second: step('third'), third: step('done'), done: { type: 'final' } },
  },
);

/** Spawns a callback inside an `assign`, where static analysis of the machine cannot detect it. */
export const spawner = setup({ actors: { listen: fromCallback(() => effect('callback')) } }).createMachine({
  on: { spawn: { actions: assign(({ spawn }) => ({ child: spawn('listen') })) } },
});

/** Invokes a child that sends a malformed event. */
export const garbled = createMachine({
  invoke: { src: fromCallback(({ sendBack }) => void Promise.resolve().then(() => sendBack({} as never))) },
});

/** Spawns a child with a random id. */
export const payer = setup({
  actors: { pay: fromPromise(async ({ self }) => effect(idempotencyKey(self))) },
}).createMachine({ on: { pay: { actions: spawnChild('pay', { id: () => String(Math.random()) }) } } });

export const members = createMachine({
  context: { members: [] as unknown[] },
  on: {
    join: { actions: assign({ members: ({ context, event }) => [...context.members, event.member] }) },
    leave: {
      actions: assign({
        members: ({ context, event }) => context.members.filter((member) => member !== event.member),
      }),
    },
  },
});

/** Has a function in its context, which a snapshot cannot hold. */
export const closure = createMachine({
  context: { name: () => 'closure' },
  on: { act: { actions: ({ context }) => effect(context.name()) } },
});

export class Fragile {
  readonly failsIn: string;
  constructor(failsIn: string) {
    this.failsIn = failsIn;
  }
}

export const fragile = createMachine({
  on: { keep: { actions: assign(({ event }) => ({ value: new Fragile(event.failsIn) })) } },
});

function failIf(isPlanned: boolean): void {
  if (isPlanned) throw new Error('planned');
}

export const codecs = {
  fragile: {
    test: (value: unknown) => value instanceof Fragile,
    encode: ({ failsIn }: Fragile) => failIf(failsIn === 'encode') ?? failsIn,
    decode: (failsIn: string) => failIf(failsIn === 'decode') ?? new Fragile(failsIn),
  },
};

export { chat } from '../streams/machines.ts';
export { bank, customer, household, starter } from './addressing-machines.ts';
export { alarm, clerk, desk, echo, mailing, worker } from './shard/growth-machines.ts';
