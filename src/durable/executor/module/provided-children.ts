import type { AnyStateMachine } from 'xstate';
import { logicOf, rootOf } from '../../../../actors/xstate/actors.ts';
import { isMachine, watchCreations } from '../../../../actors/xstate/machines.ts';
import { gateMachine } from '../../logic/gated-machine.ts';
import { completeCopy } from './provided-copies.ts';

/** Maps each exported machine to its copy with provided implementations. */
export type Replacements = ReadonlyMap<AnyStateMachine, AnyStateMachine>;

interface Provided {
  readonly replacements: Replacements;
  /** The replacement of each machine that a child has had so far, or undefined if the machine needs none. */
  readonly resolved: WeakMap<AnyStateMachine, AnyStateMachine | undefined>;
}

/** The replacements that apply to the descendants of an actor, by the actor's machine. */
const replacementsByRoot = new WeakMap<object, Provided>();
const redirected = new WeakSet<AnyStateMachine>();

/**
 * Makes every descendant of an actor of `roots` run the replacement of its machine.
 *
 * A parent can refer to a child machine from inside a closure, as in `spawn(child)`, so the reference cannot
 * be rewritten. Instead, the child switches machines when it is created. Its `src` remains the exported
 * machine, which keeps its stored location valid. The exported machines behave as before under any other
 * root, so several systems can share a module on one thread.
 */
export function replaceInChildren(roots: Iterable<AnyStateMachine>, replacements: Replacements): void {
  const resolved: Provided['resolved'] = new WeakMap();
  for (const root of roots) {
    resolved.set(root, undefined);
    replacementsByRoot.set(root, { replacements, resolved });
  }
  for (const machine of replacements.keys()) redirect(machine);
}

/** Returns the logic that a descendant of an actor of `root` runs when it is created with `logic`. */
export function providedLogicOf<Logic>(root: AnyStateMachine, logic: Logic): Logic | AnyStateMachine {
  return replacementOf(root, logic) ?? logic;
}

/** Lets the actors of a machine run its replacement. Call it for any child, because a closure may create a copy. */
export function redirect(machine: AnyStateMachine): void {
  if (redirected.has(machine)) return;
  redirected.add(machine);
  watchCreations(machine, (actor) => {
    const replacement = replacementOf(logicOf(rootOf(actor))!, machine);
    return replacement && gateMachine(replacement);
  });
}

function replacementOf(root: object, logic: unknown): AnyStateMachine | undefined {
  const provided = replacementsByRoot.get(root);
  if (provided === undefined || !isMachine(logic)) return undefined;
  const { replacements, resolved } = provided;
  if (!resolved.has(logic)) {
    const replacement = replacements.get(logic) ?? completeCopy(logic, replacements);
    resolved.set(logic, replacement);
    if (replacement !== undefined) resolved.set(replacement, undefined);
  }
  return resolved.get(logic);
}
