import type { AnyStateMachine } from 'xstate';
import { callback, having, type Rule } from '../../../../actors/support/options.ts';
import { nearestName } from '../../../../actors/support/wording.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { functionOf, stepNamesOf } from '../../api/steps/definition.ts';
import { redact } from '../../api/thrown.ts';
import { describeType, isPlainObject } from './config.ts';
import { ProvideFailedError } from './errors.ts';
import { implementationNames, KINDS, type Kind } from './implementation-names.ts';

/** The validated result of a `provide` function. */
export type CheckedProvided = Readonly<
  Record<string, Partial<Record<Kind, Readonly<Record<string, unknown>>>> | undefined>
>;

const RULES: Readonly<Record<Kind, Rule>> = {
  actors: having('actor logic, such as fromPromise(...)', 'transition', 'getInitialSnapshot'),
  actions: callback,
  guards: callback,
  delays: {
    expected: 'a number of milliseconds or a function',
    accepts: (value) => typeof value === 'function' || (typeof value === 'number' && !Number.isNaN(value)),
  },
};

/**
 * Validates the result of a `provide` function. Unlike `checkOption`, it never prints a value, since the
 * values derive from `config`.
 *
 * @throws ProvideFailedError if a name is unknown or a value has the wrong type.
 */
export function checkProvided(
  provided: unknown,
  machines: ReadonlyMap<string, AnyStateMachine>,
  config: unknown,
): asserts provided is CheckedProvided {
  const entriesOf = (value: unknown, path: string, what: string, known: readonly string[], advice = '') => {
    if (!isPlainObject(value)) throw wrongType(value, path, `an object with the keys ${listOf(known)}`);
    for (const name of Object.keys(value)) {
      if (known.includes(name)) continue;
      const nearest = nearestName(name, known);
      const remedy =
        nearest === undefined ? `valid names are ${listOf(known)}${advice}` : `did you mean ${nearest}?`;
      throw new ProvideFailedError(
        `returned the unknown ${what} '${redact(name, config)}'${at(path)}; ${remedy}`,
      );
    }
    return Object.entries(value);
  };
  for (const [machine, kinds] of entriesOf(provided, '', 'machine', [...machines.keys()])) {
    if (kinds === undefined) continue;
    const definition = functionOf(machines.get(machine));
    if (definition) {
      const { steps = {} } = Object.fromEntries(entriesOf(kinds, machine, 'key', ['services', 'steps']));
      if (!isPlainObject(steps))
        throw wrongType(steps, `${machine}.steps`, 'an object with a function for each step');
      const names = [
        ...new Set(
          [definition, ...definition.previous].flatMap((code) => stepNamesOf(code) ?? Object.keys(steps)),
        ),
      ];
      for (const [name, value] of entriesOf(steps, `${machine}.steps`, 'step', names))
        if (!callback.accepts(value)) throw wrongType(value, `${machine}.steps.${name}`, callback.expected);
      continue;
    }
    const known = implementationNames(machines.get(machine)!);
    for (const [kind, named] of entriesOf(kinds, machine, 'key', KINDS) as [Kind, unknown][]) {
      if (named === undefined) continue;
      const path = `${machine}.${kind}`;
      const advice = `. Declare others in setup({ ${kind} })`;
      for (const [name, value] of entriesOf(named, path, kind.slice(0, -1), [...known[kind]], advice))
        if (!RULES[kind].accepts(value)) throw wrongType(value, `${path}.${name}`, RULES[kind].expected);
    }
  }
}

function wrongType(value: unknown, path: string, expected: string): ProvideFailedError {
  const type = isMachine(value) ? 'a machine' : describeType(value);
  return new ProvideFailedError(`returned ${type}${at(path)}; expected ${expected}`);
}

function at(path: string): string {
  return path === '' ? '' : ` in ${path}`;
}

function listOf(names: readonly string[]): string {
  return names.length === 0 ? '(none)' : names.join(', ');
}
