import { isDeepStrictEqual } from 'node:util';
import type { AnyStateNode } from 'xstate';
import type { SavedMachine } from '../../data/saved-machine.ts';
import { type Declaration, decodeDeclaration } from '../definitions/declarations.ts';
import { branchesOf, isWithin } from '../definitions/state-tree.ts';
import { Pairs } from './pairs.ts';

/** A state that was active when the actor was saved. */
export interface PastState {
  readonly path: readonly string[];
  readonly parent: PastState | undefined;
  readonly isLeaf: boolean;
  /** Undefined if the snapshot lacks entry times. */
  enteredMs: number | undefined;
  declaration: Declaration;
  /** The state of the current machine that takes its place. */
  current?: AnyStateNode;
}

/** Lists the states of a snapshot as it was stored, and finds each one among the states that are now active. */
export function pastStatesOf(past: SavedMachine, states: readonly AnyStateNode[]): PastState[] {
  const olds: PastState[] = [];
  const add = (path: readonly string[], parent: PastState | undefined, value: unknown): void => {
    const branches = branchesOf(value);
    const declaration = decodeDeclaration(past.declared?.[olds.length] ?? '');
    const old = {
      path,
      parent,
      isLeaf: branches.length === 0,
      enteredMs: past.entered?.[olds.length],
      declaration,
    };
    olds.push(old);
    for (const [key, part] of branches) add([...path, key], old, part);
  };
  add([], undefined, past.value);
  for (const [state, old] of pair(olds, states)) old.current = state;
  return olds;
}

/** A migration may have renamed, wrapped or unwrapped states. */
function pair(
  olds: readonly PastState[],
  states: readonly AnyStateNode[],
): ReadonlyMap<AnyStateNode, PastState> {
  const pairs = new Pairs(olds, states);
  const hasSameKey = (old: PastState, { key }: AnyStateNode) => old.path.at(-1) === key;
  const hasSameParent = (old: PastState, { parent }: AnyStateNode) => pairs.all.get(parent!) === old.parent;
  pairs.matchUnique(
    (old, { path }) => isDeepStrictEqual(old.path, path),
    (old, { id }) => old.declaration.id === id,
  );
  for (let before = -1; before !== pairs.all.size;) {
    before = pairs.all.size;
    pairs.matchUnique(
      (old, state) => hasSameParent(old, state) && hasSameKey(old, state),
      hasSameKey,
      (old, state) => [...pairs.all].some(([child, { parent }]) => child.parent === state && parent === old),
      hasSameParent,
    );
  }
  return pairs.all;
}

/** Returns when a state was entered. If that is unknown, returns the latest possible time, so that no delay is cut short. */
export function enteredMsOf(state: AnyStateNode, olds: readonly PastState[], nowMs: number): number {
  const own = olds.find(({ current }) => current === state);
  if (own?.enteredMs !== undefined) return own.enteredMs;
  // A state that a migration has split hands its time on to its child states.
  const related = olds.filter(
    ({ current, isLeaf }) =>
      isWithin(current, state) || (isLeaf && current !== undefined && isWithin(state, current)),
  );
  return Math.min(nowMs, ...related.map(({ enteredMs }) => enteredMs ?? nowMs));
}
