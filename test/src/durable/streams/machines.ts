import { assign, emit, fromCallback, fromPromise, setup } from 'xstate';
import { withRetry } from '../../../../src/durable/logic/index.ts';

export type Token = { type: 'token'; text: unknown };

/** One execution of the promise, which the test drives. */
export interface Execution {
  emit(...texts: unknown[]): void;
  resolve(text: string): void;
}

export const executions: Execution[] = [];

const answer = fromPromise<string, unknown, Token>(
  ({ emit, signal }) =>
    new Promise((resolve) => {
      signal.addEventListener('abort', () => emit({ type: 'token', text: 'too late' }));
      const emitAll = (...texts: unknown[]): void => {
        for (const text of texts) emit({ type: 'token', text });
      };
      executions.push({ emit: emitAll, resolve });
    }),
);

const greeter = fromCallback<{ type: string }, unknown, { type: 'hello' }>(({ emit }) =>
  emit({ type: 'hello' }),
);

const writer = setup({
  types: { emitted: {} as { type: 'writing' } },
  actors: { greeter },
}).createMachine({ entry: emit({ type: 'writing' }), invoke: { id: 'greeter', src: 'greeter' } });

const ON_DONE = { target: 'idle', actions: 'append' } as const;

export const chat = setup({
  types: {
    context: {} as { messages: string[] },
    input: {} as string[] | undefined,
    events: {} as { type: 'answer' | 'retried' | 'write' | 'note' | 'throw' | 'cancel' | 'end' },
    emitted: {} as { type: 'noted' },
  },
  actors: { answer, retried: withRetry(answer, { timeoutMs: 60_000 }), writer },
  actions: {
    append: assign({
      messages: ({ context, event }) => [
        ...context.messages,
        (event as unknown as { output: string }).output,
      ],
    }),
  },
}).createMachine({
  context: ({ input = [] }) => ({ messages: input }),
  initial: 'idle',
  on: {
    answer: '.answering',
    retried: '.retrying',
    write: '.writing',
    cancel: '.idle',
    note: { actions: emit({ type: 'noted' }) },
    throw: { target: '.throwing', actions: emit({ type: 'noted' }) },
    end: { target: '.ended', actions: emit({ type: 'noted' }) },
  },
  states: {
    idle: {},
    answering: { invoke: { id: 'answer', src: 'answer', onDone: ON_DONE } },
    retrying: { invoke: { id: 'retried', src: 'retried', onDone: ON_DONE } },
    writing: { invoke: { id: 'writer', src: 'writer' } },
    // The callback throws after the transition has emitted its event.
    throwing: {
      invoke: {
        src: fromCallback(() => {
          throw new Error('broken');
        }),
      },
    },
    ended: { type: 'final' },
  },
});

let lastNumber = 0;

/** Ends with the tokens of the execution that has produced its result. No two executions have the same tokens. */
export const prompt = setup({
  types: { context: {} as { tokens: unknown[] } },
  actors: {
    count: withRetry(
      fromPromise<number[], unknown, Token>(async ({ emit }) => {
        const tokens = [++lastNumber, ++lastNumber];
        for (const text of tokens) await emit({ type: 'token', text });
        return tokens;
      }),
    ),
  },
}).createMachine({
  context: { tokens: [] },
  initial: 'counting',
  states: {
    counting: {
      invoke: {
        src: 'count',
        onDone: { target: 'done', actions: assign({ tokens: ({ event }) => event.output }) },
      },
    },
    done: { type: 'final' },
  },
  output: ({ context }) => context.tokens,
});
