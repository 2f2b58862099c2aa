import type { AnyActorRef, EventObject } from 'xstate';
import type { TraceContext } from '../../support/tracing/span-context.ts';
import type { RemoteActor } from '../logic/remote-actor.ts';
import type { Origin } from '../logic/steps/time/body-ambient.ts';
import type { KeyHistory } from '../logic/steps/work/step-keys.ts';
import type { Encoded } from '../messages/format.ts';

/** A saved delayed event. `dueMs` is a wall-clock timestamp, so it stays valid across restarts. */
export interface SavedTimer {
  readonly source: readonly string[];
  /** The receiver. It is stored as a reference even if it is one of the actor's own children. Defaults to the source. */
  readonly target?: AnyActorRef | RemoteActor;
  readonly id: string;
  readonly event: EventObject;
  /** The due time, as a wall-clock timestamp. */
  readonly dueMs: number;
  /** Distinguishes this timer from earlier and later timers with the same id. */
  readonly number: number;
  /** Whether XState can no longer cancel this timer, because another timer was started with the same id. */
  readonly isForgotten: boolean;
}

/** The place of an attempt that waits for a permit or holds one. In a declared queue, that includes its key and priority. */
export interface SavedPlace {
  /** The id of the attempt, under its stored name. */
  readonly ticket: string;
  /** When the event that has led to the attempt was accepted, or when its timer was due. */
  readonly sinceMs: number;
  readonly queue?: string | undefined;
  readonly key?: string | undefined;
  readonly priority?: number | undefined;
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
  /** The latest due time of a timer that has fired. Absent until the actor uses a schedule. */
  readonly firedMs?: number;
  readonly places?: readonly SavedPlace[] | undefined;
  /** The trace in which each timer and child was started, by its number. Absent if none has a trace. */
  readonly traces?: Readonly<
    Record<'timers' | 'children', readonly (readonly [number, Encoded<TraceContext>])[]>
  >;
}

/** The order in which states were entered. XState does not persist it, although it orders eventless transitions by it. */
export interface SavedOrder {
  /** The indexes of the entered states. */
  readonly entered: readonly number[];
  /** The total number of states in the machine. */
  readonly of: number;
  /**
   * Set if the entered states contradict each other or the state value. XState causes this, for example, when a region
   * targets the empty history of its own parallel state: it exits states that it does not enter again, and guesses a
   * state value. Unlike indexes, the `paths` of the entered states survive a deploy that leaves their `shape` alone.
   */
  readonly inconsistent?: { readonly paths: readonly (readonly string[])[]; readonly shape: string };
}

/** The states that each history state remembers, by the id of the history state. */
export type SavedHistory = Readonly<Record<string, readonly RememberedState[]>>;

export interface RememberedState {
  readonly id: string;
  /** Set if XState has recorded states that cannot be active together, so that no deploy is blamed for them. */
  readonly isInconsistent?: true;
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
  /** Set only for machines with parallel states. */
  readonly order?: SavedOrder | undefined;
  /** The names of the guards that `provide` supplied, if any. Callers cannot evaluate them. */
  readonly providedGuards?: readonly string[];
  /** Set for a durable function, whose context is a `StepsContext`. */
  readonly isFunction?: true;
  /** Identifies the code that has last run the function. Older snapshots lack it. */
  readonly signature?: string | undefined;
  /** Set for some functions. See `StepKeys`. */
  readonly keyHistory?: KeyHistory;
  /** Set for a function that has read a clock or drawn a random value between its steps. */
  readonly origin?: Origin;
  /** When each active state was entered, in the order of `activeStatesOf`. Older snapshots lack it. */
  readonly entered?: readonly number[];
  /** What each active state declared, in the same order. See `Declaration`. */
  readonly declared?: readonly string[];
  readonly removed?: readonly RemovedWork[] | undefined;
  /** The properties of the context that have changed since an active state computed a delay. */
  readonly changedContext?: readonly string[] | undefined;
  /** The `version` of a child's machine, or of a function. */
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

/** An invocation or a fired delay that a deploy has removed. It is kept until its state is exited. */
export interface RemovedWork {
  /** The index of its state, in the order of `activeStatesOf`. */
  readonly state: number;
  readonly identity: string;
  /** Set for an invocation that was running, which has to start again with the same idempotency key. */
  readonly key?: Omit<ChildAlias, 'name'>;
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

/** Yields the running descendants of a saved machine, parents first. `key` is the child's key in `children`. */
export function* runningChildrenOf(
  { children = {} }: SavedMachine,
  parent: readonly string[] = [],
): Iterable<{ readonly key: string; readonly child: SavedChild; readonly path: string[] }> {
  for (const [key, child] of Object.entries(children)) {
    if (!isRunning(child)) continue;
    const path = [...parent, addressNameOf(key, child)];
    yield { key, child, path };
    yield* runningChildrenOf(child.snapshot, path);
  }
}

export function isEmpty(value: unknown): boolean {
  for (const _ in value as object) return false;
  return true;
}
