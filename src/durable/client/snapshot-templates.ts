import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { enteredStatesOf, setEnteredStates } from '../../../actors/xstate/machines.ts';
import { isEmpty, type SavedMachine } from '../data/saved-machine.ts';

/*
 * XState restores a snapshot only as part of a new actor, which costs more than the rest of a call. Without
 * children and history, everything that it derives depends only on the active states. The first snapshot of
 * each state therefore serves as a template for the later ones.
 */

/** Parallel regions can combine into any number of states. */
const TEMPLATES_MAX = 1000;

/** By the root state of the machine, which changes when a test system deploys other code. */
const templates = new WeakMap<object, Map<string, AnyMachineSnapshot>>();

/** Returns the snapshot that XState would restore, or undefined if there is no template for its state. */
export function fromTemplate(machine: AnyStateMachine, saved: SavedMachine): AnyMachineSnapshot | undefined {
  const template = isFlat(saved) ? templates.get(machine.root)?.get(keyOf(saved)) : undefined;
  return template?.machine === machine ? copyOf(template, saved) : undefined;
}

/** Remembers what XState has derived from the state of `saved`, but none of the actor's data. */
export function keepTemplate(
  machine: AnyStateMachine,
  saved: SavedMachine,
  restored: AnyMachineSnapshot,
): void {
  if (!isFlat(saved) || restored.machine !== machine) return;
  // A caller with another version of the machine may resolve the state to a different value.
  if (JSON.stringify(restored.value) !== JSON.stringify(saved.value)) return;
  const byState = templates.get(machine.root) ?? new Map<string, AnyMachineSnapshot>();
  templates.set(machine.root, byState);
  if (byState.size >= TEMPLATES_MAX) byState.clear();
  byState.set(keyOf(saved), copyOf(restored, { status: 'active' }));
}

function isFlat({ children, historyValue }: SavedMachine): boolean {
  return isEmpty(children) && isEmpty(historyValue);
}

function keyOf({ value, order }: SavedMachine): string {
  return JSON.stringify(order === undefined ? value : [value, order]);
}

/** Returns a snapshot that shares nothing mutable with the template, because callers may modify theirs. */
function copyOf(template: AnyMachineSnapshot, saved: SavedMachine): AnyMachineSnapshot {
  const snapshot: Record<keyof AnyMachineSnapshot, unknown> = { ...template };
  snapshot.status = saved.status;
  snapshot.output = saved.output;
  snapshot.error = saved.error;
  snapshot.context = saved.context;
  snapshot.value = saved.value;
  setEnteredStates(snapshot as AnyMachineSnapshot, enteredStatesOf(template).slice());
  snapshot.tags = template.tags.size === 0 ? new Set() : new Set(template.tags);
  snapshot.children = {};
  snapshot.historyValue = {};
  return snapshot as AnyMachineSnapshot;
}
