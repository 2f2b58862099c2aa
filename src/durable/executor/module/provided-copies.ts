import type { AnyStateMachine } from 'xstate';
import { functionOf } from '../../logic/steps/definition.ts';
import { KINDS } from './implementation-names.ts';
import { providedGuards } from './provided-guards.ts';

type Named = Readonly<Record<string, unknown>>;

/**
 * Applies the provided implementations of an exported machine to a copy from `machine.provide()`, except for those
 * that the copy has replaced itself. Returns undefined if the machine is no such copy, or lacks nothing.
 * @param replacements Maps each exported machine to its copy with provided implementations.
 */
export function completeCopy(
  copy: AnyStateMachine,
  replacements: ReadonlyMap<AnyStateMachine, AnyStateMachine>,
): AnyStateMachine | undefined {
  // Several exports may be copies of one machine. The original is the one from which the copy differs least.
  const candidates = [...replacements]
    .filter(([{ config }]) => config === copy.config)
    .map(([exported, provided]) => ({
      provided,
      distance: differencesOf(copy, exported).length,
      missing: differencesOf(provided, exported).filter(
        ([kind, name]) => implementationsOf(copy)[kind]![name] === implementationsOf(exported)[kind]![name],
      ),
    }));
  const least = Math.min(...candidates.map(({ distance }) => distance));
  const original = candidates.find(({ distance, missing }) => distance === least && missing.length > 0);
  if (original === undefined) return undefined;
  const added: Record<string, Named> = {};
  for (const [kind, name, value] of original.missing) added[kind] = { ...added[kind], [name]: value };
  const { own, ...named } = added;
  const completed: AnyStateMachine = copy.provide({ ...own, ...named } as never);
  if (named.guards !== undefined) providedGuards.set(completed, Object.keys(named.guards));
  return completed;
}

/** Returns the implementations of a machine that another one does not share. */
function differencesOf(
  machine: AnyStateMachine,
  other: AnyStateMachine,
): [kind: string, name: string, value: unknown][] {
  const others = implementationsOf(other);
  return Object.entries(implementationsOf(machine)).flatMap(([kind, named]) =>
    Object.entries(named)
      .filter(([name, value]) => value !== others[kind]![name])
      .map(([name, value]): [string, string, unknown] => [kind, name, value]),
  );
}

/** Returns what `provide` can replace in a machine, by kind. `own` holds what belongs to no kind. */
function implementationsOf(machine: AnyStateMachine): Readonly<Record<string, Named>> {
  const definition = functionOf(machine);
  if (definition !== undefined)
    return { own: { services: definition.services }, steps: definition.steps ?? {} };
  return Object.fromEntries(KINDS.map((kind) => [kind, machine.implementations[kind]]));
}
