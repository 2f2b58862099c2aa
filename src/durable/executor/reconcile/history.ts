import { isDeepStrictEqual } from 'node:util';
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import type { RememberedState, SavedHistory } from '../../data/saved-machine.ts';
import { canBeActiveTogether, isWithin, stateAt, substatesOf } from '../definitions/state-tree.ts';
import type { PastState } from './past-states.ts';

type Find = (id: string) => AnyStateNode | undefined;

/** A stored entry of the history value, with the states of the current machine. */
interface Entry {
  readonly id: string;
  readonly remembered: readonly AnyStateNode[];
  readonly saved: readonly RememberedState[];
}

/**
 * Returns a history value with the current ids of its states.
 * @throws Error if a remembered state no longer exists, or a renamed history state cannot be identified. XState would
 * silently forget them.
 */
export function fitHistory(
  machine: AnyStateMachine,
  stored: unknown,
  olds: readonly PastState[],
): SavedHistory {
  const states = statesOf(machine.root);
  const find: Find = (id) => findState(id, states, olds);
  const unused = new Set(states.filter(({ type }) => type === 'history'));
  const result: Record<string, readonly RememberedState[]> = {};
  const missing: [string, readonly RememberedState[]][] = [];
  for (const [id, items] of Object.entries(stored as SavedHistory)) {
    const history = find(id);
    if (history?.type !== 'history') {
      // An empty entry would fit every history state.
      if (items.length > 0) missing.push([id, items]);
      continue;
    }
    unused.delete(history);
    result[history.id] = entryOf(id, items, history.parent!, find).saved;
  }
  // The missing history states were removed, because no other can be their successor.
  if (unused.size === 0) return result;
  const entries = missing.map(([id, items]) => entryOf(id, items, machine.root, find));
  return { ...result, ...renamedHistories(entries, [...unused], find) };
}

function entryOf(id: string, items: readonly RememberedState[], parent: AnyStateNode, find: Find): Entry {
  const remembered = items.map((item) => {
    const state = find(item.id);
    if (state !== undefined && isWithin(state.parent, parent)) return state;
    throw new Error(
      `its history '${id}' remembers the state '${item.id}', which does not exist there: ${REMEDY}`,
    );
  });
  if (!canBeActiveTogether(remembered.filter((_, index) => !items[index]!.isInconsistent)))
    throw new Error(`its history '${id}' remembers states that can no longer be active together: ${REMEDY}`);
  return { id, remembered, saved: items.map((item, index) => ({ ...item, id: remembered[index]!.id })) };
}

/** Assigns the entries of missing history states to the history states that remember nothing yet. */
function renamedHistories(
  entries: readonly Entry[],
  unused: readonly AnyStateNode[],
  find: Find,
): SavedHistory {
  const claims = new Map<AnyStateNode, Entry[]>();
  for (const entry of entries)
    for (const history of successorsOf(entry, unused, find))
      claims.set(history, [...(claims.get(history) ?? []), entry]);
  const unclaimed = unused.filter((history) => !claims.has(history));
  const result: Record<string, readonly RememberedState[]> = {};
  for (const [history, [entry, ...rivals]] of claims) {
    const rival = rivals.find(
      (other) =>
        !isDeepStrictEqual(other.saved, entry!.saved) || unclaimed.some((spare) => canRemember(spare, other)),
    );
    if (rival !== undefined)
      throw new Error(
        `either its history '${entry!.id}' or '${rival.id}' may now be '${history.id}': ${REMEDY}`,
      );
    result[history.id] = entry!.saved;
  }
  return result;
}

const REMEDY = 'change `historyValue` in a migration';

function findState(
  id: string,
  states: readonly AnyStateNode[],
  olds: readonly PastState[],
): AnyStateNode | undefined {
  const exact = states.find((state) => state.id === id);
  if (exact !== undefined || !id.includes('.')) return exact;
  // A generated id consists of the machine's id, which may have changed, and the path of the state.
  const path = id.split('.').slice(1);
  const old = olds.findLast(
    (state) => state.current && state.path.every((key, index) => key === path[index]),
  );
  const rest = path.slice(old?.path.length ?? 0);
  return stateAt(old?.current ?? states[0]!, rest);
}

/** Returns the history states that are most likely to be a renamed one. */
function successorsOf(entry: Entry, unused: readonly AnyStateNode[], find: Find): readonly AnyStateNode[] {
  let candidates = unused.filter((history) => canRemember(history, entry));
  const prefer = (isPreferred: (history: AnyStateNode) => boolean): void => {
    if (candidates.some(isPreferred)) candidates = candidates.filter(isPreferred);
  };
  const parent = parentOf(entry.id, find);
  prefer((history) => history.parent === parent);
  // A deep history remembers only states without children.
  if (entry.remembered.some((state) => substatesOf(state).length > 0))
    prefer(({ history }) => history !== 'deep');
  const depth = Math.max(...candidates.map(({ path }) => path.length));
  return candidates.filter(({ path }) => path.length === depth);
}

/** Returns the parent that a generated id names. */
function parentOf(id: string, find: Find): AnyStateNode | undefined {
  return id.includes('.') ? find(id.slice(0, id.lastIndexOf('.'))) : undefined;
}

function canRemember({ parent, history }: AnyStateNode, { remembered }: Entry): boolean {
  return remembered.every((state) =>
    history === 'deep' ? isWithin(state.parent, parent!) : state.parent === parent,
  );
}
