import { roleOf } from '../../../../actors/core/address.ts';
import type { NodeState } from '../../../../actors/core/node.ts';
import { isSynodError } from '../../../../actors/support/errors.ts';
import { callback, checkOption, flag, object, oneOf, type Rule } from '../../../../actors/support/options.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { describeValue } from '../../../../actors/support/wording.ts';
import { Violation } from '../violation.ts';
import type { ClusterState, ProtocolDefinition, RoleActor } from './definition.ts';
import { BadProtocolError, located, userLocationOf } from './mistakes.ts';

export const INVARIANTS: Rule = {
  expected: 'an object that maps names to functions, or a function that returns such an object',
  accepts: (value) => object.accepts(value) && Object.values(value as object).every(callback.accepts),
  isRequired: true,
};

/** The errors that JavaScript throws for faulty code. No assertion library throws them. */
const FAULTY_CODE = ['TypeError', 'ReferenceError', 'SyntaxError', 'RangeError'];

/** Returns the state of a node, or undefined if the node is not running. */
type StateOf = (node: string) => Pick<NodeState, 'actors'> | undefined;

/**
 * Returns a function that checks the invariants of one run against a state of its nodes. `roles` are all roles of
 * the program. The function throws a `Violation` for the first invariant that does not hold, and a
 * `BadProtocolError` for one that cannot be evaluated.
 */
export function invariantChecker(
  { invariants: given = {} }: ProtocolDefinition,
  nodes: readonly string[],
  roles: readonly string[],
): (stateOf: StateOf) => void {
  const invariants = typeof given === 'function' ? given() : given;
  checkOption(INVARIANTS, invariants, 'invariants');
  return (stateOf) => {
    const state = clusterState(nodes, roles, stateOf);
    for (const [name, invariant] of Object.entries(invariants)) {
      let result: unknown;
      try {
        result = invariant(state);
      } catch (error) {
        throw verdictOn(name, error);
      }
      if (result === false) throw new Violation(name, 'the invariant returned false');
      if (result === true || result === undefined) continue;
      // The rejection of an asynchronous invariant would end the process.
      Promise.resolve(result).catch(() => {});
      throw new BadProtocolError(
        `the invariant "${name}" must return true, false or undefined, but returned ${describeValue(result)}`,
      );
    }
  };
}

function verdictOn(name: string, cause: unknown): Error {
  if (!isError(cause)) return new Violation(name, String(cause));
  if (!FAULTY_CODE.includes(cause.name) && !isSynodError(cause)) return new Violation(name, cause.message);
  const problem = `the invariant "${name}" has a mistake, and could not be checked (${cause.name}: ${cause.message})`;
  const remedy = 'Correct it. To report a failure, return false or use an assertion';
  return new BadProtocolError(located(userLocationOf(cause), `${problem}. ${remedy}`), { cause });
}

export function clusterState(
  nodes: readonly string[],
  roles: readonly string[],
  stateOf: StateOf,
): ClusterState {
  return {
    actors<Context>(role: string): RoleActor<Context>[] {
      // An invariant about a misspelled role would always hold.
      if (!roles.includes(role)) checkOption({ ...oneOf(roles), isRequired: true }, role, 'role');
      return nodes.flatMap((node) =>
        (stateOf(node)?.actors ?? [])
          .filter(({ address }) => roleOf(address) === role)
          .map(({ address, snapshot: { value, context } }) => ({ node, address, value, context })),
      );
    },
  };
}

/**
 * Evaluates a predicate of `sometimes`.
 * @throws BadProtocolError if the predicate throws, or returns no boolean.
 */
export function isReached(
  name: string,
  predicate: (cluster: ClusterState) => boolean,
  state: ClusterState,
): boolean {
  try {
    const result = predicate(state);
    checkOption(flag, result, 'its result');
    return result === true;
  } catch (cause) {
    throw new BadProtocolError(
      located(userLocationOf(Object(cause)), `sometimes "${name}" has a mistake (${String(cause)})`),
      { cause },
    );
  }
}
