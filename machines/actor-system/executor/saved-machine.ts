import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, AnyStateNode, EventObject } from 'xstate';
import { withActors } from '../references.ts';
import type { RemoteActor } from '../remote-actor.ts';
import { childrenOf } from './children.ts';

/** A delayed event. `dueMs` is a moment of the wall clock, so that it holds after a restart. */
export interface SavedTimer {
  readonly source: readonly string[];
  /** On disk a reference, also to one of its own children. */
  readonly target: AnyActorRef | RemoteActor;
  readonly id: string;
  readonly event: EventObject;
  readonly dueMs: number;
  readonly number: number;
  readonly isForgotten: boolean;
}

/** All that it takes to go on with an instance later, as plain data. */
export interface SavedInstance {
  readonly snapshot: unknown;
  readonly timers: readonly SavedTimer[];
  /** The numbers of children that are at work, and the last one given. */
  readonly children?: readonly (readonly [path: readonly string[], number: number])[];
  readonly lastChild?: number;
  /** The number of the last timer. */
  readonly lastTimer?: number;
}

/** What XState saves of a machine, and of its children. */
export interface SavedMachine {
  readonly status: string;
  readonly value?: unknown;
  readonly context?: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
  readonly historyValue?: unknown;
  readonly children?: Record<string, SavedChild>;
  /**
   * The states in the order in which they were entered, by their places in the machine. XState forgets it, though transitions without
   * an event happen in that order. `of` is how many states the machine has. Only where there are parallel ones.
   */
  readonly order?: { readonly entered: readonly number[]; readonly of: number } | undefined;
}

export interface SavedChild {
  src?: unknown;
  snapshot: SavedMachine;
}

/** XState's own children, whose states are saved by us. */
interface Savable {
  getPersistedSnapshot(options?: object): unknown;
}

/** XState refuses to save logic without a name, unless it is told that somebody sees to that. */
const WITH_UNNAMED = { __unsafeAllowInlineActors: true };

/** What an instance knows of its children. */
export interface KnownChildren {
  nameOf(child: AnyActorRef): string;
  /** Whether its outcome is known, though it runs again: it must not run a third time. */
  isSettled(child: AnyActorRef): boolean;
  /** The state in which a child started, if it has finished and its parent has not processed the outcome. */
  unsettledState(child: AnyActorRef): SavedMachine | undefined;
}

/** What XState saves of an actor and its children, but with contexts as they are: they may refer to any actor, and contain themselves. */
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
  // The same in a fraction of the time, which counts for most machines.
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

function isEmpty(value: object): boolean {
  for (const _ in value) return false;
  return true;
}

/** The states of machines that have parallel ones, each by its place in the machine; undefined for other machines. */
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

/** Puts the states into the order in which they were entered, unless the machine has others by now. */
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
  // The regions of a parallel state stand in the same order.
  snapshot.value = value as never;
}

const WITH_REFERENCES = ['context', 'input', 'output', 'error'] as const;

/** Completes what XState has made of a saved actor: it knows neither the order of its states nor references but to its children. */
export function completeActor(
  actor: AnyActorRef,
  saved: SavedMachine,
  actorOf: (reference: AnyActorRef | RemoteActor) => unknown,
): void {
  const snapshot = actor.getSnapshot() as Record<string, unknown>;
  for (const part of WITH_REFERENCES)
    if (snapshot[part] !== undefined) snapshot[part] = withActors(snapshot[part], actorOf);
  if (saved.order !== undefined && isOfMachine(snapshot)) reorder(snapshot, saved.order, saved.value);
  for (const [id, child] of Object.entries(childrenOf(actor))) {
    const entry = saved.children?.[id];
    if (entry !== undefined) completeActor(child, entry.snapshot, actorOf);
  }
}
