import type { AnyStateMachine, AnyStateNode } from 'xstate';
import type { SavedMachine } from '../../data/saved-machine.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { inconsistentStatesOf } from '../definitions/state-order.ts';
import { branchesOf, substatesOf } from '../definitions/state-tree.ts';

interface FittedValue {
  readonly value: unknown;
  /** The states of new parallel regions, parents first. The actor has yet to enter them. */
  readonly added: readonly AnyStateNode[];
}

/**
 * Fits a state value to a machine, and adds the initial states of new parallel regions. XState would instead
 * replace what does not fit with initial states, without entering them.
 * @throws Error if a state does not exist, or the value does not say which child state is active.
 */
export function fitValue(machine: AnyStateMachine, saved: SavedMachine): FittedValue {
  const { value } = saved;
  const added: AnyStateNode[] = [];
  if (functionOf(machine) !== undefined) return { value, added };
  if (inconsistentStatesOf(machine, saved) !== undefined) return { value, added };
  return { value: fitState(machine.root, value, added), added };
}

function fitState(state: AnyStateNode, value: unknown, added: AnyStateNode[]): unknown {
  const substates = substatesOf(state);
  const branches = branchesOf(value).map(([key, part]): [string, unknown] => {
    const substate = substates.find((candidate) => candidate.key === key);
    if (substate === undefined)
      throw new Error(`the state '${[...state.path, key].join('.')}' does not exist`);
    return [key, fitState(substate, part, added)];
  });
  if (state.type !== 'parallel' && branches.length > 1)
    throw new Error(
      `${describeState(state)} is not parallel, but has several active child states, and a migration must choose one`,
    );
  if (substates.length > 0 && branches.length === 0)
    throw new Error(
      `${describeState(state)} has new child states, and a migration must choose the active one`,
    );
  if (state.type === 'parallel')
    for (const region of substates)
      if (!branches.some(([key]) => key === region.key)) branches.push([region.key, enter(region, added)]);
  return stateValueOf(state, branches);
}

function enter(state: AnyStateNode, added: AnyStateNode[]): unknown {
  if (state.type === 'history') throw new Error(`a new region starts in the history state '${state.id}'`);
  added.push(state);
  const entered = state.type === 'compound' ? state.initial.target : substatesOf(state);
  return stateValueOf(
    state,
    entered.map((substate) => [substate.key, enter(substate, added)]),
  );
}

function stateValueOf(state: AnyStateNode, branches: readonly (readonly [string, unknown])[]): unknown {
  const key = state.type === 'compound' ? branches[0]?.[0] : undefined;
  const isLeaf = key !== undefined && ['atomic', 'final'].includes(state.states[key]!.type);
  return isLeaf ? key : Object.fromEntries(branches);
}

export function describeState({ path }: { readonly path: readonly string[] }): string {
  return path.length === 0 ? 'the root state' : `'${path.join('.')}'`;
}
