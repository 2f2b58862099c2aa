import type { AnyActorLogic, AnyEventObject, AnyStateMachine, EventObject, OutputFrom } from 'xstate';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import type { StepOutcome } from '../actor-errors.ts';
import type { StartActorOptions } from '../addressing.ts';
import type { EventOf, RemoteActor } from '../remote-actor.ts';
import type { ReplyOf, RequestsOfType } from '../reply-types.ts';
import type { AttemptError } from '../retry/attempt.ts';
import type { RetryOptions } from '../retry/policy.ts';
import type { Until } from './time/until.ts';

/** The options of every step, wait and message. */
export interface NameOptions {
  /**
   * Distinguishes the steps of one name that run concurrently, such as one for each item of a list.
   *
   * Steps that share a name and an id differ only in their order. After a deploy, Synod strands a run if the code of such
   * a stored step now belongs to another one, or if both its code and the number of calls with that name have changed.
   * Synod counts only the names that the function's own text has as string literals, so pass a helper a name or an id.
   */
  readonly id?: string | number | undefined;
  /**
   * Declares that a deploy has inserted this call, and that runs which are already past it make it too. In a loop, they make
   * it for every past round. The function may end on its result. To let those runs skip the call, use `patched`.
   *
   * A cancelled run makes the call before it cleans up, unless it has only called `sleep` or `receive` below it. The run
   * is stranded instead if the call is a `receive` without a timeout, or if its cleanup began before the deploy and the
   * call lacks `cancellable: false`.
   *
   * A run that is past the call makes it when Synod next loads the run. While the call is pending, the run starts no new
   * step that lacks `added`. An added wait in the winning branch of a decided `Promise.race` can let another branch win.
   *
   * The call starts before Synod knows whether the rest of the code fits the run, so remove the option once the older
   * runs have ended. Otherwise, if a later deploy removes a `sleep` above the call, a sleeping run makes the call early
   * instead of being stranded.
   */
  readonly added?: boolean | undefined;
}

/** The options of the methods that wait. */
export interface WaitingOptions extends NameOptions {
  /** Ends the wait, which then rejects with the signal's reason. The code of a step is aborted, but not awaited. Only the function itself may abort the signal. */
  readonly signal?: AbortSignal | undefined;
}

/** The option of every method except `receive` and `patched`. */
export interface CancellableOptions {
  /**
   * With `false`, the step runs to its end although the function is cancelled.
   *
   * Defaults to `true`, except for the steps, messages, calls and requests that follow a caught failure, because they may be its
   * cleanup. That exception ends with a `sleep`, `receive` or `output`, with a call that has the name of the failed one, and
   * with a call that has `cancellable: true`.
   *
   * A `call` is protected only from the cancellation of its caller. `system.cancel(filter)` still cancels a callee that
   * matches.
   */
  readonly cancellable?: boolean | undefined;
}

/** The options of `step`. `key` can also be the key itself. */
export interface StepOptions<Input = unknown>
  extends WaitingOptions,
    CancellableOptions,
    Omit<RetryOptions<Input>, 'key'> {
  /** The key to which `concurrencyMax` and `rate` apply, such as a tenant, or a function that returns it. */
  readonly key?: string | number | RetryOptions<Input>['key'];
}

/** The options of `call`. `input` is required if the machine declares an input. */
export type CallOptions<Target = unknown> = Omit<StartActorOptions<Target>, 'id'> &
  Omit<WaitingOptions, 'id'> &
  CancellableOptions & {
    /** The id of the callee, which also distinguishes the step. By default, one is derived that is stable and unique. */
    readonly id?: string | undefined;
  };

/** The options of `receive`. */
export interface ReceiveOptions<Type extends string, Event> extends WaitingOptions {
  /** The type of the event, or several. */
  readonly type: Type | readonly Type[];
  /** Selects among the events of that type. The others stay for a later `receive`. */
  readonly where?: ((event: Event) => boolean) | undefined;
  /**
   * Resolves with undefined if no event has arrived after this many milliseconds. By default, there is no
   * timeout.
   *
   * If a deploy changes the number, a `receive` that is already waiting keeps its due time. A deploy that adds or removes
   * the timeout applies to that `receive` too.
   */
  readonly timeoutMs?: number | undefined;
}

