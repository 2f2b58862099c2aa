import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from 'xstate';
import { isObject } from '../../../../actors/support/realms.ts';
import {
  childOptionsOf,
  isPersistedReference,
  logicOf,
  persistedSnapshotOf,
} from '../../../../actors/xstate/actors.ts';
import { enteredStatesOf, isMachine, statesOf } from '../../../../actors/xstate/machines.ts';
import { objectsIn } from '../../api/references.ts';
import {
  type ChildAlias,
  isEmpty,
  type SavedChild,
  type SavedMachine,
  type VersionLabel,
} from '../../data/saved-machine.ts';
import { isMachineSnapshot, isTask } from '../definitions/logic-kinds.ts';
import { providedGuards } from '../module/provided-guards.ts';
import { childrenOf, hasEnded, isStopped, listedIn, someRunning } from './children.ts';

/** The information about an instance's children that is needed to save them. */
export interface KnownChildren {
  numberOf(child: AnyActorRef): number;
  aliasOf(child: AnyActorRef): ChildAlias | undefined;
  entriesOf(
    actor: AnyActorRef,
    snapshot: AnyMachineSnapshot,
  ): Pick<SavedMachine, 'entered' | 'declared' | 'changedContext' | keyof VersionLabel>;
  /**
   * Returns the child's initial snapshot if the child has finished but its parent has not processed the
   * outcome.
   */
  unsettledState(child: AnyActorRef): SavedMachine | undefined;
  /** Called for a child whose logic persists other actors, or references to them, in a way that Synod cannot see. */
  noteHidden(child: AnyActorRef): void;
}

/**
 * Persists an actor and its children like XState does, but leaves contexts untouched, because they may be
 * circular or refer to any actor.
 */
export function saveActor(
  actor: AnyActorRef,
  childInfo: KnownChildren,
  snapshot: object = actor.getSnapshot(),
): SavedMachine {
  if (!isMachineSnapshot(snapshot)) return saveOther(actor, childInfo);
  const isWrapped = !isMachine(logicOf(actor));
  const wrapper = isWrapped ? additionsOf(actor, snapshot) : undefined;
  if (isWrapped && wrapper === undefined) return saveOther(actor, childInfo);
  const { status, value, context, output, error, machine } = snapshot;
  const children = saveChildren(actor, snapshot, childInfo);
  const order = orderOf(snapshot);
  const guards = providedGuards.get(machine);
  return Object.assign(
    { status, value, context, output, error, children, historyValue: saveHistory(snapshot) },
    childInfo.entriesOf(actor, snapshot),
    order && { order },
    guards && { providedGuards: guards },
    !isEmpty(wrapper) && { wrapper },
  ) as SavedMachine;
}

/** Persists an actor with the method of its logic. */
export function persist(actor: AnyActorRef): SavedMachine {
  const { status, output, error } = actor.getSnapshot();
  const opaque = persistedSnapshotOf(actor);
  const isPlain =
    isObject(opaque) && Object(opaque).status === status && !('children' in opaque || 'opaque' in opaque);
  return isPlain ? (opaque as SavedMachine) : { status, output, error, opaque };
}

function saveOther(actor: AnyActorRef, childInfo: KnownChildren): SavedMachine {
  const saved = childInfo.unsettledState(actor) ?? persist(actor);
  // A task creates its children again when it restarts.
  if (isTask(actor) || hasEnded(actor)) return saved;
  const isReducer = typeof logicOf(actor)!.config === 'function';
  // XState restores only some of the references that it persists.
  const hasReferences = !isReducer && [...objectsIn(saved)].some(isPersistedReference);
  if (hasReferences || someRunning(actor, () => true)) childInfo.noteHidden(actor);
  return saved;
}

/**
 * Returns the properties that a wrapper adds to the persisted snapshot of its machine, or undefined if the wrapper
 * changes the machine's own properties.
 */
function additionsOf(actor: AnyActorRef, snapshot: AnyMachineSnapshot): object | undefined {
  const marker = {};
  try {
    const hollow = { ...snapshot, context: marker, children: {} };
    const persisted = logicOf(actor)!.getPersistedSnapshot(hollow) as AnyMachineSnapshot;
    const { status, value, context, output, error, children, historyValue, ...additions } = persisted;
    return context === marker && value === snapshot.value ? additions : undefined;
  } catch {
    return undefined;
  }
}

function saveChildren(
  actor: AnyActorRef,
  snapshot: AnyMachineSnapshot,
  childInfo: KnownChildren,
): Record<string, SavedChild> {
  const children: Record<string, SavedChild> = {};
  if (childrenOf(actor).size === 0 && isEmpty(snapshot.children)) return children;
  const unlisted = new Set(childrenOf(actor));
  for (const [key, child] of Object.entries(listedIn(snapshot))) {
    if (child === undefined) continue;
    unlisted.delete(child);
    children[child.id] = Object.assign(
      saveChild(child, childInfo),
      key !== String(child.id) && { listedAs: key },
    );
  }
  for (const child of unlisted) {
    const { id: unlistedId } = child;
    const entry = { alias: { name: unlistedId }, ...saveChild(child, childInfo), unlistedId };
    children[`${unlistedId}#${childInfo.numberOf(child)}`] = entry;
  }
  return children;
}

/** Unnamed logic stays in `src` until `LogicLocator` replaces it. */
function saveChild(child: AnyActorRef, childInfo: KnownChildren): SavedChild {
  const snapshot = saveActor(child, childInfo);
  const { systemId, syncSnapshot } = childOptionsOf(child);
  const alias = childInfo.aliasOf(child);
  // Another child may have taken over the `systemId` of one that has ended.
  const holder = systemId === undefined ? undefined : child.system.get(systemId);
  const isRegistered =
    holder === child || (holder === undefined && childInfo.unsettledState(child) !== undefined);
  const entry: SavedChild = {
    snapshot,
    src: child.src,
    systemId: isRegistered ? systemId : undefined,
    syncSnapshot,
  };
  if (alias !== undefined) entry.alias = alias;
  if (snapshot.status === 'active' && isStopped(child)) entry.isStopped = true;
  return entry;
}

/** The persisted form of history states depends on the version of XState. */
function saveHistory(snapshot: AnyMachineSnapshot): unknown {
  if (isEmpty(snapshot.historyValue)) return {};
  const parts = { ...snapshot, context: undefined, children: {} };
  return (snapshot.machine.getPersistedSnapshot(parts as never) as SavedMachine).historyValue;
}

/**
 * Caches the states of each machine by index. The value is undefined for machines without parallel states.
 */
const parallelMachines = new WeakMap<AnyStateMachine, readonly AnyStateNode[] | undefined>();

export function statesOfParallel(machine: AnyStateMachine): readonly AnyStateNode[] | undefined {
  if (!parallelMachines.has(machine)) {
    const states: AnyStateNode[] = [];
    for (const state of statesOf(machine.root)) states[state.order] = state;
    parallelMachines.set(machine, states.some(({ type }) => type === 'parallel') ? states : undefined);
  }
  return parallelMachines.get(machine);
}

function orderOf(snapshot: AnyMachineSnapshot): SavedMachine['order'] {
  const states = statesOfParallel(snapshot.machine);
  return states && { entered: enteredStatesOf(snapshot).map(({ order }) => order), of: states.length };
}
