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
  isRunning,
  type SavedChild,
  type SavedInstance,
  type SavedMachine,
  type VersionLabel,
} from '../../data/saved-machine.ts';
import { isMachineSnapshot, isTask } from '../definitions/logic-kinds.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import { providedGuards } from '../module/provided-guards.ts';
import { hasEnded, isStopped, type Listing, listingOf, NO_CHILDREN, someRunning } from './children.ts';

/** The information about an instance's children that is needed to save them. */
export interface KnownChildren {
  readonly logic: LogicLocator;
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
  /**
   * Called for a child that needs logic which cannot be located, or whose logic persists other actors, or references
   * to them, in a way that Synod cannot see.
   */
  noteUnsaved(kind: 'unnamedLogic' | 'hiddenActors', child: AnyActorRef): void;
}

/**
 * The parts of an actor's last saved state, and what they were made from. The next save compares these sources with
 * the current ones, so no code that changes a child has to report that.
 */
export interface LastSave {
  machine?: SavedMachine;
  snapshot?: object;
  entries?: object;
  children?: Record<string, SavedChild>;
  listing?: Listing;
  /** By the keys of `children`. */
  slots?: ReadonlyMap<string, Slot> | undefined;
}

/** A child, and its place among the saved children of its parent. */
interface Slot extends LastSave {
  readonly child: AnyActorRef;
  readonly key: string;
  /** The key in the snapshot of the parent, or undefined if that does not list the child. */
  readonly listedAs: string | undefined;
  entry: SavedChild | undefined;
  alias?: ChildAlias | undefined;
}

/**
 * Persists an actor and its children like XState does, but leaves contexts untouched, because they may be
 * circular or refer to any actor. Reuses the unchanged parts of the last save, and updates its `children` in place.
 */
export function saveActor(
  actor: AnyActorRef,
  childInfo: KnownChildren,
  last: LastSave,
  snapshot: object = actor.getSnapshot(),
): SavedMachine {
  if (!isMachineSnapshot(snapshot)) return saveOther(actor, childInfo);
  const isWrapped = !isMachine(logicOf(actor));
  const wrapper = isWrapped ? additionsOf(actor, snapshot) : undefined;
  if (isWrapped && wrapper === undefined) return saveOther(actor, childInfo);
  const children = saveChildren(listingOf(actor, snapshot), childInfo, last);
  const entries = childInfo.entriesOf(actor, snapshot);
  const isUnchanged =
    last.snapshot === snapshot && last.entries === entries && last.machine!.children === children;
  if (isUnchanged && !isWrapped) return last.machine!;
  const { status, value, context, output, error, machine } = snapshot;
  const order = orderOf(snapshot);
  const guards = providedGuards.get(machine);
  last.machine = Object.assign(
    { status, value, context, output, error, children, historyValue: saveHistory(snapshot) },
    entries,
    order && { order },
    guards && { providedGuards: guards },
    !isEmpty(wrapper) && { wrapper },
  ) as SavedMachine;
  last.snapshot = snapshot;
  last.entries = entries;
  return last.machine;
}

/** Copies the parts of a saved state that the next save may update in place. */
export function detached(saved: SavedInstance): SavedInstance {
  const copy = (machine: SavedMachine): SavedMachine => {
    if (machine.children === undefined) return machine;
    const children = Object.entries(machine.children).map(([key, child]) => [
      key,
      { ...child, snapshot: copy(child.snapshot) },
    ]);
    return { ...machine, children: Object.fromEntries(children) };
  };
  return { ...saved, snapshot: copy(saved.snapshot as SavedMachine) };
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
  if (hasReferences || someRunning(actor, () => true)) childInfo.noteUnsaved('hiddenActors', actor);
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
  listing: Listing,
  childInfo: KnownChildren,
  last: LastSave,
): Record<string, SavedChild> {
  const isNew = last.listing !== listing;
  if (isNew) {
    last.slots = listing === NO_CHILDREN ? undefined : slotsOf(listing, childInfo, last.slots);
    last.listing = listing;
    last.children = {};
  }
  const children = last.children!;
  for (const slot of last.slots?.values() ?? []) {
    const entry = saveChild(slot, childInfo);
    if (isNew || entry !== slot.entry) children[slot.key] = entry;
    slot.entry = entry;
    // A child that has ended needs its logic only for the methods of a machine's snapshot.
    if (childInfo.logic.isUnnamed(entry.src) && (isRunning(entry) || 'entered' in entry.snapshot))
      childInfo.noteUnsaved('unnamedLogic', slot.child);
  }
  return children;
}

function slotsOf(
  { listed, keys, unlisted }: Listing,
  childInfo: KnownChildren,
  earlier: LastSave['slots'],
): Map<string, Slot> {
  const slots = new Map<string, Slot>();
  const add = (child: AnyActorRef, key: string, listedAs: string | undefined): void => {
    const slot = earlier?.get(key);
    slots.set(key, slot?.child === child ? slot : { child, key, listedAs, entry: undefined });
  };
  for (const listedAs of keys) {
    const child = listed[listedAs];
    if (child !== undefined) add(child, String(child.id), listedAs);
  }
  for (const child of unlisted) add(child, `${child.id}#${childInfo.numberOf(child)}`, undefined);
  return slots;
}

function saveChild(slot: Slot, childInfo: KnownChildren): SavedChild {
  const { child, key, listedAs, entry: last } = slot;
  const snapshot = saveActor(child, childInfo, slot);
  const systemId = systemIdOf(child, childInfo);
  const alias = childInfo.aliasOf(child);
  const stopped = snapshot.status === 'active' && isStopped(child) ? true : undefined;
  const isUnchanged = last?.snapshot === snapshot && last.systemId === systemId && last.isStopped === stopped;
  if (isUnchanged && slot.alias === alias) return last;
  slot.alias = alias;
  const { syncSnapshot } = childOptionsOf(child);
  const entry: SavedChild = { snapshot, src: childInfo.logic.toLocation(child.src), systemId, syncSnapshot };
  if (alias !== undefined) entry.alias = alias;
  if (stopped) entry.isStopped = true;
  if (listedAs === undefined) return { alias: { name: child.id }, ...entry, unlistedId: child.id };
  if (listedAs !== key) entry.listedAs = listedAs;
  return entry;
}

/** Another child may have taken over the `systemId` of one that has ended. */
function systemIdOf(child: AnyActorRef, childInfo: KnownChildren): string | undefined {
  const { systemId } = childOptionsOf(child);
  if (systemId === undefined) return undefined;
  const holder = child.system.get(systemId);
  const isRegistered =
    holder === child || (holder === undefined && childInfo.unsettledState(child) !== undefined);
  return isRegistered ? systemId : undefined;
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
