import type { AnyActorRef, AnyMachineSnapshot, AnyStateNode } from 'xstate';
import {
  parentOf,
  replaceSnapshot,
  setIds,
  stopActor,
  whenStarting,
} from '../../../../actors/xstate/actors.ts';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import { postponeStart, preventStart } from '../../../../actors/xstate/overrides.ts';
import { isEmpty, type SavedChild, type SavedHistory, type SavedMachine } from '../../data/saved-machine.ts';
import { withActors } from '../../logic/references.ts';
import { isMachineSnapshot } from '../definitions/logic-kinds.ts';
import { restoreOrder } from '../definitions/state-order.ts';
import type { Addresses } from './addresses.ts';
import { adopt, isStopped, listedIn } from './children.ts';

/** An actor that XState has restored, and what was saved of it. */
export interface Restored {
  readonly actor: AnyActorRef;
  readonly entry: SavedChild;
}

/**
 * Returns the snapshot to pass to XState. If there are no children, the context is omitted and
 * {@link completeActors} adds it later, because XState searches a context for children recursively, including
 * every byte of a buffer.
 */
export function restorable(saved: SavedMachine): unknown {
  return isEmpty(saved.children) ? { ...saved, context: undefined, historyValue: {} } : persistedOf(saved);
}

function persistedOf(saved: SavedMachine): unknown {
  if ('opaque' in saved) return saved.opaque;
  if (saved.children === undefined) return saved;
  const children = Object.entries(saved.children).map(([key, child]) => [
    key,
    { ...child, snapshot: persistedOf(child.snapshot) },
  ]);
  return { ...saved.wrapper, ...saved, children: Object.fromEntries(children), historyValue: {} };
}

/**
 * Restores the parts that XState does not: the children that a snapshot does not list, the order of the active
 * states, history, and references to actors. Returns the root and its descendants, parents first.
 *
 * @param hasReferences False if `saved` is known to contain no reference, which saves a search of the contexts.
 */
export function completeActors(addresses: Addresses, saved: SavedMachine, hasReferences = true): Restored[] {
  const family: Restored[] = [];
  arrange(addresses.root!, { snapshot: saved }, addresses, family);
  const resolve = (value: unknown): unknown =>
    hasReferences ? withActors(value, (reference) => addresses.actorOf(reference)) : value;
  for (const { actor, entry } of family) {
    const part = entry.snapshot;
    const snapshot: object = actor.getSnapshot();
    if (!isMachineSnapshot(snapshot) || 'opaque' in part) {
      resolve(snapshot);
      continue;
    }
    if (part.wrapper !== undefined)
      Object.assign(snapshot, { ...(resolve(part.wrapper) as object), ...snapshot });
    snapshot.context = resolve(part.context);
    snapshot.output = resolve(snapshot.output);
    snapshot.error = resolve(snapshot.error);
    if (!isEmpty(part.historyValue)) snapshot.historyValue = historyOf(snapshot, part.historyValue);
    restoreOrder(snapshot, part);
  }
  return family;
}

/** Gives the children of an actor their ids and their places in its snapshot. XState has used their stored keys. */
function arrange(actor: AnyActorRef, entry: SavedChild, addresses: Addresses, family: Restored[]): void {
  family.push({ actor, entry });
  const { children } = entry.snapshot;
  const snapshot = actor.getSnapshot();
  if (isEmpty(children) || !isMachineSnapshot(snapshot)) return;
  const listed: Record<string, AnyActorRef> = {};
  for (const [key, child] of Object.entries(listedIn(snapshot)) as [string, AnyActorRef][]) {
    const childEntry = children![key]!;
    const { unlistedId, listedAs = key, alias } = childEntry;
    adopt(child);
    if (unlistedId === undefined) listed[listedAs] = child;
    else setIds(child, { id: unlistedId });
    if (alias !== undefined) addresses.setAlias(child, alias);
    arrange(child, childEntry, addresses, family);
  }
  snapshot.children = listed;
}

/**
 * Starts restored children with their parents, in the given order. XState would start only those that a snapshot
 * lists, in the order of their ids, and would omit one that a catch-up has finished, although it has yet to report that.
 */
export function startInOrder(children: readonly AnyActorRef[]): void {
  for (const child of children) {
    const allowStart = postponeStart(child);
    whenStarting(parentOf(child)!, () => {
      allowStart();
      if (!isStopped(child)) child.start();
    });
  }
}

/** XState would parse the id of each remembered state as a path, and so forget those whose machine has a dot in its id. */
function historyOf({ machine }: AnyMachineSnapshot, saved: unknown): AnyMachineSnapshot['historyValue'] {
  const byId = new Map(statesOf(machine.root).map((state) => [state.id, state]));
  const historyValue: Record<string, AnyStateNode[]> = {};
  for (const [history, items] of Object.entries(saved as SavedHistory)) {
    const states = items.flatMap(({ id }) => byId.get(id) ?? []);
    // XState distinguishes a history that remembers no state from one that it has never recorded.
    if (states.length > 0 || items.length === 0) historyValue[history] = states;
  }
  return historyValue;
}

/** Stops a child that has already ended in an earlier run, and gives it the snapshot with which it ended. */
export function endAgain(
  child: AnyActorRef,
  ending: Pick<SavedMachine, 'status' | 'output' | 'error'>,
): void {
  const snapshot = child.getSnapshot();
  preventStart(child);
  stopActor(child);
  if (snapshot.status === ending.status && snapshot.output === ending.output) return;
  const { status, output, error } = ending;
  const input = 'input' in snapshot && { input: undefined };
  replaceSnapshot(child, { ...snapshot, status, output, error, ...input });
}
