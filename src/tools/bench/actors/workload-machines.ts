import { randomBytes } from 'node:crypto';
import type { AnyEventObject, MachineContext } from 'xstate';
import { assign, enqueueActions, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { reply } from '../../../durable/logic/responses.ts';
import { fromSteps } from '../../../durable/logic/steps/from-steps.ts';
import type { Steps, StepsLogic } from '../../../durable/logic/steps/types.ts';

type Increment = { type: 'increment' };
type Add = { type: 'add'; by: number };
type Count = { count: number };
type Line = { sku: string; quantity: number; note: string };
type Conversation = Count & { messages: readonly string[] };
type Cart = Count & { lines: readonly Line[] };

/** With these sizes, a line has 100 bytes as JSON, and the context has 100 kB. */
const LINES = 1000;
const NOTE_LENGTH = 59;
const BLOCK_MS = 5;

export const WORKFLOW_STEPS = 3;
export const MESSAGE_BYTES = 1000;

export const counter: Statechart<Count, Increment> = setup({
  types: { context: {} as Count, events: {} as Increment },
}).createMachine({
  context: { count: 0 },
  on: { increment: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

function replyWithCount({ context, event }: { context: Count; event: Increment }): void {
  reply(event, context.count);
}

function cartWith(...actions: (typeof replyWithCount)[]): Statechart<Cart, Increment> {
  return setup({ types: { context: {} as Cart, events: {} as Increment } }).createMachine({
    context: () => ({ count: 0, lines: Array.from({ length: LINES }, (_, index) => lineOf(index)) }),
    on: {
      increment: {
        actions: [
          assign(({ context }) => {
            const lines = [...context.lines];
            const line = lines[context.count % LINES]!;
            lines[context.count % LINES] = { ...line, quantity: line.quantity + 1 };
            return { count: context.count + 1, lines };
          }),
          ...actions,
        ],
      },
    },
  });
}

/** A counter with a context of 100 kB. Each event also changes one of its lines. */
export const cart: Statechart<Cart, Increment> = cartWith();
export const replyingCart: Statechart<Cart, Increment> = cartWith(replyWithCount);

function lineOf(index: number): Line {
  const sku = `s-${String(index).padStart(5, '0')}`;
  return { sku, quantity: 1, note: sku.padEnd(NOTE_LENGTH, ' deliver by noon') };
}

/** Holds as many messages as its input says. Each event appends one and drops the oldest, so the size is constant. */
export const conversation: Statechart<Conversation, Increment, number> = setup({
  types: { context: {} as Conversation, events: {} as Increment, input: {} as number },
}).createMachine({
  context: ({ input }) => ({ count: 0, messages: Array.from({ length: input }, newMessage) }),
  on: {
    increment: {
      actions: [
        assign(({ context }) => ({
          count: context.count + 1,
          messages: [...context.messages.slice(1), newMessage()],
        })),
        replyWithCount,
      ],
    },
  },
});

/** The text is random, so that no part of it can be stored as a copy of another message. */
function newMessage(): string {
  return randomBytes(MESSAGE_BYTES / 2).toString('hex');
}

/** Spawns as many promises as its input says, and finishes when all have resolved. */
export const batch: Statechart<Count, AnyEventObject, number> = setup({
  types: { context: {} as Count, input: {} as number },
  actors: { job: fromPromise(async () => {}) },
}).createMachine({
  context: ({ input }) => ({ count: input }),
  initial: 'running',
  states: {
    running: {
      entry: enqueueActions(({ context, enqueue }) => {
        for (let number = 0; number < context.count; number++)
          enqueue.spawnChild('job', { id: `job-${number}` });
      }),
      on: { 'xstate.done.actor.*': { actions: assign({ count: ({ context }) => context.count - 1 }) } },
      always: { guard: ({ context }) => context.count === 0, target: 'finished' },
    },
    finished: { type: 'final' },
  },
});

/** Nothing notifies this cell, so each wait lasts until its timeout. */
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

/** A counter whose action blocks its thread without using the processor, as a synchronous driver does. */
export const blocker: Statechart<Count, Increment> = setup({
  types: { context: {} as Count, events: {} as Increment },
}).createMachine({
  context: { count: 0 },
  on: {
    increment: {
      actions: [
        () => void Atomics.wait(NEVER_NOTIFIED, 0, 0, BLOCK_MS),
        assign({ count: ({ context }) => context.count + 1 }),
      ],
    },
  },
});

const workflowSetup = setup({
  types: { context: {} as Count, input: {} as number, output: {} as number },
  actors: { step: fromPromise<number, number>(async ({ input }) => input + 1) },
  actions: { keep: assign({ count: ({ event }) => event.output }) },
});

function stepBefore(target: string) {
  const input = ({ context }: { context: Count }) => context.count;
  return { invoke: { src: 'step', input, onDone: { target, actions: 'keep' } } } as const;
}

/** Invokes three promises in sequence, each of which adds 1 to the input. */
export const workflow: Statechart<Count, AnyEventObject, number, number> = workflowSetup.createMachine({
  context: ({ input }) => ({ count: input }),
  initial: 'reserving',
  states: {
    reserving: stepBefore('charging'),
    charging: stepBefore('shipping'),
    shipping: stepBefore('shipped'),
    shipped: { type: 'final' },
  },
  output: ({ context }) => context.count,
});

/** Changes its state on every event, which a durable system must index. */
export const toggler: Statechart<Count, Add> = setup({
  types: { context: {} as Count, events: {} as Add },
}).createMachine({
  context: { count: 0 },
  initial: 'even',
  on: { add: { actions: assign({ count: ({ context, event }) => context.count + event.by }) } },
  states: {
    even: { on: { add: { target: 'odd', actions: assign({ count: ({ context }) => context.count + 1 }) } } },
    odd: { on: { add: 'even' } },
  },
});

/** A machine with a timer that outlasts the benchmark. */
export const sleeper: Statechart<MachineContext, AnyEventObject> = setup({}).createMachine({
  initial: 'asleep',
  states: { asleep: { after: { 86400000: 'awake' } }, awake: {} },
});

/** `builder` is the id of the process that stores a backlog, and that must do none of it. */
type Backlogged = { dueAt: number; builder: number };

export const reminder: Statechart<Backlogged, AnyEventObject, Backlogged> = setup({
  types: { context: {} as Backlogged, input: {} as Backlogged },
  delays: { due: ({ context }) => Math.max(context.dueAt - Date.now(), 1000) },
  guards: { isLater: ({ context }) => context.builder !== process.pid },
}).createMachine({
  context: ({ input }) => input,
  initial: 'waiting',
  states: {
    waiting: {
      after: {
        due: [
          { guard: 'isLater', target: 'sent' },
          { target: 'waiting', reenter: true },
        ],
      },
    },
    sent: { type: 'final' },
  },
});

export const job: StepsLogic<Backlogged, AnyEventObject, unknown> = fromSteps(
  ({ input, step }: Steps<Backlogged>) =>
    step('work', () => input.builder !== process.pid || new Promise(() => {}), { concurrencyMax: 50 }),
);

export const attributes = { sleeper: (): { hasTimer: boolean } => ({ hasTimer: true }) };

/** A machine that fails on any event. */
export const faulty: Statechart<MachineContext, AnyEventObject> = setup({}).createMachine({
  on: {
    '*': {
      actions: () => {
        throw new Error('this machine fails by design');
      },
    },
  },
});

/** Runs as many steps as its input says, and returns when each of them ran. */
export const sequence: StepsLogic<number, AnyEventObject, number[]> = fromSteps(
  async ({ input, step }: Steps<number>) => {
    const times: number[] = [];
    while (times.length < input) times.push(await step('read the clock', () => performance.now()));
    return times;
  },
);

type Echo = { echo(value: unknown): Promise<unknown> };

/** Calls a service as often as its input says, within one step, and returns when each call ended. */
export const serviceCalls: StepsLogic<number, AnyEventObject, number[], Echo> = fromSteps(
  ({ input, step, services }: Steps<number, AnyEventObject, Echo>) =>
    step('call', async () => {
      const times: number[] = [];
      while (times.length < input)
        times.push(await services.echo({ id: 'o-17', cents: 900 }).then(() => performance.now()));
      return times;
    }),
);
