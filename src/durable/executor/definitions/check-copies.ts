import type { AnyStateMachine } from 'xstate';
import { functionOf } from '../../logic/steps/definition.ts';
import { NotProvidedError } from '../module/errors.ts';
import { KINDS } from '../module/implementation-names.ts';
import type { UserCode } from '../module/machines-module.ts';
import { reachableMachinesOf } from './declarations.ts';

/**
 * Returns a warning for each child that is a copy from `machine.provide()`, and so keeps a placeholder that the
 * `provide` function has replaced in the exported machine.
 */
export function checkCopies(code: UserCode): NotProvidedError[] {
  return [...code.machines].flatMap(([parent, machine]) =>
    [...reachableMachinesOf(machine)].flatMap((child) => checkCopy(code, parent, child) ?? []),
  );
}

/** Checks a running child. {@link checkCopies} cannot see one that a closure spawns. */
export function checkSpawnedCopy(
  code: UserCode,
  parent: string,
  child: AnyStateMachine,
): NotProvidedError | undefined {
  const warning = checkCopy(code, parent, child);
  return warning && reachableMachinesOf(code.machines.get(parent)!).has(child) ? undefined : warning;
}

function checkCopy(
  { machines, exported }: UserCode,
  parent: string,
  child: AnyStateMachine,
): NotProvidedError | undefined {
  const originals = [...machines].filter(([, { config }]) => config === child.config);
  const isExported = originals.some(([name, machine]) => child === machine || child === exported[name]);
  if (originals.length === 0 || isExported) return undefined;
  const [name, machine] = originals.at(-1)!;
  const placeholders = implementationsOf(exported[name] as AnyStateMachine);
  const own = implementationsOf(child);
  const missed = [...implementationsOf(machine)]
    .filter(([path, provided]) => provided !== own.get(path) && own.get(path) === placeholders.get(path))
    .map(([path]) => path);
  return missed.length === 0 ? undefined : new NotProvidedError(parent, name, missed);
}

/** Returns what `provide` can replace in a machine, by paths such as `actors.save`. */
function implementationsOf(machine: AnyStateMachine): Map<string, unknown> {
  const definition = functionOf(machine);
  if (definition === undefined)
    return new Map(KINDS.flatMap((kind) => pathsOf(kind, machine.implementations[kind])));
  return new Map([['services', definition.services], ...pathsOf('steps', definition.steps)]);
}

function pathsOf(kind: string, named: object = {}): [string, unknown][] {
  return Object.entries(named).map(([name, value]) => [`${kind}.${name}`, value]);
}
