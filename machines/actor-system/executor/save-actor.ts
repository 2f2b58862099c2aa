import type {
  AnyActor,
  AnyActorRef,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  EventObject,
} from 'xstate';
import { isObject } from '../../../actors/support/realms.ts';
import { isMachine } from '../api/gated-machine.ts';
import { objectsIn } from '../api/references.ts';
import type { RemoteActor } from '../api/remote-actor.ts';
import type { TraceContext } from '../messages/trace-context.ts';
import { childrenOf, hasEnded, isStopped, listedIn, someRunning } from './children.ts';
import { isMachineSnapshot, isTask } from './logic-kinds.ts';
import { providedGuards } from './module/provided-guards.ts';

/** A saved delayed event. `dueMs` is a wall-clock timestamp, so it stays valid across restarts. */
export interface SavedTimer {
  readonly source: readonly string[];
  /** The receiver. It is stored as a reference even if it is one of the actor's own children. Defaults to the source. */
  readonly target?: AnyActorRef | RemoteActor;
  readonly id: string;
  readonly event: EventObject;
  readonly dueMs: number;
  readonly number: number;
  readonly isForgotten: boolean;
}

/** The state needed to resume an instance, as plain data. */
export interface SavedInstance {
  readonly snapshot: unknown;
  readonly timers: readonly SavedTimer[];
  /** The numbers of the current children. `lastChild` is the highest number assigned so far. */
  readonly children?: readonly (readonly [path: readonly string[], number: number])[];
  readonly lastChild?: number;
  /** The number of the most recently started timer. */
  readonly lastTimer?: number;
  /** The trace in which each timer and child was started, by its number. Absent if none has a trace. */
  readonly traces?: Readonly<Record<'timers' | 'children', readonly (readonly [number, TraceContext])[]>>;
}

/** The persisted snapshot of a machine and its children. */
export interface SavedMachine {
  readonly status: string;
  readonly value?: unknown;
  readonly context?: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
  readonly historyValue?: unknown;
  readonly children?: Record<string, SavedChild>;
  /**
   * The indexes of the active states in the order in which they were entered. XState does not persist this
   * order, although it determines the order of eventless transitions. `of` is the total number of states in
   * the machine. Set only for machines with parallel states.
   */
  readonly order?: { readonly entered: readonly number[]; readonly of: number } | undefined;
  /** The names of the guards that `provide` supplied, if any. Callers cannot evaluate them. */
  readonly providedGuards?: readonly string[];
  /** When each active state was entered, in the order of `activeStatesOf`. Earlier releases did not store it. */
  readonly entered?: readonly number[];
  /** What each active state declared, in the same order. See `Declaration`. */
  readonly declared?: readonly string[];
  /** The properties of the context that have changed since an active state computed a delay. */
  readonly changedContext?: readonly string[] | undefined;
  /** The `version` of a child's machine. */
  readonly version?: string | undefined;
  /** The export name of a child's machine. Code without that export finds the history of `version` by it. */
  readonly exportedAs?: string | undefined;
  /** The properties that logic which wraps the machine has added to its snapshot. */
  readonly wrapper?: object;
  /** What custom logic has persisted, if that has no `status` or could be mistaken for the fields above. */
  readonly opaque?: unknown;
  /** Set when a failed actor is resumed with the stored result of this child, which must not run again. */
  readonly hasResult?: true;
}

/** Identifies the code that a child machine's snapshot is meant for. */
export type VersionLabel = Pick<SavedMachine, 'version' | 'exportedAs'>;

export interface SavedChild {
  src?: unknown;
  snapshot: SavedMachine;
  systemId?: string | undefined;
  syncSnapshot?: boolean | undefined;
  alias?: ChildAlias;
  /** The child's key in the snapshot of its parent, if that is not its id. */
  listedAs?: string;
  /** The id of a child that the snapshot of its parent does not list. Another child may have the same id. */
  unlistedId?: string;
  /** Set if the child was stopped although its snapshot is active. */
  isStopped?: true;
}

/** Distinguishes a child from a sibling with the same id, or preserves its identity after a deploy has changed its id. */
export interface ChildAlias {
  /** Replaces the id in the child's address. */
  readonly name: string;
  /** Replace the child's name and number in idempotency keys. */
  readonly keyName?: string;
  readonly keyNumber?: number;
}

export function addressNameOf(id: string, { alias }: SavedChild): string {
  return alias?.name ?? id;
}

export function isRunning({ snapshot, isStopped }: SavedChild): boolean {
  return snapshot.status === 'active' && isStopped === undefined;
}

/** The options with which XState has created a child. The public type omits `syncSnapshot`. */
interface Configured {
  readonly options: Pick<SavedChild, 'systemId' | 'syncSnapshot'>;
}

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
  const isWrapped = !isMachine((actor as AnyActor).logic);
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
  const { logic } = actor as AnyActor;
  const snapshot = actor.getSnapshot();
  const opaque: unknown =
    logic.getPersistedSnapshot?.(snapshot, { __unsafeAllowInlineActors: true }) ?? snapshot;
  const { status, output, error } = snapshot;
  const isPlain =
    isObject(opaque) && Object(opaque).status === status && !('children' in opaque || 'opaque' in opaque);
  return isPlain ? (opaque as SavedMachine) : { status, output, error, opaque };
}

function saveOther(actor: AnyActorRef, childInfo: KnownChildren): SavedMachine {
  const saved = childInfo.unsettledState(actor) ?? persist(actor);
  // A task creates its children again when it restarts.
  if (isTask(actor) || hasEnded(actor)) return saved;
  const isReducer = typeof (actor as AnyActor).logic.config === 'function';
  // XState marks the references that it persists in this way, and restores only some of them.
  const hasReferences = !isReducer && [...objectsIn(saved)].some((part) => 'xstate$$type' in part);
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
    const persisted = (actor as AnyActor).logic.getPersistedSnapshot(hollow);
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
  const { systemId, syncSnapshot } = (child as Partial<Configured>).options ?? {};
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

export function isEmpty(value: unknown): boolean {
  for (const _ in value as object) return false;
  return true;
}

/**
 * Caches the states of each machine by index. The value is undefined for machines without parallel states.
 */
const parallelMachines = new WeakMap<AnyStateMachine, readonly AnyStateNode[] | undefined>();

export function statesOfParallel(machine: AnyStateMachine): readonly AnyStateNode[] | undefined {
  if (!parallelMachines.has(machine)) {
    const states: AnyStateNode[] = [];
    for (const state of [machine.root, ...statesBelow(machine.root)]) states[state.order] = state;
    parallelMachines.set(machine, states.some(({ type }) => type === 'parallel') ? states : undefined);
  }
  return parallelMachines.get(machine);
}

function* statesBelow({ states }: AnyStateNode): Iterable<AnyStateNode> {
  for (const state of Object.values<AnyStateNode>(states)) {
    yield state;
    yield* statesBelow(state);
  }
}

function orderOf({ machine, _nodes: nodes }: AnyMachineSnapshot): SavedMachine['order'] {
  const states = statesOfParallel(machine);
  return states && { entered: nodes.map(({ order }) => order), of: states.length };
}