/** The argument of a step's code. */
export interface StepContext<Input = unknown> {
  /** The same for all attempts of this step, also after a crash or a deploy. Pass it to other services. */
  readonly idempotencyKey: string;
  /** Aborted when the attempt times out, the function is cancelled, or the result is no longer needed. */
  readonly signal: AbortSignal;
  /** The number of the attempt, starting at 1. */
  readonly attempt: number;
  /** Emits an event for `actor.events()`. */
  readonly emit: (event: AnyEventObject) => void;
  /** The `id` option of the step, for code that `provide` has substituted. */
  readonly id: string | undefined;
  /** The input of the function, for code that `provide` has substituted. */
  readonly input: Input;
}

type OrUntyped<Event> = [Event] extends [never] ? EventObject : Event;

type Received<Event extends EventObject, Type extends string> = string extends Event['type']
  ? Event
  : Extract<Event, { readonly type: Type }>;

/**
 * The argument of a durable function. Each method takes the name under which its result is stored, and a name that is
 * repeated is numbered. When the function runs again, the method resolves with that result, and has no other effect.
 *
 * @typeParam Input The input of the actor.
 * @typeParam Event The events that the function receives.
 * @typeParam Services What `provide` returns as `services`, or else the `AsyncServices` of the system.
 * @typeParam State What the function passes to `setState`.
 */
export interface Steps<
  Input = unknown,
  // biome-ignore lint/suspicious/noExplicitAny: a helper that takes plain `Steps` must accept those of every function
  Event extends EventObject = any,
  Services = unknown,
  State = unknown,
