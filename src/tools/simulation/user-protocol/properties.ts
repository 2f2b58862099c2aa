import { isSynodError } from '../../../../actors/support/errors.ts';
import { callback, checkOption, flag, object, type Rule } from '../../../../actors/support/options.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { describeValue } from '../../../../actors/support/wording.ts';
import { Violation } from '../violation.ts';
import type { ClusterState, ProtocolDefinition } from './definition.ts';
import { BadProtocolError, located, userLocationOf } from './mistakes.ts';

export const INVARIANTS: Rule = {
  expected: 'an object that maps names to functions, or a function that returns such an object',
  accepts: (value) => object.accepts(value) && Object.values(value as object).every(callback.accepts),
  isRequired: true,
};

type InvariantsOf<State> = Readonly<Record<string, (state: State) => unknown>>;

/** The errors that JavaScript throws for faulty code. No assertion library throws them. */
const FAULTY_CODE = ['TypeError', 'ReferenceError', 'SyntaxError', 'RangeError'];

/**
 * Returns a function that checks the invariants of one run against a state. The function throws a `Violation` for
 * the first invariant that does not hold, and a `BadProtocolError` for one that cannot be evaluated.
 */
export function invariantChecker<State = ClusterState>({
  invariants: given = {},
}: {
  readonly invariants?: InvariantsOf<State> | (() => InvariantsOf<State>) | undefined;
}): (state: State) => void {
  const invariants = typeof given === 'function' ? given() : given;
  checkOption(INVARIANTS, invariants, 'invariants');
  return (state) => {
    for (const [name, invariant] of Object.entries(invariants)) {
      let result: unknown;
      try {
        result = invariant(state);
      } catch (error) {
        throw new Violation(name, failedAssertionOf(`the invariant "${name}"`, error));
      }
      if (result === false) throw new Violation(name, 'the invariant returned false');
      if (result !== true && result !== undefined)
        throw badResult(`the invariant "${name}" must return true, false or undefined`, result);
    }
  };
}

/**
 * Returns a violation for the first predicate of `eventually` that does not hold in a state, if any.
 * @param when Describes the state, for the message.
 * @throws BadProtocolError if a predicate cannot be evaluated.
 */
export function unmetIn(
  { eventually = {} }: ProtocolDefinition,
  state: ClusterState,
  when: string,
): Violation | undefined {
  const problem = `this must become and stay true (eventually), but is false ${when}`;
  for (const [name, predicate] of Object.entries(eventually)) {
    let result: unknown;
    try {
      result = predicate(state);
    } catch (error) {
      return new Violation(name, `${problem}: ${failedAssertionOf(`eventually "${name}"`, error)}`);
    }
    if (result === false) return new Violation(name, problem);
    // Undefined could mean that all assertions have passed, or that a field was never set.
    if (result !== true) throw badResult(`eventually "${name}" must return true or false`, result);
  }
  return undefined;
}

export function hasEventually({ eventually = {} }: ProtocolDefinition): boolean {
  return Object.keys(eventually).length > 0;
}

function badResult(rule: string, result: unknown): BadProtocolError {
  // The rejection of an asynchronous function would end the process.
  Promise.resolve(result).catch(() => {});
  return new BadProtocolError(`${rule}, but returned ${describeValue(result)}`);
}

/**
 * Returns the message of what a property has thrown.
 * @throws BadProtocolError if that is no failed assertion.
 */
function failedAssertionOf(property: string, cause: unknown): string {
  if (!isError(cause)) return String(cause);
  if (!FAULTY_CODE.includes(cause.name) && !isSynodError(cause)) return cause.message;
  const problem = `${property} has a mistake, and could not be checked (${cause.name}: ${cause.message})`;
  const remedy = 'Correct it. To report a failure, return false or use an assertion';
  throw new BadProtocolError(located(userLocationOf(cause), `${problem}. ${remedy}`), { cause });
}

/**
 * Evaluates the `constraint`, or a predicate of `sometimes`.
 * @throws BadProtocolError if the predicate throws, or returns no boolean.
 */
export function holdsIn(
  what: string,
  predicate: (cluster: ClusterState) => boolean,
  state: ClusterState,
): boolean {
  try {
    const result = predicate(state);
    checkOption(flag, result, 'its result');
    return result === true;
  } catch (cause) {
    throw new BadProtocolError(
      located(userLocationOf(Object(cause)), `${what} has a mistake (${String(cause)})`),
      { cause },
    );
  }
}
