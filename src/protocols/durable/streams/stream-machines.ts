// The machines module of runs with `streams`.
import type { EventObject } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import { assign, emit, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { attemptOf, withRetry } from '../../../durable/logic/index.ts';
import { environmentsOf } from '../simulated-machines.ts';

export * from '../simulated-machines.ts';

export const STREAM_MACHINES_URL: string = import.meta.url;
export const ANSWERS = 12;
export const TOKENS = 4;

export interface NarratorInput {
  readonly run: string;
  readonly pauseMs: number;
}

export interface NarratorContext extends NarratorInput {
  /** The executions whose results the machine has received. */
  readonly answers: readonly string[];
}

export type Narration =
  | { readonly type: 'token'; readonly execution: string; readonly index: number }
  | { readonly type: 'answered'; readonly execution: string };

/** Ignores its signal, as careless code does. Resolves with a name for this execution. */
async function narrate(
  context: NarratorContext,
  send: (event: Narration) => void,
  fails: boolean,
): Promise<string> {
  const { clock } = environmentsOf(context.run);
  const execution = `${context.answers.length} at ${clock.now()}`;
  for (let index = 0; index < TOKENS; index++) {
    if (index > 0) await pause(clock, context.pauseMs);
    send({ type: 'token', execution, index });
    if (fails && index === 1) throw new Error('the answer was cut off');
  }
  return execution;
}

/** Streams several answers, alternately from a bare promise and from one whose first attempt fails. */
export const narrator: Statechart<NarratorContext, EventObject, NarratorInput> = setup({
  types: {} as { context: NarratorContext; input: NarratorInput; events: EventObject },
  actors: {
    bare: fromPromise<string, NarratorContext>(({ input, emit }) => narrate(input, emit, false)),
    retried: withRetry(
      fromPromise<string, NarratorContext>(({ input, emit, self }) =>
        narrate(input, emit, attemptOf(self) === 1),
      ),
      { backOffMs: 20 },
    ),
  },
  actions: {
    keep: assign({
      answers: ({ context, event }) => [...context.answers, String(Reflect.get(event, 'output'))],
    }),
    announce: emit(({ context }) => ({ type: 'answered', execution: context.answers.at(-1) })),
  },
}).createMachine({
  id: 'narrator',
  context: ({ input }) => ({ ...input, answers: [] }),
  initial: 'bare',
  states: {
    bare: {
      invoke: {
        src: 'bare',
        input: ({ context }) => context,
        onDone: { target: 'retried', actions: ['keep', 'announce'] },
      },
    },
    retried: {
      invoke: {
        src: 'retried',
        input: ({ context }) => context,
        onDone: { target: 'resting', actions: ['keep', 'announce'] },
      },
    },
    resting: {
      always: { guard: ({ context }) => context.answers.length === ANSWERS, target: 'done' },
      after: { 200: 'bare' },
    },
    done: { type: 'final' },
  },
});
