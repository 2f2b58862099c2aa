import type { AnyStateMachine } from 'xstate';
import { callback, having, type Rule } from '../../../../actors/support/options.ts';
import { nearestName } from '../../../../actors/support/wording.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import type { StepsDefinition } from '../../logic/steps/definition.ts';
import { functionOf, stepNamesOf } from '../../logic/steps/definition.ts';
import { redact } from '../../logic/thrown.ts';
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
  for (const [name, code] of entriesOf(
    provided,
    { path: '', what: 'machine', known: [...machines.keys()] },
    config,
  )) {
    if (code === undefined) continue;
    const machine = machines.get(name)!;
    const definition = functionOf(machine);
    if (definition === undefined) checkChartCode(code, name, machine, config);
    else checkFunctionCode(code, name, definition, config);
  }
}

function checkFunctionCode(code: unknown, name: string, definition: StepsDefinition, config: unknown): void {
  const { steps = {} } = Object.fromEntries(
    entriesOf(code, { path: name, what: 'key', known: ['services', 'steps'] }, config),
  );
  const path = `${name}.steps`;
  if (!isPlainObject(steps)) throw wrongType(steps, path, 'an object with a function for each step');
  const names = [definition, ...definition.previous].flatMap(
    (version) => stepNamesOf(version) ?? Object.keys(steps),
  );
  for (const [step, value] of entriesOf(steps, { path, what: 'step', known: [...new Set(names)] }, config))
    if (!callback.accepts(value)) throw wrongType(value, `${path}.${step}`, callback.expected);
}

function checkChartCode(code: unknown, name: string, machine: AnyStateMachine, config: unknown): void {
  const names = implementationNames(machine);
  const kinds = entriesOf(code, { path: name, what: 'key', known: KINDS }, config) as [Kind, unknown][];
  for (const [kind, named] of kinds) {
    if (named === undefined) continue;
    const path = `${name}.${kind}`;
    const advice = `. Declare others in setup({ ${kind} })`;
    const keys = { path, what: kind.slice(0, -1), known: [...names[kind]], advice };
    for (const [key, value] of entriesOf(named, keys, config))
      if (!RULES[kind].accepts(value)) throw wrongType(value, `${path}.${key}`, RULES[kind].expected);
  }
}

/** The keys that the object at a path may have, and what a message calls one. */
interface KnownKeys {
  readonly path: string;
  readonly what: string;
  readonly known: readonly string[];
  readonly advice?: string;
}

function entriesOf(
  value: unknown,
  { path, what, known, advice = '' }: KnownKeys,
  config: unknown,
): [string, unknown][] {
  if (!isPlainObject(value)) throw wrongType(value, path, `an object with the keys ${listOf(known)}`);
  const unknown = Object.keys(value).find((name) => !known.includes(name));
  if (unknown === undefined) return Object.entries(value);
  const nearest = nearestName(unknown, known);
  const remedy =
    nearest === undefined ? `valid names are ${listOf(known)}${advice}` : `did you mean ${nearest}?`;
  throw new ProvideFailedError(
    `returned the unknown ${what} '${redact(unknown, config)}'${at(path)}; ${remedy}`,
  );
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
