import type { AnyActorRef, AnyMachineSnapshot } from 'xstate';
import { isObject } from '../../../../actors/support/realms.ts';
import {
  childOptionsOf,
  isPersistedReference,
  logicOf,
  persistedSnapshotOf,
} from '../../../../actors/xstate/actors.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { fixed } from '../../data/patches/shadow.ts';
import {
  type ChildAlias,
  isEmpty,
  isRunning,
  type RememberedState,
  type SavedChild,
  type SavedHistory,
  type SavedInstance,
  type SavedMachine,
  type VersionLabel,
} from '../../data/saved-machine.ts';
import { objectsIn } from '../../logic/references.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import type { FunctionSnapshot } from '../../logic/steps/driver.ts';
import { isMachineSnapshot, isPromise, isTask } from '../definitions/logic-kinds.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import { canBeActiveTogether } from '../definitions/state-tree.ts';
import { providedGuards } from '../module/provided-guards.ts';
import {
  hasEnded,
  isStopped,
  type Listing,
  listingOf,
  markChanged,
  NO_CHILDREN,
  someRunning,
  takeChanged,
} from './children.ts';

/** The information about an instance's children that is needed to save them. */
export interface KnownChildren {
  readonly logic: LogicLocator;
  numberOf(child: AnyActorRef): number;
  /** Returns the error of a child, or a copy without the secrets of `config`. */
  redact(error: unknown): unknown;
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

/** The children of an actor as they were last saved. */
export interface LastSave {
  children?: Record<string, SavedChild>;
  listing?: Listing;
  slots?: ReadonlyMap<AnyActorRef, Slot> | undefined;
}

/** The place of a child among the saved children of its parent. */
interface Slot extends LastSave {
  readonly key: string;
  /** The key in the snapshot of the parent, or undefined if that does not list the child. */
  readonly listedAs: string | undefined;
  entry: SavedChild | undefined;
}

/**
 * Persists an actor and its children like XState does, but leaves contexts untouched, because they may be
 * circular or refer to any actor.
 *
 * Updates the children of the last save in place, and only those that {@link markChanged} has marked. A child whose
 * entry can change without a mark, such as a copy of mutable data, is marked again whenever it is saved.
 */
export function saveActor(
  actor: AnyActorRef,
  childInfo: KnownChildren,
  last: LastSave,
  snapshot: object = actor.getSnapshot(),
): SavedMachine {
  if (!isMachineSnapshot(snapshot)) return saveOther(actor, childInfo);
  const isWrapped = !isMachine(logicOf(actor));
  if (isWrapped) markChanged(actor);
  const wrapper = isWrapped ? additionsOf(actor, snapshot) : undefined;
  if (isWrapped && wrapper === undefined) return saveOther(actor, childInfo);
  const { status, value, context, output, machine } = snapshot;
  const error = status === 'error' ? childInfo.redact(snapshot.error) : snapshot.error;
  const children = saveChildren(actor, listingOf(actor, snapshot), childInfo, last);
  const { keyHistory, origin } = snapshot as FunctionSnapshot;
  const guards = providedGuards.get(machine);
  return Object.assign(
    { status, value, context, output, error, children, historyValue: saveHistory(snapshot) },
    childInfo.entriesOf(actor, snapshot),
    guards && { providedGuards: guards },
    functionOf(machine) && { isFunction: true, signature: (snapshot as FunctionSnapshot).signature },
    keyHistory && { keyHistory },
    origin && { origin },
    !isEmpty(wrapper) && { wrapper },
  ) as SavedMachine;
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
  const unsettled = childInfo.unsettledState(actor);
  const saved = unsettled ?? persist(actor);
  if (unsettled === undefined && saved !== actor.getSnapshot()) markChanged(actor);
  if (saved.status === 'error') return { ...saved, error: childInfo.redact(saved.error) };
  // A task creates its children again when it restarts.
  if (isTask(actor)) return isPromise(actor) ? fixed(Object.assign({}, saved)) : saved;
  if (hasEnded(actor)) return saved;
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
  actor: AnyActorRef,
  listing: Listing,
  childInfo: KnownChildren,
  last: LastSave,
): Record<string, SavedChild> {
  const changed = takeChanged(actor);
  if (last.listing === listing) {
    for (const child of changed) {
      const slot = last.slots?.get(child);
      if (slot !== undefined) last.children![slot.key] = saveChild(child, slot, childInfo);
    }
    return last.children!;
  }
  const children: Record<string, SavedChild> = {};
  last.slots = listing === NO_CHILDREN ? undefined : slotsOf(listing, childInfo, last.slots);
  for (const [child, slot] of last.slots ?? [])
    children[slot.key] = (!changed.has(child) && slot.entry) || saveChild(child, slot, childInfo);
  last.listing = listing;
  last.children = children;
  return children;
}

function slotsOf(
  { listed, keys, unlisted }: Listing,
  childInfo: KnownChildren,
  earlier: LastSave['slots'],
): Map<AnyActorRef, Slot> {
  const slots = new Map<AnyActorRef, Slot>();
  const add = (child: AnyActorRef, listedAs: string | undefined): void => {
    const slot = earlier?.get(child);
    if (slot !== undefined && slot.listedAs === listedAs) slots.set(child, slot);
    else {
      const key = listedAs === undefined ? `${child.id}#${childInfo.numberOf(child)}` : String(child.id);
      slots.set(child, { key, listedAs, entry: undefined });
    }
  };
  for (const listedAs of keys) if (listed[listedAs] !== undefined) add(listed[listedAs], listedAs);
  for (const child of unlisted) add(child, undefined);
  return slots;
}

function saveChild(child: AnyActorRef, slot: Slot, childInfo: KnownChildren): SavedChild {
  const snapshot = saveActor(child, childInfo, slot);
  const { systemId, syncSnapshot } = childOptionsOf(child);
  const alias = childInfo.aliasOf(child);
  // Another child may take over the `systemId` of one that has ended.
  if (systemId !== undefined) markChanged(child);
  const holder = systemId === undefined ? undefined : child.system.get(systemId);
  const isRegistered =
    holder === child || (holder === undefined && childInfo.unsettledState(child) !== undefined);
  const entry: SavedChild = {
    snapshot,
    src: childInfo.logic.toLocation(child.src),
    systemId: isRegistered ? systemId : undefined,
    syncSnapshot,
  };
  if (alias !== undefined) entry.alias = alias;
  if (snapshot.status === 'active' && isStopped(child)) entry.isStopped = true;
  // A child that has ended needs its logic only for the methods of a machine's snapshot.
  const needsLogic = (isRunning(entry) || 'entered' in snapshot) && !childInfo.logic.isMissing(child.src);
  if (needsLogic && childInfo.logic.isUnnamed(entry.src)) childInfo.noteUnsaved('unnamedLogic', child);
  const { key, listedAs } = slot;
  if (listedAs !== undefined && listedAs !== key) entry.listedAs = listedAs;
  slot.entry = fixed(
    listedAs === undefined ? { alias: { name: child.id }, ...entry, unlistedId: child.id } : entry,
  );
  return slot.entry;
}

function saveHistory({ historyValue }: AnyMachineSnapshot): SavedHistory {
  const saved: Record<string, RememberedState[]> = {};
  for (const [history, states] of Object.entries(historyValue ?? {})) {
    const mark = canBeActiveTogether(states) ? undefined : ({ isInconsistent: true } as const);
    saved[history] = states.map(({ id }) => ({ id, ...mark }));
  }
  return saved;
}
