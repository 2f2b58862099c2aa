/* Saves and restores the states that XState has entered, which it would derive again from the state value. */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from 'xstate';
import { enteredStatesOf, setEnteredStates, statesOf } from '../../../../actors/xstate/machines.ts';
import type { SavedMachine, SavedOrder } from '../../data/saved-machine.ts';
import { activeStatesOf } from './state-tree.ts';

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
  if (areSameStates(entered, activeStatesOf(machine.root, value))) return order;
  return { ...order, irregular: fingerprintOf(entered, value) };
}

/** Returns whether the entered states were saved as irregular, and neither a deploy nor a migration has changed them. */
export function isIrregular(machine: AnyStateMachine, saved: SavedMachine): boolean {
  if (saved.order?.irregular === undefined) return false;
  const entered = savedStatesOf(machine, saved.order);
  return entered !== undefined && fingerprintOf(entered, saved.value) === saved.order.irregular;
}

/** Restores the entered states and their order, unless the machine's states have changed. */
export function restoreOrder(snapshot: AnyMachineSnapshot, saved: SavedMachine): void {
  const entered = saved.order && savedStatesOf(snapshot.machine, saved.order);
  if (entered === undefined) return;
  if (!areSameStates(entered, enteredStatesOf(snapshot)) && !isIrregular(snapshot.machine, saved)) return;
  setEnteredStates(snapshot, entered);
  snapshot.tags = new Set(entered.flatMap(({ tags }) => tags));
  // The saved state value lists the parallel regions in the same order.
  snapshot.value = saved.value as never;
}

function savedStatesOf(machine: AnyStateMachine, order: SavedOrder): AnyStateNode[] | undefined {
  const states = statesOfParallel(machine);
  return states?.length === order.of ? order.entered.flatMap((index) => states[index] ?? []) : undefined;
}

function areSameStates(states: readonly AnyStateNode[], others: readonly AnyStateNode[]): boolean {
  const known = new Set(others);
  return states.length === known.size && states.every((state) => known.has(state));
}

function fingerprintOf(entered: readonly AnyStateNode[], value: unknown): string {
  return JSON.stringify([entered.map(({ path }) => path), value]);
}
