import type { EventObject, StateValue } from 'xstate';
import type { PointInTime } from '../../../actors/support/temporal.ts';
import type { MachineName, WaitOptions } from '../client/types.ts';
import type { AttemptError } from '../logic/retry/attempt.ts';
import type { StepName, StoredStep } from '../logic/steps/types.ts';
import type { DeadLetterReason } from '../messages/dead-letters.ts';
import type { ActorStatus } from '../messages/summary.ts';
import type { AttributeValue } from '../messages/terms.ts';

// All times in this file are milliseconds since the Unix epoch, as from `Date.now()`.

/** The value that each attribute must have, for a function that returns `Values`. */
export type AttributeFilter<Values = Record<string, AttributeValue>> = {
  readonly [Name in Values extends unknown ? keyof Values : never]?: ValueOf<Values, Name>;
};

type ValueOf<Values, Name> = Values extends unknown
  ? Name extends keyof Values
    ? Extract<ElementOf<Values[Name]>, AttributeValue>
    : never
  : never;

type ElementOf<Value> = unknown extends Value
  ? AttributeValue
  : Value extends readonly (infer Element)[]
    ? unknown extends Element
      ? AttributeValue
      : Element
    : Value;

/** The filters for the machines of a module. Each machine has the attributes that its function returns. */
export type FilterOf<Module> =
  | ActorFilter<MachineName<Module>>
  | (Module extends { readonly attributes: infer Functions }
      ? {
          [Name in MachineName<Module> & keyof Functions]: Functions[Name] extends (
            snapshot: never,
          ) => infer Values
            ? ActorFilter<
                Name,
                unknown extends Values ? AttributeFilter : AttributeFilter<NonNullable<Values>>
              > & { readonly machine: Name }
            : never;
        }[MachineName<Module> & keyof Functions]
      : never);

/** Selects the actors that satisfy all of the given conditions. */
export interface ActorFilter<
  Name extends string = string,
  Attributes = string extends Name ? AttributeFilter : never,
> {
  /** Selects the actors of the machine that has this export name. */
  readonly machine?: Name;
  /**
   * A state or a parent state, as for `snapshot.matches`. If the filter covers a durable function, `matches`
   * may name any state, because Synod learns a function's states only while the function runs.
   */
  readonly matches?: StateValue;
  /** Selects the actors that are running (`active`), have finished (`done`) or have failed permanently (`error`). */
  readonly status?: ActorStatus;
  /** Selects the actors that are paused, or those that are not. A paused actor has the status `active`. */
  readonly isPaused?: boolean;
  /**
   * Selects the actors that have had their state and status since before this time. A number is in milliseconds
   * since the Unix epoch.
   */
  readonly enteredBefore?: PointInTime | number;
  /** Selects the actors whose id starts with this string. */
  readonly idPrefix?: string;
  /**
   * Selects the actors whose attributes equal these values, or are arrays that contain them. Needs `machine`.
   *
   * A filter can test up to 16 attributes.
   */
  readonly attributes?: Attributes;
  /** Selects the actors that the deployed code cannot load. */
  readonly isStranded?: true;
  /** The maximum number of actors. By default, there is no limit. */
  readonly limit?: number;
}

/** An actor, as `list` yields it. */
export interface ActorSummary<Name extends string = string> {
  readonly machine: Name;
  readonly id: string;
  /** The state value. For a failed actor, the last good one. Undefined if the machine has not initialized. */
  readonly value: StateValue | undefined;
  /** `done` if the machine has reached a final state, and `error` if the actor has failed permanently. */
  readonly status: ActorStatus;
  /** Whether `pause` has suspended the actor. Its status then remains `active`. */
  readonly isPaused: boolean;
  /** When `value` or `status` last changed, in milliseconds since the Unix epoch. */
  readonly enteredAt: number;
}

/** The result of `count`. */
export interface ActorCounts {
  readonly total: number;
  /** The counts by the path of each active leaf state, such as `paying.card`. Parallel states each count an actor. */
  readonly byState: Readonly<Record<string, number>>;
  readonly byStatus: Readonly<Record<ActorStatus, number>>;
}

/** An event that has at least its `type`. */
export type RecordedEvent = EventObject & { readonly [property: string]: unknown };

