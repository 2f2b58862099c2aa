import type { AnyActorRef, EventObject } from 'xstate';
import type { PromiseCreator } from '../../logic/retry/attempt-host.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { Report } from '../../messages/executor-messages.ts';

/** A delay that has just ended. */
export type DueTimer =
  /** A stored timer, which delivers an event: an `after`, a delayed action, a back-off or the wait of a function. */
  | {
      readonly kind: 'event';
      readonly owner: AnyActorRef;
      readonly event: EventObject;
      readonly number: number;
      readonly dueMs: number;
    }
  /** The `timeoutMs` of an attempt. */
  | { readonly kind: 'timeout'; readonly owner: AnyActorRef; readonly delayMs: number };

/**
 * Lets a race test observe an executor, and decide when promises run and timers fire. The shard's counterpart is
 * `Transit`. An executor in production has none.
 */
export interface Interception {
  /** Called when XState has created the root of an actor, before its initial transition or its restoration. */
  noteRoot(key: ActorKey, root: AnyActorRef): void;
  /** Called with each report about an actor that was loaded. */
  noteReport(key: ActorKey, report: Report): void;
  /** Called when an actor sends an event during a macrostep. */
  noteSent(from: ActorKey, to: ActorKey): void;
  /** Called before the executor stops its actors. */
  noteStopping(): void;
  /** Called when a stored timer starts, but not when it resumes after an eviction or a restart. */
  noteTimer(key: ActorKey, number: number): void;
  /** Returns whether the test has taken over a timer. `fire` has no effect once the timer is cancelled. */
  holdsTimer(key: ActorKey, timer: DueTimer, fire: () => void): boolean;
  /** Takes the place of `create(args)` for a promise, an attempt or a step. */
  runPromise(key: ActorKey, create: PromiseCreator, args: Parameters<PromiseCreator>[0]): unknown;
}