> {
  /** The input with which the actor was started or invoked. */
  readonly input: Input;
  /**
   * The `services` that `provide` has supplied for this function, or else those of the system. Call them only inside a
   * `step`.
   *
   * The value is `undefined` if neither supplies any.
   */
  readonly services: Services;
  /**
   * Publishes a copy of a value as `snapshot.context.state`. It is stored with the function's next step, wait or end.
   * A call that is replayed has no effect. A retry withdraws any state that the function has set after its failure.
   * @throws BadStepError if it is called inside a step.
   *
   * @example
   * export const upload = fromSteps(async ({ step, setState }: Steps<void, never, unknown, { done: number }>) => {
   *   for (let done = 0; done < 3; done++) {
   *     setState({ done });
   *     await step('part', () => console.log('uploading'));
   *   }
   * });
   */
  setState(this: void, state: State): void;
  /** A reference to this function. Its `id` is that of the top-level actor. */
  readonly self: RemoteActor<Event>;
  /** Aborted with `SYNOD_CANCELLED` when the function has been cancelled, and its steps and callees have ended. */
  readonly signal: AbortSignal;
  /** Returns a reference to an actor of the system, without checking that the actor exists. */
  readonly actorOf: <Target = unknown>(machine: string, id: string) => RemoteActor<Target>;
  /**
   * Returns `false` while stored steps lie ahead, which means that the run has passed this point under older code, and
   * otherwise `true`. A run keeps its first answer for each `name` and `id`, so a loop that should switch to new code
   * needs an `id` for each round. Answers are stored, and are not steps. Deleting the call strands the runs that have received `false`.
   *
   * A rollback to exactly the earlier source text and `version` does not count as a deletion. The runs keep their answers
   * for the next deploy of the call.
   *
   * @example
   * export const fulfil = fromSteps(async ({ step, patched }: Steps) => {
   *   if (patched('fraud')) await step('fraud', () => console.log('checking'));
   *   await step('charge', () => console.log('charging'));
   * });
   */
  readonly patched: (name: string, options?: Pick<NameOptions, 'id'>) => boolean;
  /**
   * Runs code with side effects, and retries it with the options and defaults of `withRetry`: up to 5 attempts,
   * with exponential back-off. Resolves with its result, or rejects with the error of its last attempt, once that
   * is on disk. A completed step never runs again. An attempt that a crash interrupts does, with the same key.
   *
   * The code runs in the `AsyncLocalStorage` context in which the function has called `step`.
   *
   * If a part of the step's error cannot be stored, Synod drops that part, so that the error always reaches the
   * function. In the result, an instance with `toJSON` or with only enumerable fields becomes plain data. Any other
   * instance without a codec fails the actor with `SYNOD_DATA_LOSS`, which the function cannot catch.
   *
   * A result that does not fit into the actor fails it in the same way, with `SYNOD_RECORD_TOO_LARGE`. Synod keeps
   * 256 KiB free for the steps that follow a failed step or a cancellation, and the result of each may use about half of
   * the space that is left. If there is no room to store even a short error for a step, the step does not start,
   * and the actor fails.
   *
   * The run fails with `SYNOD_BAD_STEP` if the function returns while a step is unfinished, even if a helper or a
   * `Promise.all` awaits that step, as in a `forEach`. Exceptions are a step that has lost a race, whose `Promise.all` has
   * rejected, or that has a `catch` and is not awaited. The run also fails if a failed step has no handler. If the loser of a
   * race could call a step just before the return, abort its steps with a `signal`. No `onError` or `catch` of another actor
   * sees these failures.
   *
   * To continue such a run, deploy code that keeps the promise in a variable and awaits it just before the return, and
   * retry the run. If the step has failed and another has started since, catch the error, and do the work in a new step.
   *
   * @example
   * export const checkout = fromSteps(async ({ input, step }: Steps<{ cents: number }>) => {
   *   const receipt = await step(
   *     'charge',
   *     ({ idempotencyKey, signal }) => payments.charge(input.cents, idempotencyKey, signal),
   *     { attemptsMax: 10, timeoutMs: 5000 },
   *   );
   *   return receipt;
   * });
   */
  readonly step: <Result>(
    name: string,
    code: (context: StepContext<Input>) => Result | PromiseLike<Result>,
    options?: StepOptions<Input>,
  ) => Promise<Result>;
  /**
   * Waits for a number of milliseconds or a `Temporal.Duration`, until a `Date`, a `Temporal.Instant` or a
   * `Temporal.ZonedDateTime`, or until the next occurrence of a `cron` schedule. The days, months and years of a duration
   * are those of UTC. The due time survives restarts, and the actor can be evicted while it waits.
   *
   * Unlike the delay of a statechart, the wait can exceed 24 days under plain `createActor` too.
   *
   * @example
   * export const reminder = fromSteps(async ({ sleep }) => {
   *   await sleep('one hour', 3_600_000);
   *   await sleep('next morning', cron('0 9 * * *', { timeZone: 'Europe/Berlin' }));
   * });
   */
  readonly sleep: (
    name: string,
    until: Until,
    options?: WaitingOptions & CancellableOptions,
  ) => Promise<void>;
  /**
   * Resolves with the oldest matching event that no other `receive` has consumed, even if it arrived before the
   * call. A `receive` that has lost a `Promise.race` leaves later events to other calls until the function awaits it again.
   * Inside an async helper that has lost, it gets only the events that no other pending `receive` accepts. If the function never
   * reads the result that the helper makes of such an event, and would make the same calls and return the same output without
   * the event, the event becomes a dead letter when the function ends.
   *
   * A loser with a `timeoutMs` does not time out while a matching event that has arrived in time is unreceived. If a loop
   * calls a pending `receive` again, and an event matches only calls that may both have lost, the run fails with
   * `SYNOD_BAD_STEP`, and a retry delivers the event again.
   *
   * If the function throws right after it has received an event, that event is the actor's `failedEvent`, and
   * `retry({ skip: true })` drops it.
   *
   * A run that has no room for unreceived events still accepts one that a `receive` is waiting for. If the sender of
   * another event cannot receive a rejection, the run fails with `SYNOD_RECORD_TOO_LARGE`, and keeps the event for a
   * retry.
   *
   * @example
   * export const approval = fromSteps(async ({ receive }: Steps<void, { type: 'approve' } | { type: 'reject' }>) => {
   *   const decision = await receive('decision', { type: ['approve', 'reject'], timeoutMs: 86_400_000 });
   *   return decision?.type ?? 'expired';
   * });
   */
  readonly receive: {
    /**
     * Resolves with the oldest matching event that no other `receive` has consumed, even if it arrived before the
     * call. Without `timeoutMs`, it waits indefinitely.
     */
    <Type extends Event['type']>(
      name: string,
      options: ReceiveOptions<Type, Received<Event, Type>> & { readonly timeoutMs?: undefined },
    ): Promise<Received<Event, Type>>;
    /**
     * Resolves with the oldest matching event that no other `receive` has consumed, even if it arrived before the
     * call. Resolves with undefined if there is none within `timeoutMs`.
     */
    <Type extends Event['type']>(
      name: string,
      options: ReceiveOptions<Type, Received<Event, Type>>,
    ): Promise<Received<Event, Type> | undefined>;
  };
  /**
   * Sends an event to an actor exactly once. Resolves when the event is stored, without waiting for the receiver.
   * An event that is not processed becomes a dead letter.
   *
   * The event is copied at the time of the call, so later changes to the object do not affect it.
   *
   * @example
   * export const closure = fromSteps(async ({ input, actorOf, send }: Steps<{ accountId: string }>) => {
   *   await send('close', actorOf<typeof account>('account', input.accountId), { type: 'close' });
   * });
   */
  readonly send: <Target>(
    name: string,
    to: RemoteActor<Target>,
    event: NoInfer<EventOf<Target>>,
    options?: NameOptions & CancellableOptions,
  ) => Promise<void>;
  /**
   * Starts an independent actor unless its id exists, and resolves with a reference to it. If the id belongs to a
   * function with a different input, the start becomes a dead letter.
   *
   * @example
   * export const billing = fromSteps(async ({ self, start, output }) => {
   *   const started = await start<typeof invoice>('bill', 'invoice', { id: `${self.id}-1`, input: { cents: 900 } });
   *   return output('receipt', started);
   * });
   */
  readonly start: <Target = unknown>(
    name: string,
    machine: string,
    options: StartActorOptions<Target> & Pick<NameOptions, 'added'> & CancellableOptions,
  ) => Promise<RemoteActor<Target>>;
  /**
   * Starts an actor unless its id exists, and resolves with its output. Rejects like `output`. An actor that the call has
   * created is cancelled when the function is cancelled, returns or is deleted, or when `signal` aborts.
   *
   * Rejects with `SYNOD_IDEMPOTENCY_CONFLICT` if the id belongs to a function with a different input.
   *
   * Aborting `signal` cancels the callee without waiting for its cleanup. If anyone else cancels the callee, the call
   * rejects with `SYNOD_CANCELLED`. If the function fails, the callee continues, so that a retry can use its result. It
   * becomes independent if an invoking statechart handles that failure in `onError`.
   *
   * A callee that has failed is cancelled, without being awaited, when the function is cancelled or deleted. It becomes
   * independent when the function returns.
   *
   * A statechart that has failed cannot process a cancellation. If such a statechart has invoked this function, Synod
   * cancels the callee immediately only if the statechart had a transition for `synod.cancel` when the function made
   * the call.
   *
   * With more than 32 calls or steps pending, the results that arrive together are saved together. A result can then take
   * up to a second longer to be stored, and subscribers get one snapshot for each save.
   *
   * If the output of a `call` or the reply to a `request` does not fit into the run, a retry does not repeat the work.
   * Continue with `retry({ skip: true })`.
   *
   * @example
   * export const billAll = fromSteps(async ({ input, call }: Steps<number[]>) => {
   *   return Promise.all(input.map((cents) => call<typeof invoice>('bill', 'invoice', { input: { cents } })));
   * });
   */
  readonly call: <Target = unknown>(
    name: string,
    machine: string,
    ...options: object extends CallOptions<Target>
      ? [options?: CallOptions<Target>]
      : [options: CallOptions<Target>]
  ) => Promise<Target extends AnyActorLogic ? OutputFrom<Target> : unknown>;
  /**
   * Sends an event exactly once, and resolves with the receiver's reply. Rejects with the error that the receiver
   * passes to `replyWithError`, and if the receiver does not exist, ends, fails or has no transition for the
   * event. There is no timeout.
   *
   * @example
   * export const audit = fromSteps(async ({ actorOf, request }) => {
   *   const balance = await request('balance', actorOf<typeof account>('account', 'a-1'), { type: 'getBalance' });
   *   return balance >= 0;
   * });
   */
  readonly request: <Target, const Sent extends EventOf<Target>>(
    name: string,
    to: RemoteActor<Target>,
    event: Sent,
    options?: WaitingOptions & CancellableOptions,
  ) => Promise<ReplyOf<OrUntyped<RequestsOfType<EventOf<Target>, Sent['type']>>>>;
  /**
   * Resolves with the output of an actor once it has reached a final state. Rejects if the actor does not exist,
   * is deleted, is cancelled or fails permanently. There is no timeout.
   */
  readonly output: <Target>(
    name: string,
    of: RemoteActor<Target>,
    options?: WaitingOptions & CancellableOptions,
  ) => Promise<Target extends AnyActorLogic ? OutputFrom<Target> : unknown>;
  /**
   * Replies exactly once to an event from `receive`. Has no effect if the event is not a request.
   *
   * @example
   * export const quote = fromSteps(async ({ receive, reply }: Steps<void, { type: 'getPrice' } & Reply<number>>) => {
   *   const request = await receive('request', { type: 'getPrice' });
   *   await reply('price', request, 900);
   * });
   */
  readonly reply: <Request extends EventObject>(
    name: string,
    request: Request,
    ...rest: undefined extends ReplyOf<Request>
      ? [value?: ReplyOf<Request>, options?: NameOptions & CancellableOptions]
      : [value: ReplyOf<Request>, options?: NameOptions & CancellableOptions]
  ) => Promise<void>;
  /** Rejects a request from `receive` exactly once, without failing the function. Has no effect on other events. */
  readonly replyWithError: (
    name: string,
    request: EventObject,
    error: unknown,
    options?: NameOptions & CancellableOptions,
  ) => Promise<void>;
}

