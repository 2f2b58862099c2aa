import type { Program } from '../../../actors/core/program.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { nearestName } from '../../../actors/support/wording.ts';
import { argumentsOfBuiltIn } from '../../../actors/xstate/machines.ts';
import {
  type Arguments,
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../tools/simulation/watch/instrumented-program.ts';

type Kind = 'guards' | 'actions';
type AnyReplacement = (args: Arguments, original: (args?: Arguments) => never) => unknown;
type Replacements = Readonly<
  Record<string, { readonly [Name in Kind]?: Readonly<Record<string, AnyReplacement>> }>
>;

const REPLACE = { guards: replaceGuard, actions: replaceAction };

/**
 * Returns an instrument that replaces rules in those roles that a node has.
 * @throws BadOptionError if the protocol lacks a role, or a role lacks a rule.
 */
export function replacingRules(machines: Program['roles'], roles: Replacements): Instrument {
  const replaced = Object.entries(roles).flatMap(([role, byKind]) => {
    assertAmong(Object.keys(machines), role, 'roles', 'the protocol has no role');
    return (['guards', 'actions'] as const).flatMap((kind) =>
      Object.entries(byKind[kind] ?? {}).map(([name, replacement]) => {
        const names = replaceableIn(machines[role]!.implementations[kind]);
        assertAmong(
          names,
          name,
          `roles.${role}.${kind}`,
          `the ${role} has no replaceable ${kind.slice(0, -1)}`,
        );
        return { role, kind, name, replacement };
      }),
    );
  });
  return (program) => {
    for (const { role, kind, name, replacement } of replaced.filter((rule) => rule.role in program.roles))
      REPLACE[kind](
        program,
        role,
        name,
        (args, original) => replacement(args, (others = args) => original(others) as never) as never,
      );
  };
}

/** XState resolves the results of `assign`, `and` and the like itself, so a replacement could not call them. */
function replaceableIn(implementations: object): string[] {
  return Object.entries(implementations)
    .filter(([, rule]) => typeof rule === 'function' && argumentsOfBuiltIn(rule) === undefined)
    .map(([name]) => name);
}

/** @throws BadOptionError unless `names` has the name. */
export function assertAmong(names: readonly string[], name: string, option: string, problem: string): void {
  if (names.includes(name)) return;
  const nearest = nearestName(name, names);
  const remedy =
    nearest === undefined ? `Use one of: ${names.toSorted().join(', ')}` : `Did you mean "${nearest}"?`;
  throw new BadOptionError(option, name, '', `${option}: ${problem} "${name}". ${remedy}`);
}
