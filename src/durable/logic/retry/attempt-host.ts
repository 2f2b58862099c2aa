import type { AnyActorRef, AnyActorScope, EventObject } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { Limits } from '../../messages/limiter-messages.ts';
import type { Scope } from '../scope.ts';

/** The type of the event that carries the result of an attempt to its actor. It is stored in mailboxes. */
export const ATTEMPT_ENDED = 'synod.retry.ended';

/** The type of the event that says that a remote attempt, which it names by an `id`, is going to have no result. */
export const ATTEMPT_LOST = 'synod.retry.lost';

/** The function that was passed to `fromPromise`. */
export type PromiseCreator = (
  args: Pick<AnyActorScope, 'self' | 'system' | 'emit'> & {
    readonly input: unknown;
    readonly signal: AbortSignal;
    /** Returns to the trace of the attempt, for code that runs in another async context. */
    readonly inTrace?: AttemptTrace['run'] | undefined;
  },
) => unknown;

/** Traces one attempt. */
export interface AttemptTrace {
  /** Runs the attempt's code in the context of its invocation, whichever macrostep or permit has started it. */
  run<Result>(code: () => Result): Result;
  fail(error: unknown): void;
  /** Later calls have no effect. */
  end(): void;
}

/** An attempt that needs a permit. */
export interface LimitedAttempt extends Limits {
  readonly attempt: number;
  readonly priority: number | undefined;
  readonly total: Limits | undefined;
  /** See {@link DurableAttemptHost.mayHaveRun}. */
  readonly mayHaveRun: boolean;
  /** Undefined if the limits apply to the logic as a whole. */
  readonly key: string | undefined;
  readonly limitName: string | undefined;
  readonly queue: string | undefined;
  /** The name of the step, or the id of the invocation. */
  readonly step: string;
  /** See `Claim.isJob`. */
  readonly isJob?: boolean | undefined;
  readonly start: () => void;
}

/** An attempt that is about to begin. */
export interface DueAttempt {
  /** The name of the step, or the id of the invocation. */
  readonly step: string;
  readonly attempt: number;
  /** Undefined if a cancellation has ended the attempt, which is then only counted. */
  readonly interruptionsMax: number | undefined;
  /** What the snapshot of a step says. It also covers short attempts, and those that were stored without a start record. */
  readonly saved?: { readonly interruptions: number; readonly hasStarted: boolean };
  /** Set if the attempt was remote, and is lost. See `StartRecord.state`. */
  readonly lost?: 'unstarted' | 'started' | 'stopped' | undefined;
  /** See `AttemptOutput.failure`. */
  readonly failure?: Uint8Array | undefined;
}

/** The third argument of `onAttemptFailed`. */
export interface FailedAttempt {
  /** The name of the step, or the id of the `withRetry` invocation. */
  readonly step: string;
  /** The number of the attempt, starting at 1. */
  readonly attempt: number;
  /** Whether another attempt follows. */
  readonly willRetry: boolean;
}

/** The services that `withRetry` needs, which differ between an actor system and plain XState. */
export interface AttemptHost {
  /** Starts a timer that does not survive a restart. In a race test, `run` may follow a cancellation at the same instant. */
  after(actor: AnyActorRef, ms: number, run: () => void): Cancel;
  /** Sends the actor an event from its own asynchronous code. An actor system stores the event first. */
  post(actor: AnyActorRef, event: EventObject): void;
  /**
   * Calls `start` once the limits of the actor's logic and key allow it, but never before it has returned. The
   * returned function releases the permit, or withdraws the request.
   */
  acquire(actor: AnyActorRef, request: LimitedAttempt): Cancel;
  /** Returns whether an attempt has a stored place in a declared queue, and so keeps its key and its priority. */
  hasPlace(actor: AnyActorRef, attempt: number, queue: string): boolean;
  /** If a queue is missing or invalid, strands the actor once its running promises have finished. */
  checkQueue(actor: AnyActorRef, queue: string): void;
  /** Notes an attempt that has a `limitName`, but no limits. */
  noteUnlimited(request: LimitedAttempt): void;
  /** Holds an attempt without limits back, as while its actor is about to move. Returns undefined if it may start now. */
  hold(actor: AnyActorRef, attempt: number, start: () => void): Cancel | undefined;
  /**
   * Counts the interruption of an attempt that has started before, and returns the number of all so far. Beyond the bound,
   * the host lets the attempt wait, and fails the actor.
   */
  countInterruptions(actor: AnyActorRef, attempt: DueAttempt): number;
  /** Whether a function has seen a time or a random value that a crash could still change. Attempts then need {@link storeStart}. */
  readonly hasUnstoredValues: boolean;
  /** Notes that the code of an attempt runs now. */
  noteStart(actor: AnyActorRef, attempt: number): void;
  /** Calls `start` once the attempt is stored as started. The returned function takes that back, unless it is too late. */
  storeStart(actor: AnyActorRef, attempt: number, start: () => void): Cancel | undefined;
  /** Restarts the back-off of a restored actor by calling `schedule`, or ends it by sending `due`. */
  resumeBackOff(actor: AnyActorRef, schedule: () => void, due: EventObject): void;
  traceAttempt(actor: AnyActorRef, attempt: number): AttemptTrace | undefined;
  /** Calls the code of an attempt. In a race test, that may happen later. */
  call(create: PromiseCreator, args: Parameters<PromiseCreator>[0], attempt: Scope): unknown;
  noteFailure(error: unknown, attempt: FailedAttempt): void;
  /** Returns an error, or a copy without the secrets of `config`. */
  redact(error: unknown): unknown;
}

/** What an actor system also knows about an attempt, from its journal. */
export interface DurableAttemptHost extends AttemptHost {
  /** Returns the id of an attempt that is lent, or that still runs where its actor was before. */
  remoteIdOf(actor: AnyActorRef, attempt: number): string | undefined;
  /** Returns whether the result of the actor's current attempt is stored, but has not been delivered. */
  hasResult(actor: AnyActorRef): boolean;
  /** Returns whether an attempt that begins now may have run before a crash. */
  mayHaveRun(actor: AnyActorRef, attempt: number, isRestored: boolean): boolean;
}

/** The type of the action that inspectors see when an attempt starts. */
export const ATTEMPT_STARTED = 'synod.retry.attempt';