/** The method of {@link Steps} that has created a step. `replyWithError` counts as `reply`. */
export type StepKind =
  'step' | 'sleep' | 'receive' | 'send' | 'start' | 'call' | 'request' | 'output' | 'reply';

/** What identifies a step. */
export interface StepName {
  readonly kind: StepKind;
  readonly name: string;
  readonly id?: string;
  /** Counts the steps with the same kind, name and id. Absent for the first. */
  readonly number?: number;
}

/** A step in the context of a durable function. Times are milliseconds since the Unix epoch. */
export interface StoredStep extends StepName {
  /** `aborted`: the step's signal was aborted, or the function has ended without it. */
  readonly status: 'running' | 'done' | 'error' | 'aborted' | 'cancelled';
  /** How far a `cancelled` step has come. A `running` one has it while the function waits for other steps to end. */
  readonly outcome?: StepOutcome;
  /** When the step started, in milliseconds since the Unix epoch. */
  readonly startedAt: number;
  /** When the step ended, in milliseconds since the Unix epoch. */
  readonly endedAt?: number;
  /** When a sleep ends, or a `receive` times out. */
  readonly dueAt?: number;
  /** Set if the timeout of a running `receive` has fired, but waits because an event has arrived in time. */
  readonly isOverdue?: true;
  /** The id of the child or the timer for which a running step waits. */
  readonly child?: string;
  /** The position of the result among all results. That of an inserted step lies between two others. */
  readonly order?: number;
  /** Set for a step that a deploy has inserted, until the function has caught up: the highest `order` at the deploy. */
  readonly insertedAtOrder?: number;
  /** Replaces `insertedAtOrder` if the step has ended by then. Its result changes neither the function's time nor its random values. */
  readonly wasInserted?: true;
  /** The result with which the step resolves when the function runs again. */
  readonly output?: unknown;
  /** The error with which the step rejects when the function runs again. */
  readonly error?: unknown;
  /** The key of a failed step, which a retry uses again. */
  readonly idempotencyKey?: string;
  /** The last part of the key of a running step, unless that derives from `child`. */
  readonly keyDigest?: string;
  /** A checksum of the text of a step's code, or of the target and the event type of another call. Jobs and older data lack it. */
  readonly codeDigest?: number;
  /** The same for the input or the event of a call, or the end of a sleep. */
  readonly dataDigest?: number;
  /** How many calls with this name the text of the function had when the step started, if there were several. */
  readonly namesakes?: number;
  /** The actor of a `call` that has begun. That call never starts another. */
  readonly callee?: readonly [machine: string, id: string];
  /** Set while the function owns the callee of a call that has failed. */
  readonly kept?: 'cancellable' | 'protected';
  /** Whether the function has compensated for this `call`. Set when it handles the failure, or throws. Older data lacks it. */
  readonly isHandled?: boolean;
  /** Set if a cancellation has aborted the code or the callee of a `running` step with an `outcome`. */
  readonly isInterrupted?: true;
  /** Set if the step is `done` only because an operator has skipped its failure. */
  readonly isSkipped?: true;
  /** The number of attempts of a finished step, if there were several. */
  readonly attempts?: number;
  /** How often an attempt of the step was repeated because a crash, a close or a failure of its actor had interrupted it. */
  readonly interruptions?: number;
  /** Describes the error of the last attempt that failed, if the step had several attempts. */
  readonly lastError?: AttemptError;
  /**
   * Set if the function does not have to reach the step, until it asks for the step again. That is the case after a
   * cancellation in an added step. Older data also has it for a removed step, and whenever `isAhead` is set.
   */
  readonly isDetached?: true;
  /** Set in older data if a step was inserted before this one without a declaration, until the function has reached it. */
  readonly isAhead?: true;
}

