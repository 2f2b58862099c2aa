import type { AnyActorRef, EventObject } from 'xstate';
import type { SynodError } from '../../../../actors/support/errors.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { Capacity, Retry } from '../../messages/executor-messages.ts';

/** How many bytes an actor can still grow by. Functions subtract what they add, and each save corrects the figure. */
export interface Space {
  spareBytes: number;
}

/** What the user should know about a function that continues although its code has changed. */
export interface Change {
  /**
   * - `added`: a new step runs.
   * - `undecided`: it runs before stored steps, and only its result shows whether the function reaches them.
   * - `deferred`: a new step has to wait until the function has reached its stored steps.
   */
  readonly kind: 'added' | 'undecided' | 'deferred';
  readonly text: string;
}

/** What a host can ask a running function. */
export interface HostedDriver {
  readonly capacity: Capacity;
  /** Set if the function keeps the code of an entry of `previous`. */
  readonly previous: { readonly version: string | undefined } | undefined;
}

/** The services that a durable function needs, which differ between an actor system and plain XState. */
export interface StepsHost {
  readonly key: ActorKey | undefined;
  /** The `services` of the system. */
  readonly services: unknown;
  /** Set if an operator's retry has loaded the actor. */
  readonly retry: Omit<Retry, 'input'> | undefined;
  /** False if the keys of steps contain the numbers of their children, as in an actor that an earlier release has started. */
  readonly hasNamedKeys: boolean;
  /** The floor of the current input. See `ChildNumbers.floor`. */
  readonly floor: number;
  /** Set if the current input may have been processed before: the floor that it had then. */
  readonly repeatedFloor: number | undefined;
  /** See `ActorRecord.keyGeneration`. */
  readonly generation: number;
  /** Set if the current macrostep repeats one that was rolled back: the generation that it had then. */
  readonly rolledBackGeneration: number | undefined;
  /**
   * Counts a completed `receive`. If the current macrostep repeats a rolled-back one that had completed any, returns how many
   * more that one had completed, which may be negative.
   */
  countReceive(): number | undefined;
  /** Notes that a skip has dropped the result of a child. See `ChildNumbers.noteSkipped`. */
  noteSkipped(child: AnyActorRef): void;
  readonly space: Space;
  /** With this many unreceived events, a function rejects the senders that are waiting. */
  readonly eventsMax: number;
  /** Whether the current event has already been acknowledged to its sender, or a retry repeats it. */
  readonly isAcknowledged: boolean;
  /** Whether a caller is waiting to learn if the current event is accepted. */
  readonly isAwaited: boolean;
  /** Whether a cancellation waits in the mailbox, behind the current event. */
  readonly isCancelQueued: boolean;
  /** Identifies the macrosteps since the last save, if the snapshots of some were never published. */
  readonly unsavedMacrosteps: object | undefined;
  /** Set by a function that has been cancelled. */
  hasCancelled: boolean;
  timeMs(actor: AnyActorRef): number;
  /**
   * Returns a value in the form that it would have after a restart.
   * @param subject Names a value that is new, and must be fit for storing.
   * @param isResult Whether an instance in that value may become plain data.
   */
  copy(value: unknown, subject?: string, isResult?: boolean): unknown;
  /** Returns as much of a thrown value as can be stored. Never throws. */
  copyThrown(thrown: unknown, bytesMax?: number): unknown;
  /** Fails the actor at the end of the macrostep, unseen by `catch` and `onError`, because a child's result does not fit. */
  failForResult(child: AnyActorRef | undefined, error: Error): void;
  /** Returns the stored size of a copy. */
  sizeOf(value: unknown): number;
  /** Makes the actor's next attempts wait until the current macrostep is stored, because its repetition would see other values. */
  storeBeforeAttempts(): void;
  /** Calls `run` once all promise jobs have run. In an actor system, that is still part of the current macrostep. */
  afterJobs(run: () => void): void;
  /** Returns the name of the function in limits and reports. */
  nameOf(actor: AnyActorRef): string;
  /** Reports an event that a function drops, and frees its idempotency key. */
  deadLetter(actor: AnyActorRef, event: EventObject, reason: DeadLetterReason): void;
  /** Fails the whole actor, and rolls its macrostep back. No `catch` or `onError` sees the error. */
  failMacrostep(error: Error): void;
  /** Returns the address of the idempotency key with which a caller has sent the current event to the actor itself. */
  keyAddressOf(event: EventObject): string | undefined;
  /** Prevents the idempotency key at an address from expiring while the function has unreceived events. */
  keepKey(address: string): void;
  /** Lets the idempotency key at an address deliver an event again. */
  freeKey(address: string | undefined): void;
  /**
   * Announces that the rest of the step tries new code on stored results. If that hangs, the actor is stranded.
   * Returns false, and strands it now, if such code has already hung too often.
   */
  beginAdapting(): boolean;
  /** Reports why the function cannot continue from its stored steps. Returns false if the host cannot strand an actor. */
  refuse(error: unknown): boolean;
  noteChange(actor: AnyActorRef, change: Change): void;
  /** Once no cancellation is queued, the host sends `RELEASE` to each function that still holds steps. */
  noteHeld(actor: AnyActorRef, isHeld: boolean): void;
  warnOnce(topic: string, warning: () => SynodError): void;
  noteDriver(actor: AnyActorRef, driver: HostedDriver): void;
}
