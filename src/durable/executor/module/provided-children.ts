import type { AnyStateMachine } from 'xstate';
import { logicOf, rootOf } from '../../../../actors/xstate/actors.ts';
import { watchCreations } from '../../../../actors/xstate/machines.ts';
import { gateMachine } from '../../logic/gated-machine.ts';

/** Maps each exported machine to its copy with provided implementations. */
export type Replacements = ReadonlyMap<AnyStateMachine, AnyStateMachine>;

/** The replacements that apply to the descendants of an actor, by the actor's machine. */
const replacementsByRoot = new WeakMap<object, Replacements>();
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
  for (const root of roots) replacementsByRoot.set(root, replacements);
  for (const machine of replacements.keys()) redirect(machine);
}

/** Returns the logic that a descendant of an actor of `root` runs when it is created with `logic`. */
export function providedLogicOf<Logic>(root: AnyStateMachine, logic: Logic): Logic | AnyStateMachine {
  return replacementsByRoot.get(root)?.get(logic as AnyStateMachine) ?? logic;
}

function redirect(machine: AnyStateMachine): void {
  if (redirected.has(machine)) return;
  redirected.add(machine);
  watchCreations(machine, (actor) => {
    const replacement = replacementsByRoot.get(logicOf(rootOf(actor))!)?.get(machine);
    return replacement && gateMachine(replacement);
  });
}