/** An event that an actor has processed. */
export interface HistoryEntry {
  /** When the actor processed the event, in milliseconds since the Unix epoch. */
  readonly at: number;
  /**
   * Has only its `type`, unless the system keeps payloads and the event has at most 64 KiB. The event `synod.load` records
   * that loading has changed the actor, as a migration does.
   */
  readonly event: RecordedEvent;
  /** The ids that lead to the child that received the event. Absent if the actor itself received it. */
  readonly child?: readonly string[];
  /** The state value after the event, or the last good one if the event failed. */
  readonly value: StateValue | undefined;
  /** The thrown value. Present only if the event failed. */
  readonly error?: unknown;
  /** Describes the error of an invocation that the machine has handled, as with `onError`. */
  readonly handledError?: AttemptError;
}

/** A pending delay of an actor or of one of its children. */
export interface TimerDescription {
  /** The event that is sent when the delay ends. */
  readonly event: RecordedEvent;
  /** When the delay ends, in milliseconds since the Unix epoch. */
  readonly dueAt: number;
  /** The duration of a named delay in `after`, unless a function computes it. */
  readonly delayMs?: number;
  /** The expression and the time zone of a `cron` delay, such as `0 2 * * * Europe/Berlin`. */
  readonly schedule?: string;
  /** The ids that lead to the child that has started the delay. Absent if the actor itself has. */
  readonly child?: readonly string[];
}

/** The actor for which a `fromRequest` or `fromOutput` invocation, or a `request` or `output` step, is waiting. */
export interface AwaitedActor {
  readonly machine: string;
  readonly id: string;
  /** The awaited result. Absent if it is unknown. */
  readonly result?: 'reply' | 'output';
}

/** A running child: an invoked or spawned promise, callback, request or machine. */
export interface InvocationDescription {
  readonly id: string;
  /** The ids that lead from the actor to this child, ending with `id`. */
  readonly path: readonly string[];
  /** The name of the child's logic, if it has one. */
  readonly src: string | undefined;
  /** The number of the current attempt, or of the next one during a back-off. Always 1 without `withRetry`. */
  readonly attempt: number;
  /** Whether `withRetry` is waiting before the next attempt. */
  readonly isBackingOff: boolean;
  /** How often an attempt of `withRetry` has left no result, as after a crash. Absent instead of 0. */
  readonly interruptions?: number;
  /** Set while `concurrencyMax` or `rate` keeps the attempt from starting. */
  readonly isWaitingForPermit?: true;
  readonly waitsFor?: AwaitedActor;
  /** Describes the error of the last attempt that failed. */
  readonly lastError: AttemptError | undefined;
  /** The state value and the context of a child machine. */
  readonly value?: StateValue;
  readonly context?: unknown;
  /** Set if the child is a durable function. */
  readonly steps?: readonly StepDescription[];
  /** The version of that function's run, if it has one. */
  readonly version?: string;
}

/** A step of a durable function. */
export interface StepDescription
  extends StepName,
    Pick<
      StoredStep,
      | 'status'
      | 'outcome'
      | 'startedAt'
      | 'endedAt'
      | 'dueAt'
      | 'output'
      | 'error'
      | 'lastError'
      | 'isDetached'
      | 'isSkipped'
      | 'interruptions'
    > {
  /** The number of the current or last attempt, or of the next one during a back-off. Only for the kind `step`. */
  readonly attempts?: number;
  /**
   * Set for the kind `step` while its `status` is `running`: whether it waits for a permit, runs its code, or waits before its
   * next attempt.
   *
   * While the actor is paused, a step that has a queue or another limit shows `waiting` whenever it holds no permit.
   * Such a step can therefore show `waiting` although its code has finished during the pause. The console and
   * `synod actors show` call this step `suspended`.
   */
  readonly phase?: 'waiting' | 'running' | 'backingOff';
  /** Where the attempt runs, if it holds a permit of a declared queue, and the system has several processes. */
  readonly process?: string;
  readonly waitsFor?: AwaitedActor;
}

/** A step as the HTTP API describes it. */
export interface TimelineStep extends StepDescription {
  readonly callee?: Pick<AwaitedActor, 'machine' | 'id'>;
  /** When the running attempt has received its permit, if it has needed one. */
  readonly permittedAt?: number;
}

