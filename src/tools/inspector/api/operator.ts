import type { StateValue } from 'xstate';
import type { SteerOperation } from '../../../durable/messages/operations/steer.ts';
import type { ActorStatus } from '../../../durable/messages/summary.ts';
import type {
  ActorCounts,
  ActorDescription,
  ActorFilter,
  ActorSummary,
  DeadLetter,
  DeadLetterFilter,
  HistoryEntry,
  InvocationDescription,
  TimelineStep,
  TimerDescription,
} from '../../../durable/operating/types.ts';
import type { JobFilter, QueueDescription, QueuedJob } from '../../../durable/queues/types.ts';
import type { ScheduleDescription, ScheduledRun } from '../../../durable/schedules/types.ts';
import type { ApiError } from './errors.ts';
import type { Json, JsonObject } from './json-values.ts';

export interface ActorName {
  readonly machine: string;
  readonly id: string;
}

export interface ValueLimit {
  /** The approximate size beyond which each context, output, event and error is truncated. */
  readonly valueBytesMax?: number;
}

export interface ActorGroup {
  readonly machine: string;
  readonly status: ActorStatus;
  readonly isPaused: boolean;
  readonly value: StateValue | undefined;
  readonly count: number;
}

export interface GroupedCounts extends ActorCounts {
  readonly groups: readonly ActorGroup[];
}

export type JsonEvent = JsonObject & { readonly type: string };

type With<Base, Changed> = Omit<Base, keyof Changed> & Readonly<Changed>;

export type JsonHistoryEntry = With<HistoryEntry, { event: JsonEvent; error?: Json }>;
export type JsonDeadLetter = With<DeadLetter, { event: JsonEvent }>;
export type JsonStep = With<TimelineStep, { output?: Json | undefined; error?: Json | undefined }>;
/** The context of a durable function does not repeat its `steps`. */
export type JsonState = { context: Json | undefined; steps?: readonly JsonStep[] };
export type JsonDescription = With<
  ActorDescription,
  {
    output: Json | undefined;
    error: Json | undefined;
    failedEvent: JsonEvent | undefined;
    /** The types of the events for which a function is waiting. */
    awaitedTypes?: readonly string[];
    timers: readonly With<TimerDescription, { event: JsonEvent }>[];
    invocations: readonly With<InvocationDescription, JsonState>[];
  } & JsonState
>;

export interface QueueName {
  readonly queue: string;
}

export type QueueAction = SteerOperation['action'];
/** An override can be `Infinity`. */
export type JsonQueue = With<QueueDescription, { overrides?: Json | undefined }>;

export interface ScheduleName {
  readonly schedule: string;
}

/** `set` has either a whole `definition`, or the `changes` to the current one. */
export interface ScheduleRequest extends ScheduleName {
  readonly definition?: Json;
  readonly changes?: Json;
}

export type ScheduleAction = 'set' | 'pause' | 'resume' | 'run' | 'delete';

/** `status` is missing if the run has been deleted. `message` is that of its error. */
export type JsonRun = ScheduledRun & { readonly status?: ActorStatus; readonly message?: string };

export type JsonSchedule = With<
  ScheduleDescription,
  { input: Json | undefined; lastRun: JsonRun | undefined }
>;

export interface SendRequest extends ActorName {
  readonly event: Json;
  readonly idempotencyKey?: string | undefined;
}

export interface SendResult {
  /** Set if the actor is paused, and so has only stored the event. */
  readonly isPaused?: true;
}

/** A failed actor, with what a client needs in order to retry many actors one by one. */
export interface RetryCandidate extends ActorSummary {
  /** Why a bulk retry leaves out the actor, if it does. */
  readonly handled?: ApiError | undefined;
  /** The actors to retry first. */
  readonly callees?: readonly ActorName[];
}

/**
 * Operates actors by machine name and id, without their code. User data is in its JSON form, so results are the
 * same for a running system, the HTTP API and a data folder.
 */
export interface Operator {
  list(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<ActorSummary>;
  /** Like {@link list}, but waits until it finds all actors whose starts have been accepted. */
  listForChange(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<ActorSummary>;
  listForRetry(filter: ActorFilter, signal?: AbortSignal): AsyncIterable<RetryCandidate>;
  count(filter: ActorFilter, signal?: AbortSignal): Promise<GroupedCounts>;
  show(request: ActorName & ValueLimit, signal?: AbortSignal): Promise<JsonDescription>;
  history(request: ActorName & ValueLimit, signal?: AbortSignal): AsyncIterable<JsonHistoryEntry>;
  deadLetters(filter: DeadLetterFilter & ValueLimit, signal?: AbortSignal): AsyncIterable<JsonDeadLetter>;
  /**
   * Resolves once the actor has processed the event, or has stored it if the actor is paused. Rejects if the event
   * makes the actor fail.
   */
  send(request: SendRequest): Promise<SendResult>;
  retry(request: ActorName & { readonly skip?: boolean }): Promise<void>;
  cancel(request: ActorName): Promise<void>;
  pause(request: ActorName): Promise<void>;
  resume(request: ActorName): Promise<void>;
  /** Rejects if the actor does not exist, so that a mistyped id does not look like a success. */
  stop(request: ActorName): Promise<void>;
  /** Accepts any machine and id, because dead letters and idempotency keys outlive both. */
  erase(request: ActorName): Promise<void>;
  queues(request: Partial<QueueName>, signal?: AbortSignal): AsyncIterable<JsonQueue>;
  jobs(request: QueueName & JobFilter, signal?: AbortSignal): AsyncIterable<QueuedJob>;
  schedules(request: Partial<ScheduleName> & ValueLimit, signal?: AbortSignal): AsyncIterable<JsonSchedule>;
  /** Only `run` names an actor. */
  changeSchedule(action: ScheduleAction, request: ScheduleRequest): Promise<Partial<ActorName>>;
  /** Only `set` has `limits`. */
  steer(action: QueueAction, request: QueueName & { readonly limits?: Json }): Promise<void>;
}
