/* The actors that `Residents` keeps through a whole scenario. */

import { type AnyStateMachine, assign, createMachine } from 'xstate';
import { fromSteps, type StepContext, type Steps } from '../../../../src/durable/logic/index.ts';
import { FAULT, Ledger } from './ledger.ts';

/** Longer than the default back-off, so that an ignored function shows as an early attempt. */
export const RETRY_AFTER_MS = 1500;
export const THROTTLED_ATTEMPTS = 3;

export const throttled = fromSteps(({ step }: Steps) => {
  const request = ({ attempt }: StepContext): void => {
    const { throttledMs, clock } = Ledger.current;
    throttledMs[attempt - 1] ??= clock.now();
    if (attempt < THROTTLED_ATTEMPTS) throw Object.assign(new Error(FAULT), { waitMs: RETRY_AFTER_MS });
  };
  return step('request', request, {
    attemptsMax: THROTTLED_ATTEMPTS,
    backOffMs: (error, attempt) => Object(error).waitMs * attempt,
  });
});

export function chartsOf(release: number): Record<'remembering' | 'inconsistent', AnyStateMachine> {
  const history = `history${release}`;
  const noteExit = (state: string) => assign(({ context }) => ({ exits: [...context.exits, state] }));
  return {
    /** Each release renames the history state. */
    remembering: createMachine({
      initial: 'open',
      states: {
        open: {
          initial: 'first',
          states: { first: { on: { go: 'second' } }, second: {}, [history]: { type: 'history' } },
          on: { hold: 'held' },
        },
        held: { on: { leave: `open.${history}` } },
      },
    }),
    /** On `go`, XState exits `inner` without entering it again. Each release renames an inactive state. */
    inconsistent: createMachine({
      context: { exits: [] },
      initial: 'outer',
      states: {
        outer: {
          type: 'parallel',
          states: {
            inner: {
              type: 'parallel',
              exit: noteExit('inner'),
              states: { region: { exit: noteExit('region'), on: { go: 'last' } }, last: { type: 'history' } },
            },
            other: { exit: noteExit('other') },
          },
          on: { leave: 'left' },
        },
        left: {},
        [`unused${release}`]: {},
      },
    }),
  };
}
