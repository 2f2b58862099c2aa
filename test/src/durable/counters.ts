import { fromMachine } from 'synod';
import { idempotencyKey } from 'synod/actor';
import { type AnyActorRef, assign, fromPromise, setup } from 'xstate';
import { counter } from './machines.ts';

export const counters = fromMachine(counter, { name: 'counters', module: import.meta.url });

/** The promises that have started. In a simulated cluster, the test resolves each one by calling `end`. */
export const pendingWork: { readonly key: string; readonly end: (result: string) => void }[] = [];

export const workers = fromMachine(
  setup({
    types: { output: {} as string },
    actors: {
      work: fromPromise<string>(
        ({ self }) => new Promise((end) => pendingWork.push({ key: idempotencyKey(self), end })),
      ),
    },
  }).createMachine({
    id: 'workers',
    initial: 'working',
    states: {
      working: { invoke: { src: 'work', onDone: 'done' } },
      done: { type: 'final', output: ({ event }) => (event as unknown as { output: string }).output },
    },
    output: ({ event }) => event.output as string,
  }),
  { module: import.meta.url },
);

/** Keeps a reference to itself in its context. */
export const selves = fromMachine(
  setup({ types: { context: {} as { me: AnyActorRef; count: number } } }).createMachine({
    id: 'selves',
    context: ({ self }) => ({ me: self, count: 0 }),
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  }),
  { module: import.meta.url },
);