/** The result of `describe`. */
export interface ActorDescription extends ActorSummary {
  readonly context: unknown;
  readonly output: unknown;
  /** The value that made the actor fail permanently. */
  readonly error: unknown;
  /**
   * The event that `retry` repeats or skips. Undefined unless an event has made the actor fail. If a function has failed
   * after a step, it names that step, as in `{ type: 'step charge', step: 'charge' }`.
   */
  readonly failedEvent: RecordedEvent | undefined;
  /** Whether the actor cannot be loaded or retried, because its snapshot does not fit the code. */
  readonly isStranded: boolean;
  /**
   * When the next supervised restart is due, if the actor is waiting for one, in milliseconds since the Unix
   * epoch.
   */
  readonly restartAt: number | undefined;
  /** Earliest first. The timers and invocations of a failed or paused actor are suspended. */
  readonly timers: readonly TimerDescription[];
  readonly invocations: readonly InvocationDescription[];
  /** Set if the actor is a durable function. In the order in which they have started. */
  readonly steps?: readonly StepDescription[];
  /** The version of that function's run, if it has one. It is that of an entry of `previous` if the run keeps its code. */
  readonly version?: string;
  /** The actor whose `call` has created this one. */
  readonly caller?: Pick<AwaitedActor, 'machine' | 'id'>;
  /**
   * The actors that this function, or those that this statechart is running, have called. The list includes the actors
   * that already existed when the function called them. Absent if there are none.
   */
  readonly callees?: readonly Pick<AwaitedActor, 'machine' | 'id'>[];
  /** The number of events and calls that the actor has not finished processing. */
  readonly mailboxDepth: number;
}

/** Selects the dead letters that satisfy all of the given conditions. */
export interface DeadLetterFilter {
  /** Selects the events for actors of the machine that has this export name. */
  readonly machine?: string;
  /** Selects the events for actors with this id. */
  readonly id?: string;
  /** Selects the events that were not processed for this reason. */
  readonly reason?: DeadLetterReason;
}

/** An event that was not processed. */
export interface DeadLetter<Name extends string = string> {
  /**
   * When the dead letter was recorded, in milliseconds since the Unix epoch. Undefined if the stored record
   * has no time.
   */
  readonly at: number | undefined;
  readonly machine: Name;
  readonly id: string;
  readonly event: RecordedEvent;
  readonly reason: DeadLetterReason;
}

/** Options for `actor.retry`. */
export interface RetryActorOptions extends WaitOptions {
  /**
   * Drops the event that has failed instead of processing it again. The actor's history records the skip as
   * `synod.skip`.
   *
   * After a skipped delay, Synod starts the next timer if the delay is a `cron` delay, if its transition leads back to the
   * same state through only delays, `always` and `onDone`, or if it is a `raise` that raises itself again outside
   * `enqueueActions`. If your fix changes the length of the delay, the skip drops only the old timer, and the new one still
   * fires.
   *
   * A failed initialization cannot be skipped. Nor can a `call` whose callee was retried successfully: the caller uses its
   * output.
   */
  readonly skip?: boolean;
}

/** The result of `system.retry`. */
export interface RetryCounts {
  /** The number of actors that were resumed. */
  readonly retried: number;
  /** The number of actors that failed again, or could not be resumed. */
  readonly failed: number;
  /**
   * The number of actors that were left out, because their caller, or an actor that waited for their reply or output, has
   * handled the failure, has finished, or is still running. Includes their failed descendants. Omitted if it is 0.
   */
  readonly handled?: number;
}

/** Options for `system.retry`. `timeoutMs` applies to each actor. */
export interface RetryAllOptions extends RetryActorOptions {
  /** Called after each actor. `error` is the reason why the actor is still not running, if it is not. */
  readonly onProgress?: (counts: RetryCounts, actor: ActorSummary, error: Error | undefined) => void;
}

/** Options for `system.pause`, `system.resume` and `system.cancel`. `timeoutMs` applies to each actor. */
export interface PauseAllOptions<Counts> extends WaitOptions {
  /** Called after each actor. Concurrent calls may both count the same actor. */
  readonly onProgress?: (counts: Counts, actor: ActorSummary) => void;
}

/** The result of `system.cancel`. Neither count includes the actors that were already cancelled. */
export interface CancelCounts {
  /** The number of actors that have accepted the cancellation. They may still be cleaning up. */
  readonly cancelled: number;
  /** The number of statecharts that have no transition for it, and of actors that are stranded or have just failed. */
  readonly unhandled: number;
}

/** The result of `system.pause`. */
export interface PauseCounts {
  /** The number of actors that the call has paused. Actors that were already paused are not counted. */
  readonly paused: number;
}

/** The result of `system.resume`. */
export interface ResumeCounts {
  readonly resumed: number;
}

