import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, AnyStateNode, EventObject } from 'xstate';
import { providedGuards } from '../provide/provided-guards.ts';
import { withActors } from '../references.ts';
import type { RemoteActor } from '../remote-actor.ts';
import type { TraceContext } from '../trace-context.ts';
import { childrenOf } from './children.ts';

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
}

/** Identifies the code that a child machine's snapshot is meant for. */
export type VersionLabel = Pick<SavedMachine, 'version' | 'exportedAs'>;

export interface SavedChild {
  src?: unknown;
  snapshot: SavedMachine;
  systemId?: string | undefined;
  syncSnapshot?: boolean | undefined;
  alias?: ChildAlias;
}

/** Preserves the identity of a child whose id has changed with its parent's machine. */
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

/** The persistence method of an XState actor. */
interface Savable {
  getPersistedSnapshot(options?: object): unknown;
}

/** The options with which XState has created a child. The public type omits `syncSnapshot`. */
interface Configured {
  readonly options: Pick<SavedChild, 'systemId' | 'syncSnapshot'>;
}

/** The information about an instance's children that is needed to save them. */
export interface KnownChildren {
  /** Returns the child's id, or a stable substitute if XState generated the id. */
  idOf(child: AnyActorRef): string;
  aliasOf(child: AnyActorRef): ChildAlias | undefined;
  entriesOf(
    actor: AnyActorRef,
    snapshot: AnyMachineSnapshot,
  ): Pick<SavedMachine, 'entered' | 'declared' | 'changedContext' | keyof VersionLabel>;
  /**
   * Returns whether the child's outcome was delivered. If so, the child is saved as done even while it
   * reruns, so that it does not run a third time.
   */
  isSettled(child: AnyActorRef): boolean;
  /**
   * Returns the child's initial snapshot if the child has finished but its parent has not processed the
   * outcome.
   */
  unsettledState(child: AnyActorRef): SavedMachine | undefined;
}

/**
 * Persists an actor and its children like XState does, but leaves contexts untouched, because they may be
 * circular or refer to any actor.
 */
export function saveActor(
  actor: AnyActorRef & Partial<Savable>,
  childInfo: KnownChildren,
  snapshot: AnyMachineSnapshot = actor.getSnapshot(),
): SavedMachine {
  if (!isMachineSnapshot(snapshot))
    return childInfo.unsettledState(actor) ?? (actor.getPersistedSnapshot?.() as SavedMachine);
  const { status, value, context, output, error, machine } = snapshot;
  const children: Record<string, SavedChild> = {};
  for (const child of Object.values<AnyActorRef | undefined>(snapshot.children))
    if (child !== undefined) children[childInfo.idOf(child)] = saveChild(child, childInfo);
  const order = orderOf(snapshot);
  const guards = providedGuards.get(machine);
  return Object.assign(
    { status, value, context, output, error, children, historyValue: saveHistory(snapshot) },
    childInfo.entriesOf(actor, snapshot),
    order && { order },
    guards && { providedGuards: guards },
  );
}

/** Unnamed logic stays in `src` until `LogicLocator` replaces it. */
function saveChild(child: AnyActorRef, childInfo: KnownChildren): SavedChild {
  const saved = saveActor(child, childInfo);
  const { systemId, syncSnapshot } = (child as Partial<Configured>).options ?? {};
  const alias = childInfo.aliasOf(child);
  const entry: SavedChild = {
    snapshot: saved.status === 'active' && childInfo.isSettled(child) ? { ...saved, status: 'done' } : saved,
    src: child.src,
    systemId,
    syncSnapshot,
  };
  if (alias !== undefined) entry.alias = alias;
  return entry;
}

/** The persisted form of history states depends on the version of XState. */
function saveHistory(snapshot: AnyMachineSnapshot): unknown {
  if (isEmpty(snapshot.historyValue)) return {};
  const parts = { ...snapshot, context: undefined, children: {} };
  return (snapshot.machine.getPersistedSnapshot(parts as never) as SavedMachine).historyValue;
}

function isMachineSnapshot(snapshot: object): snapshot is AnyMachineSnapshot {
  return 'machine' in snapshot && 'value' in snapshot;
}

export function isEmpty(value: unknown): boolean {
  for (const _ in value as object) return false;
  return true;
}

/**
 * Caches the states of each machine by index. The value is undefined for machines without parallel states.
 */
const parallelMachines = new WeakMap<AnyStateMachine, readonly AnyStateNode[] | undefined>();

function statesOfParallel(machine: AnyStateMachine): readonly AnyStateNode[] | undefined {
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

/** Restores the order in which the states were entered, unless the machine's states have changed. */
function reorder(
  snapshot: AnyMachineSnapshot,
  order: NonNullable<SavedMachine['order']>,
  value: unknown,
): void {
  const states = statesOfParallel(snapshot.machine);
  if (states?.length !== order.of) return;
  const entered = order.entered.flatMap((index) => states[index] ?? []);
  if (entered.length !== snapshot._nodes.length) return;
  if (!entered.every((state) => snapshot._nodes.includes(state))) return;
  snapshot._nodes = entered;
  // The saved state value lists the parallel regions in the same order.
  snapshot.value = value as never;
}

/**
 * Returns the snapshot to pass to XState. If there are no children, the context is omitted and
 * {@link completeActor} adds it later, because XState searches a context for children recursively, including
 * every byte of a buffer.
 */
export function restorable(saved: SavedMachine): SavedMachine {
  return isEmpty(saved.children) ? { ...saved, context: undefined } : saved;
}

/** Calls `visit` with a restored actor and each of its descendants, parents first. */
export function forEachRestored(
  actor: AnyActorRef,
  entry: SavedChild,
  visit: (actor: AnyActorRef, entry: SavedChild) => void,
): void {
  visit(actor, entry);
  for (const [id, child] of Object.entries(childrenOf(actor))) {
    const childEntry = entry.snapshot.children?.[id];
    if (childEntry !== undefined) forEachRestored(child, childEntry, visit);
  }
}

const WITH_REFERENCES = ['context', 'input', 'output', 'error'] as const;

/**
 * Restores the parts that XState does not: the order of the active states, and references to actors other
 * than children.
 */
export function completeActor(
  actor: AnyActorRef,
  saved: SavedMachine,
  actorOf: (reference: AnyActorRef | RemoteActor) => unknown,
): void {
  const snapshot = actor.getSnapshot() as Record<string, unknown>;
  if (isMachineSnapshot(snapshot)) snapshot.context = saved.context;
  for (const part of WITH_REFERENCES)
    if (snapshot[part] !== undefined) snapshot[part] = withActors(snapshot[part], actorOf);
  if (saved.order !== undefined && isMachineSnapshot(snapshot)) reorder(snapshot, saved.order, saved.value);
  for (const [id, child] of Object.entries(childrenOf(actor))) {
    const entry = saved.children?.[id];
    if (entry !== undefined) completeActor(child, entry.snapshot, actorOf);
  }
}
