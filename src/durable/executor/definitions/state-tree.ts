import type { AnyStateNode, AnyTransitionDefinition } from 'xstate';
import { functionOf } from '../../logic/steps/definition.ts';

/** Returns the child states that can be active, which excludes history states. */
export function substatesOf({ states }: AnyStateNode): AnyStateNode[] {
  return Object.values<AnyStateNode>(states).filter(({ type }) => type !== 'history');
}

/** Returns the state that a path of keys leads to from an ancestor, if it exists. */
export function stateAt(ancestor: AnyStateNode, path: readonly string[]): AnyStateNode | undefined {
  return path.reduce<AnyStateNode | undefined>((state, key) => state?.states[key], ancestor);
}

export function isWithin(state: AnyStateNode | undefined, ancestor: AnyStateNode): boolean {
  return state !== undefined && (state === ancestor || isWithin(state.parent, ancestor));
}

/** Returns false if the states are in different children of a compound state. */
export function canBeActiveTogether(states: readonly AnyStateNode[]): boolean {
  const activeChildren = new Map<AnyStateNode, AnyStateNode>();
  for (const state of states)
    for (let child = state; child.parent !== undefined; child = child.parent) {
      if (child.parent.type === 'parallel') continue;
      if ((activeChildren.get(child.parent) ?? child) !== child) return false;
      activeChildren.set(child.parent, child);
    }
  return true;
}

/** Returns whether a transition has no guard and targets a state outside its source. */
export function alwaysExits({ guard, target = [], source }: AnyTransitionDefinition): boolean {
  return (
    guard === undefined &&
    target.some((other) => other.type !== 'history' && !isWithin(other, source) && !isWithin(source, other))
  );
}

/** Returns whether a state has reached its final state, or all its regions have. */
export function isComplete(state: AnyStateNode, active: readonly AnyStateNode[]): boolean {
  if (state.type === 'parallel') return substatesOf(state).every((region) => isComplete(region, active));
  if (state.type === 'final') return true;
  return active.some(({ parent, type }) => parent === state && type === 'final');
}

/** Returns the keys of the active child states in a state value, each with its own state value. */
export function branchesOf(value: unknown): [key: string, value: unknown][] {
  return typeof value === 'string' ? [[value, {}]] : Object.entries(value ?? {});
}

/** Returns the states of a valid state value, parents first. Stored lists of states are in this order. */
export function activeStatesOf(
  state: AnyStateNode,
  value: unknown,
  states: AnyStateNode[] = [],
): AnyStateNode[] {
  states.push(state);
  if (functionOf(state.machine)) return states;
  if (typeof value === 'string') states.push(state.states[value]!);
  else for (const [key, part] of branchesOf(value)) activeStatesOf(state.states[key]!, part, states);
  return states;
}