/**
 * The methods that find and repair actors. They reflect the calls that were made earlier, unless the actors need
 * more than a second to process those. `timeoutMs` applies to each request to a thread.
 *
 * On PostgreSQL, `list` and `count` also wait for enqueued jobs that they would otherwise omit, for up to `timeoutMs`. A
 * bulk action whose filter has `matches` or `attributes` first waits until the accepted actors have started. If these make
 * no progress for `timeoutMs`, the action rejects and changes nothing.
 */
export interface ActorOperations<Name extends string = string, Filter = ActorFilter<Name>> {
  /**
   * Yields the actors that match a filter, in no particular order, without loading them. An actor that matches for as
   * long as the iteration lasts is yielded exactly once. To avoid duplicates, Synod may keep the yielded ids in the
   * memory of the process that calls `list`.
   *
   * @throws BadOptionError if the filter is invalid, or names a machine or state that neither the code nor any actor has.
   * @throws IndexNotReadyError if the filter has `attributes` or `isStranded`, and the work that follows a deploy takes
   * longer than `timeoutMs`.
   * @throws TimeoutError if a thread does not respond within `timeoutMs`.
   *
   * @example
   * const stuck = system.list({ machine: 'order', matches: 'paying', enteredBefore: Date.now() - 3_600_000 });
   * for await (const { id, enteredAt } of stuck) console.log(id, new Date(enteredAt));
   */
  list(filter?: Filter, options?: WaitOptions): AsyncGenerator<ActorSummary<Name>>;

  /**
   * Counts the actors that match a filter. The counts are stored, so the time that this takes does not depend on
   * the number of actors, unless the filter has conditions other than `machine`, `matches`, `status` and `isPaused`.
   * Throws like {@link list}.
   *
   * @example
   * const { total, byState, byStatus } = await system.count({ machine: 'order' });
   */
  count(filter?: Filter, options?: WaitOptions): Promise<ActorCounts>;

  /**
   * Yields the most recent events that were not processed, oldest first. Reading does not remove them.
   *
   * @throws BadOptionError if the filter is invalid.
   * @throws TimeoutError if a thread does not respond within `timeoutMs`.
   *
   * @example
   * for await (const { id, event, reason } of system.deadLetters({ machine: 'order' })) {
   *   console.log(`${event.type} for ${id} was not processed: ${reason}`);
   * }
   */
  deadLetters(filter?: DeadLetterFilter, options?: WaitOptions): AsyncGenerator<DeadLetter<Name>>;

  /**
   * Calls `retry` on each failed actor that matches a filter. An actor that fails again is counted, and does not
   * make the call reject. If the call is interrupted, it is safe to repeat it.
   *
   * A callee is left out and counted as `handled` unless its caller has failed without handling the failure, or the
   * callee has a cancellation to clean up after. `actor.retry()` still retries such a callee.
   *
   * A callee that fails later is left out too if, while it ran, its caller handled another failure, or started a step and
   * then threw its own error. An actor that has received the failure while it waited for a reply or an output counts as a
   * caller, except for the sender of a request that `skip` drops. The retried jobs join their queues in any order.
   *
   * @example
   * const { retried, failed } = await system.retry({ machine: 'order' });
   */
  retry(filter: Filter, options?: RetryAllOptions): Promise<RetryCounts>;

  /**
   * Calls `cancel` on each active actor that matches a filter. If the call is interrupted, it is safe to repeat it.
   *
   * Callers are cancelled before their callees.
   *
   * @example
   * const { cancelled } = await system.cancel({ machine: 'order', matches: 'charging' });
   */
  cancel(filter: Filter, options?: PauseAllOptions<CancelCounts>): Promise<CancelCounts>;

  /**
   * Calls `pause` on each active actor that matches a filter and is not paused yet. Actors that start later are not
   * paused. If the call is interrupted, it is safe to repeat it.
   *
   * @example
   * const { paused } = await system.pause({ machine: 'order', matches: 'charging' });
   */
  pause(filter: Filter, options?: PauseAllOptions<PauseCounts>): Promise<PauseCounts>;

  /**
   * Calls `resume` on each paused actor that matches a filter. If the call is interrupted, it is safe to repeat it.
   *
   * @example
   * const { resumed } = await system.resume({ machine: 'order' });
   */
  resume(filter: Filter, options?: PauseAllOptions<ResumeCounts>): Promise<ResumeCounts>;
}