/** An answer of `patched` in the context of a durable function. */
export interface StoredAnswer extends Omit<StepName, 'kind'> {
  readonly kind: 'patched';
  readonly isPatched: boolean;
  /** For `false`: the signature of the code that ran the function before, by which a rollback is recognized. */
  readonly earlierCode?: string;
  /** Set if a rollback has removed the call, until the function makes it again. */
  readonly isDetached?: true;
}

/** The context of a durable function. A migration can rename or drop its `steps`. */
export interface StepsContext<Input = unknown, State = unknown> {
  readonly input: Input;
  /** The last value of `setState`. Absent until there is one. */
  readonly state?: State;
  /** In the order in which they have started. */
  readonly steps: readonly StoredStep[];
  /** The events that the function has not received yet, oldest first. One with an idempotency key has the property `synod.key`. */
  readonly events: readonly EventObject[];
  /** Set while the function throws on an event that had waited in `events`: the `order` of its `receive`, and its `synod.key`. */
  readonly thrownEvent?: { readonly order: number; readonly keyAddress?: string };
  /** The answers of `patched`. Absent until there is one. */
  readonly patches?: readonly StoredAnswer[];
  /** When the function has received its cancellation, if it has. */
  readonly cancelledAt?: number;
  /** An operator's retry, until the function has reached the failure. It concerns the results up to this `order`. */
  readonly retry?: {
    readonly isSkipping: boolean;
    readonly order: number;
    /** The callees that had been repaired by then. */
    readonly repairedCallees?: readonly string[];
  };
}

