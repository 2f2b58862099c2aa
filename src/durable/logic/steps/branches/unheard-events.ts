import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../call.ts';
import { type Environment, Execution } from '../execution.ts';
import type { StepLog } from '../step-log.ts';

/**
 * Returns the calls of `receive` whose events only the losers of races have seen, for a function that has ended. A loser
 * may still have acted on its event, as by setting a variable. That shows in that the function takes another path without it.
 */
export function* unheardIn(
  execution: Execution,
  environment: Environment,
  log: StepLog,
): Generator<void, readonly Call[]> {
  const { end, races, turn } = execution;
  const calls = end === undefined ? [] : races.unheard;
  if (calls.length === 0) return calls;
  const without = new Execution(environment, log);
  yield* without.catchUp(new Set(calls.map(({ key }) => key)));
  const hasSameCalls = without.turn + calls.length === turn && without.newCalls.length === 0;
  return hasSameCalls && isDeepStrictEqual(without.end, end) ? calls : [];
}
