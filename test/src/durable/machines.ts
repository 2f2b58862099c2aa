import { idempotencyKey, type RemoteActor, referenceOf } from 'synod/actor';
import { type AnyActorRef, assign, fromPromise, sendTo, setup } from 'xstate';

/** A counter with events that make it throw, finish, hang its thread or exit its thread. */
export const counter = setup({
  types: {
    context: {} as { count: number },
    input: {} as { from: number } | undefined,
    events: {} as
      | { type: 'add'; by?: number }
      | { type: 'throw' }
      | { type: 'end' }
      | { type: 'die' }
      | { type: 'hang' }
      | { type: 'compute'; ms: number }
      | { type: 'later'; ms: number },
    output: {} as number,
    emitted: {} as { type: 'added'; count: number },
  },
  actions: {
    throw: () => {
      throw new Error('as the test will have it');
    },
    die: () => process.exit(7),
    compute: ({ event }) => {
      const untilMs = performance.now() + (event.type === 'compute' ? event.ms : 0);
      while (performance.now() < untilMs);
    },
    hang: () => {
      for (;;);
    },
  },
}).createMachine({
  context: ({ input }) => ({ count: input?.from ?? 0 }),
  initial: 'counting',
  states: {
    counting: {
      on: {
        add: { actions: assign({ count: ({ context, event }) => context.count + (event.by ?? 1) }) },
        throw: { actions: 'throw' },
        die: { actions: 'die' },
        hang: { actions: 'hang' },
        compute: { actions: ['compute', assign({ count: ({ context }) => context.count + 1 })] },
        end: 'ended',
      },
    },
    ended: { type: 'final' },
  },
  output: ({ context }) => context.count,
});

/** Alternates between a delay and an invoked promise, and finishes after the third promise. */
export const job = setup({
  types: { context: {} as { results: number[] }, input: {} as { ms: number } },
  actors: {
    work: fromPromise<number, number>(async ({ input }) => {
      await new Promise((resolve) => setTimeout(resolve, 50));
      return input + 1;
    }),
  },
  delays: { pause: 200 },
}).createMachine({
  context: { results: [] },
  initial: 'waiting',
  states: {
    waiting: { after: { pause: 'working' } },
    working: {
      invoke: {
        src: 'work',
        input: ({ context }) => context.results.length,
        onDone: [
          { guard: ({ context }) => context.results.length === 2, target: 'done' },
          {
            target: 'waiting',
            actions: assign({ results: ({ context, event }) => [...context.results, event.output] }),
          },
        ],
      },
    },
    done: { type: 'final' },
  },
});

const firstBall = (self: AnyActorRef, left: number): { type: string } =>
  Object.assign({ type: 'ball' }, { from: referenceOf(self), left });

/** Passes a ball back and forth with another player, `balls` times in total. */
export const player = setup({
  types: {
    context: {} as { hits: number },
    events: {} as
      | { type: 'begin'; other: RemoteActor; balls: number }
      | { type: 'ball'; from: RemoteActor; left: number },
  },
}).createMachine({
  context: { hits: 0 },
  on: {
    begin: {
      actions: sendTo(
        ({ event }) => event.other as unknown as AnyActorRef,
        ({ event, self }) => firstBall(self, event.balls),
      ),
    },
    ball: {
      actions: [
        assign({ hits: ({ context }) => context.hits + 1 }),
        ({ event, self }) => {
          if (event.left > 1)
            event.from.send({ type: 'ball', from: referenceOf(self), left: event.left - 1 });
        },
      ],
    },
  },
});

/** Runs two slow promises in sequence and records their idempotency keys. */
export const worker = setup({
  types: { context: {} as { keys: string[] } },
  actors: {
    work: fromPromise<string>(async ({ self }) => {
      const key = idempotencyKey(self);
      await new Promise((resolve) => setTimeout(resolve, 300));
      return key;
    }),
  },
}).createMachine({
  context: { keys: [] },
  initial: 'first',
  states: {
    first: {
      invoke: {
        src: 'work',
        onDone: {
          target: 'second',
          actions: assign({ keys: ({ context, event }) => [...context.keys, event.output] }),
        },
      },
    },
    second: {
      invoke: {
        src: 'work',
        onDone: {
          target: 'done',
          actions: assign({ keys: ({ context, event }) => [...context.keys, event.output] }),
        },
      },
    },
    done: { type: 'final' },
  },
});
