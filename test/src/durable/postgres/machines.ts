import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type RetryOptions, withRetry } from 'synod/actor';
import { fromPromise, setup } from 'xstate';

export { codecs, ledger, task, tenant, timer, upload, vault } from '../acceptance-machines.ts';
export { counter } from '../machines.ts';
export { order, stock } from '../monitoring/machines.ts';

const attempt = fromPromise<void, string>(async ({ input: file }) => {
  appendFileSync(file, 'begin\n');
  while (!existsSync(`${file}.released`)) await sleep(5);
  await sleep(5);
  appendFileSync(file, 'end\n');
});

/** Holds one of two permits until its file is released. */
const limitedBy = (options: RetryOptions<string>) =>
  setup({
    types: { input: {} as string, context: {} as { file: string } },
    actors: { attempt: withRetry(attempt, { concurrencyMax: 2, ...options }) },
  }).createMachine({
    context: ({ input }) => ({ file: input }),
    initial: 'working',
    states: {
      working: { invoke: { src: 'attempt', input: ({ context }) => context.file, onDone: 'done' } },
      done: { type: 'final' },
    },
  });

export const limited = limitedBy({});
export const keyed = limitedBy({ key: ({ input }) => input, rate: { count: 4, perMs: 50 } });

/** Emits one token, and another once its file is released. */
export const speaker = setup({
  types: { input: {} as string, context: {} as { file: string } },
  actors: {
    speak: fromPromise<void, string, { type: 'first' | 'last' }>(async ({ input: file, emit, signal }) => {
      emit({ type: 'first' });
      while (!existsSync(`${file}.released`)) await sleep(5, undefined, { signal });
      emit({ type: 'last' });
    }),
  },
}).createMachine({
  context: ({ input }) => ({ file: input }),
  initial: 'speaking',
  states: {
    speaking: { invoke: { src: 'speak', input: ({ context }) => context.file, onDone: 'done' } },
    done: { type: 'final' },
  },
});
