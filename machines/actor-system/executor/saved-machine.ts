import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, AnyStateNode, EventObject } from 'xstate';
import { withActors } from '../references.ts';
import type { RemoteActor } from '../remote-actor.ts';
import { childrenOf } from './children.ts';

/** A delayed event. `dueMs` is a time of the wall clock, so that it stays valid after a restart. */
export interface SavedTimer {
  readonly source: readonly string[];
  /** Stored as a reference, even if it is one of the actor's own children. */
  readonly target: AnyActorRef | RemoteActor;
  readonly id: string;
  readonly event: EventObject;
  readonly dueMs: number;
  readonly number: number;
  readonly isForgotten: boolean;
}

/** Everything that is needed to resume an instance, as plain data. */
export interface SavedInstance {
  readonly snapshot: unknown;
  readonly timers: readonly SavedTimer[];
  /** The numbers of the current children, and the highest one that was assigned. */
  readonly children?: readonly (readonly [path: readonly string[], number: number])[];
  readonly lastChild?: number;
  /** The number of the last timer. */
  readonly lastTimer?: number;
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
   * The indexes of the active states, in the order in which they were entered. XState does not persist it, though it determines the
   * order of eventless transitions. `of` is the number of states of the machine. Only for machines with parallel states.
   */
  readonly order?: { readonly entered: readonly number[]; readonly of: number } | undefined;
}

export interface SavedChild {
  src?: unknown;
  snapshot: SavedMachine;
}

/** The part of an XState actor that persists it. */
interface Savable {
  getPersistedSnapshot(options?: object): unknown;
}

/** Without this option XState throws for logic without a name, which `LogicPlaces` handles here. */
const WITH_UNNAMED = { __unsafeAllowInlineActors: true };

/** What an instance knows about its children. */
export interface KnownChildren {
  nameOf(child: AnyActorRef): string;
  /** Whether the outcome of a child was delivered, though it runs again: it must not run a third time. */
  isSettled(child: AnyActorRef): boolean;
  /** The state in which a child started, if it has finished and its parent has not processed the outcome. */
  unsettledState(child: AnyActorRef): SavedMachine | undefined;
}

/** Persists an actor and its children as XState does, but leaves contexts unchanged: they may be circular, and refer to any actor. */
export function saveActor(
  actor: AnyActorRef & Partial<Savable>,
  known: KnownChildren,
  snapshot: AnyMachineSnapshot = actor.getSnapshot(),
): SavedMachine {
  if (!isOfMachine(snapshot))
    return known.unsettledState(actor) ?? (actor.getPersistedSnapshot?.() as SavedMachine);
  const { status, value, context, output, error, historyValue, machine } = snapshot;
  const children = Object.entries<AnyActorRef>(snapshot.children).filter(([, child]) => child !== undefined);
  const order = orderOf(snapshot);
  // Most machines have neither children nor history, and this is several times faster for them.
  if (children.length === 0 && isEmpty(historyValue))
    return { status, value, context, output, error, children: {}, historyValue: {}, ...(order && { order }) };
  const savable = children.map(([, child]) => {
    const getPersistedSnapshot = () => {
      const saved = saveActor(child, known);
      return saved.status === 'active' && known.isSettled(child) ? { ...saved, status: 'done' } : saved;
    };
    return [
      known.nameOf(child),
      Object.create(child, { getPersistedSnapshot: { value: getPersistedSnapshot } }),
    ];
  });
  const parts = { ...snapshot, context: undefined, children: Object.fromEntries(savable) };
  const saved = machine.getPersistedSnapshot(parts as never, WITH_UNNAMED) as SavedMachine;
  return { ...saved, context, ...(order && { order }) };
}

function isOfMachine(snapshot: object): snapshot is AnyMachineSnapshot {
  return 'machine' in snapshot && 'value' in snapshot;
}

export function isEmpty(value: unknown): boolean {
  for (const _ in value as object) return false;
  return true;
}

/** The states of each machine that has parallel ones, by index; undefined for other machines. */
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
  const entered = order.entered.flatMap((place) => states[place] ?? []);
  if (!entered.every((state) => snapshot._nodes.includes(state))) return;
  snapshot._nodes = entered;
  // The saved value has the regions of parallel states in that order too.
  snapshot.value = value as never;
}

/**
 * The snapshot to pass to XState; {@link completeActor} adds the context. XState searches a context for children, recursively and
 * through every byte of a buffer.
 */
export function restorable(saved: SavedMachine): SavedMachine {
  return isEmpty(saved.children) ? { ...saved, context: undefined } : saved;
}

const WITH_REFERENCES = ['context', 'input', 'output', 'error'] as const;

/** Restores what XState does not: the order of the active states, and references to actors other than its children. */
export function completeActor(
  actor: AnyActorRef,
  saved: SavedMachine,
  actorOf: (reference: AnyActorRef | RemoteActor) => unknown,
): void {
  const snapshot = actor.getSnapshot() as Record<string, unknown>;
  if (isOfMachine(snapshot)) snapshot.context = saved.context;
  for (const part of WITH_REFERENCES)
    if (snapshot[part] !== undefined) snapshot[part] = withActors(snapshot[part], actorOf);
  if (saved.order !== undefined && isOfMachine(snapshot)) reorder(snapshot, saved.order, saved.value);
  for (const [id, child] of Object.entries(childrenOf(actor))) {
    const entry = saved.children?.[id];
    if (entry !== undefined) completeActor(child, entry.snapshot, actorOf);
  }
}
