import { roleOf } from '../../../../actors/core/address.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { callback, checkOption, object, oneOf, type Rule } from '../../../../actors/support/options.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { BadOptionError } from '../../../errors.ts';
import { Violation } from '../violation.ts';
import type { ClusterState, ProtocolDefinition, RoleActor } from './definition.ts';

export const INVARIANTS: Rule = {
  expected: 'an object that maps names to functions, or a function that returns such an object',
  accepts: (value) => object.accepts(value) && Object.values(value as object).every(callback.accepts),
  isRequired: true,
};

/**
 * Returns a function that checks the invariants against the current state of the running nodes, and throws a
 * `Violation` for the first one that does not hold. `roles` are all roles of the program.
 */
export function invariantChecker(
  { invariants: given = {} }: ProtocolDefinition,
  host: SimulatedHost,
  roles: readonly string[],
): () => void {
  const invariants = typeof given === 'function' ? given() : given;
  checkOption(INVARIANTS, invariants, 'invariants');
  const knownRole = { ...oneOf(roles), isRequired: true };
  const state: ClusterState = {
    actors<Context>(role: string): RoleActor<Context>[] {
      // An invariant about a misspelled role would always hold.
      checkOption(knownRole, role, 'role');
      return host.nodes.flatMap((node) =>
        (host.stateOf(node)?.actors ?? [])
          .filter(({ address }) => roleOf(address) === role)
          .map(({ address, snapshot: { value, context } }) => ({ node, address, value, context })),
      );
    },
  };
  return () => {
    for (const [name, invariant] of Object.entries(invariants)) {
      let result: unknown;
      try {
        result = invariant(state);
      } catch (error) {
        throw new Violation(name, isError(error) ? error.message : String(error));
      }
      if (result === false) throw new Violation(name, 'the invariant returned false');
      if (result !== true && result !== undefined)
        throw new BadOptionError(`the result of invariants["${name}"]`, result, 'true, false or undefined');
    }
  };
}
