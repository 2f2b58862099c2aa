/* Saves and restores the states that XState has entered, which it would derive again from the state value. */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from 'xstate';
import { enteredStatesOf, setEnteredStates, statesOf } from '../../../../actors/xstate/machines.ts';
import type { SavedMachine, SavedOrder } from '../../data/saved-machine.ts';
import { activeStatesOf, branchesOf, canBeActiveTogether, stateAt, substatesOf } from './state-tree.ts';

/**
 * Caches the states of each machine by index. The value is undefined for machines without parallel states.
 */
const parallelMachines = new WeakMap<AnyStateMachine, readonly AnyStateNode[] | undefined>();

function statesOfParallel(machine: AnyStateMachine): readonly AnyStateNode[] | undefined {
  if (!parallelMachines.has(machine)) {
    const states: AnyStateNode[] = [];
    for (const state of statesOf(machine.root)) states[state.order] = state;
    parallelMachines.set(machine, states.some(({ type }) => type === 'parallel') ? states : undefined);
  }
  return parallelMachines.get(machine);
}

export function orderOf(snapshot: AnyMachineSnapshot): SavedOrder | undefined {
  const { machine, value } = snapshot;
  const states = statesOfParallel(machine);
  if (states === undefined) return undefined;
  const entered = enteredStatesOf(snapshot);
  const order = { entered: entered.map((state) => state.order), of: states.length };
  if (areSameStates(entered, activeStatesOf(machine.root, value)) && canBeActiveTogether(entered))
    return order;
  const paths = entered.map(({ path }) => path);
  return { ...order, inconsistent: { paths, shape: shapeOf(machine, entered, value) } };
}

/** Returns the entered states if they were saved as inconsistent, unless a deploy or a migration has affected them. */
export function inconsistentStatesOf(
  machine: AnyStateMachine,
  saved: SavedMachine,
): AnyStateNode[] | undefined {
  const { paths, shape } = saved.order?.inconsistent ?? {};
  const entered = paths?.flatMap((path) => stateAt(machine.root, path) ?? []);
  return entered && shapeOf(machine, entered, saved.value) === shape ? entered : undefined;
}

/** Restores the entered states and their order, unless the machine's states have changed. */
export function restoreOrder(snapshot: AnyMachineSnapshot, saved: SavedMachine): void {
  const entered = inconsistentStatesOf(snapshot.machine, saved) ?? consistentStatesOf(snapshot, saved);
  if (entered === undefined) return;
  setEnteredStates(snapshot, entered);
  snapshot.tags = new Set(entered.flatMap(({ tags }) => tags));
  // The saved state value lists the parallel regions in the same order.
  snapshot.value = saved.value as never;
}

function consistentStatesOf(
  snapshot: AnyMachineSnapshot,
  { order }: SavedMachine,
): AnyStateNode[] | undefined {
  if (order === undefined) return undefined;
  const states = statesOfParallel(snapshot.machine);
  if (states?.length !== order.of) return undefined;
  const entered = order.entered.flatMap((index) => states[index] ?? []);
  return areSameStates(entered, enteredStatesOf(snapshot)) ? entered : undefined;
}

function areSameStates(states: readonly AnyStateNode[], others: readonly AnyStateNode[]): boolean {
  const known = new Set(others);
  return states.length === known.size && states.every((state) => known.has(state));
}

/** Returns a string that changes with the state value, and with the type or the regions of a state that is entered or named. */
function shapeOf(machine: AnyStateMachine, entered: readonly AnyStateNode[], value: unknown): string {
  const named = pathsIn(value, []).map((path) => stateAt(machine.root, path));
  const shapes = [...entered, ...named].map((state) =>
    state?.type === 'parallel'
      ? substatesOf(state)
          .map(({ key }) => key)
          .sort()
      : state?.type,
  );
  return JSON.stringify([value, shapes]);
}

function pathsIn(value: unknown, path: readonly string[]): (readonly string[])[] {
  return [path, ...branchesOf(value).flatMap(([key, part]) => pathsIn(part, [...path, key]))];
}