/** What `provide` supplies for a durable function. */
export interface StepsImplementations<Input = unknown, Services = unknown> {
  /** The value that the function receives as `services`, such as clients of other systems. */
  readonly services?: Services;
  /**
   * Code that replaces that of the steps with these names. Their options still apply.
   *
   * Synod rejects an unknown name only if it can read all step names from the function's source text. For
   * that, the function must destructure `step` from its argument, and use the word `step` only in calls with
   * a quoted name, such as `step('charge', ...)`.
   *
   * A test system also looks for mistyped names when it closes. It warns if a replacement was never used,
   * while a step with a similar name ran its real code.
   */
  readonly steps?: Readonly<Record<string, (context: StepContext<Input>) => unknown>>;
}

/** The logic that `fromSteps` returns. It can be used wherever a machine can. */
export type StepsLogic<
  Input = unknown,
  Event extends EventObject = AnyEventObject,
  Output = unknown,
  Services = unknown,
  State = unknown,
> = Statechart<StepsContext<Input, State>, Event, Input, Output, string> & {
  /** Returns a copy of the logic with these services and replaced steps. The original is unchanged. */
  provide(
    implementations: StepsImplementations<Input, Services>,
  ): StepsLogic<Input, Event, Output, Services, State>;
};

/** Options for `fromSteps`. */
export interface FromStepsOptions {
  /** The version for migrations and for `previous`, as in the definition of a machine. */
  readonly version?: string | undefined;
  /**
   * Results of `fromSteps` with other versions, one of which may have none. The runs of such a version keep its code, and
   * are not migrated. They share this function's `provide` and limits. The `previous` of an entry is ignored.
   * `synod actors check` counts the runs that still need each entry.
   */
  readonly previous?: readonly AnyStateMachine[] | undefined;
}
