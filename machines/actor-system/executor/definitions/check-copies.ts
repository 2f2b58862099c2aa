import type { AnyStateMachine } from 'xstate';
import { functionOf } from '../../api/steps/definition.ts';
import { NotProvidedError } from '../module/errors.ts';
import { KINDS } from '../module/implementation-names.ts';
import type { UserCode } from '../module/machines-module.ts';
import { reachableMachinesOf } from './declarations.ts';

/**
 * Returns a warning for each child that is a copy from `machine.provide()`, and so keeps a placeholder that the
 * `provide` function has replaced in the exported machine.
 */
export function checkCopies({ machines, exported }: UserCode): NotProvidedError[] {
  const roots = new Set(machines.values());
  const names = new Map(Array.from(machines, ([name, { config }]) => [config, name]));
  const warnings: NotProvidedError[] = [];
  for (const [parent, machine] of machines)
    for (const child of reachableMachinesOf(machine)) {
      const name = names.get(child.config);
      if (name === undefined || roots.has(child)) continue;
      const placeholders = implementationsOf(exported[name] as AnyStateMachine);
      const own = implementationsOf(child);
      const missed = [...implementationsOf(machines.get(name)!)]
        .filter(([path, provided]) => provided !== own.get(path) && own.get(path) === placeholders.get(path))
        .map(([path]) => path);
      if (missed.length > 0) warnings.push(new NotProvidedError(parent, name, missed));
    }
  return warnings;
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
