import type { AnyActorRef, EventObject } from 'xstate';
import type { Alarm, Cancel } from '../../../../actors/core/world.ts';
import { logicOf, scheduledEventsOf } from '../../../../actors/xstate/actors.ts';
import { claimOf, placeOf } from '../../data/queues/claims.ts';
import type { SavedPlace } from '../../data/saved-machine.ts';
import type { UserData } from '../../data/user-data.ts';
import { QueueMissingError, TooManyInterruptionsError, TooManyLostLoansError } from '../../logic/errors.ts';
import { idempotencyKey } from '../../logic/gated-machine.ts';
import { type AttemptEnded, describeError } from '../../logic/retry/attempt.ts';
import type {
  AttemptTrace,
  DueAttempt,
  DurableAttemptHost,
  FailedAttempt,
  LimitedAttempt,
  PromiseCreator,
} from '../../logic/retry/attempt-host.ts';
import { ATTEMPT_ENDED } from '../../logic/retry/attempt-host.ts';
import { attemptOf } from '../../logic/retry/attempt-number.ts';
import { resolveIn, type Scope } from '../../logic/scope.ts';
import type { ServiceUse } from '../../logic/steps/work/service-use.ts';
import type { StepAttempts } from '../../logic/steps/work/step-attempts.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { machineOf } from '../../messages/addresses.ts';
import {
  attemptIdOf,
  type Claim,
  childOfAttempt,
  type Load,
  type State,
} from '../../messages/executor-messages.ts';
import { isPendingPromise, stepOf } from '../definitions/logic-kinds.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import type { DeclaredQueues } from '../module/declared-queues.ts';
import type { AttemptStarts } from './attempt-starts.ts';
import { hasEnded, staticPathOf } from './children.ts';
import type { Family, Input } from './family.ts';
import type { Interception } from './interception.ts';

/** A job without `interruptionsMax` fails after this many unplanned losses of a borrower. */
const LOST_LOANS_MAX = 8;

export interface InstanceAttemptsOptions {
  readonly key: ActorKey;
  readonly logic: LogicLocator;
  readonly data?: UserData;
  readonly alarm: Alarm;
  readonly interception?: Interception | undefined;
  /** Set if `provide` uses the services of the system. */
  readonly serviceUse?: ServiceUse | undefined;
  readonly timeMs: () => number;
  /** See `DeliverTask.isRepeat` and `Load.unstarted`. */
  readonly isRepeat?: boolean;
  readonly unstarted?: ReadonlySet<string> | undefined;
  readonly remote?: Load['remote'];
  /** Whether attempts without limits must wait, as when the actor is about to move. */
  readonly holdsAttempts?: boolean;
  /** Holds back all attempts and promises if a cancellation is queued. */
  holdForCancel?(): void;
  /** Absent where no attempt runs. */
  readonly starts?: AttemptStarts;
  arrived(input: Input): void;
  /** When the event of the current macrostep was accepted, and if it is from a timer, when that was due. */
  readonly acceptedMs?: number | undefined;
  readonly timerMs?: number | undefined;
  readonly queues?: DeclaredQueues;
  compareLimits?(request: LimitedAttempt): void;
  attemptFailed?(error: unknown, attempt: FailedAttempt): void;
  traceAttempt?(child: AnyActorRef, attempt: number): AttemptTrace;
}

interface Request {
  readonly child: AnyActorRef;
  readonly claim: Claim;
  /** Undefined once the permit has been granted. */
  start: (() => void) | undefined;
}

/**
 * Hosts the steps and `withRetry` children of an instance. It sends no message to acquire or release a permit. Instead,
 * each reported state lists the current claims, so a permit cannot outlive the state that needs it.
 */
export class InstanceAttempts implements DurableAttemptHost {
  readonly #options: InstanceAttemptsOptions;
  readonly #family: Family;
  readonly #requests = new Map<string, Request>();
  readonly #places = new Map<string, SavedPlace>();
  /** The ids of the remote attempts by their attempt ids. */
  readonly #remoteIds: ReadonlyMap<string, string> | undefined;
  #held: Set<() => void> | undefined;
  /** The children that cannot start their attempt before a deploy, each with the reason. */
  #blocked: Map<AnyActorRef, Error> | undefined;
  /** The same for the children that have exceeded their `interruptionsMax`, or whose loan has a `failure`. */
  #exhausted: Map<AnyActorRef, Error> | undefined;

  constructor(options: InstanceAttemptsOptions, family: Family) {
    this.#options = options;
    this.#family = family;
    this.#remoteIds =
      options.remote &&
      new Map(options.remote.map(({ id, child, attempt }) => [attemptIdOf(child, attempt), id]));
  }

  /** Why an attempt cannot start before a deploy. The actor is stranded for this once none of its promises is running. */
  get obstacle(): Error | undefined {
    return firstActiveIn(this.#blocked)?.[1];
  }

  get isExhausted(): boolean {
    return firstActiveIn(this.#exhausted) !== undefined;
  }

  /** Returns the error with which an actor fails if it {@link isExhausted}, and the result that a retry can skip. */
  exhaustion(): { readonly error: Error; readonly result: Input } {
    const [child, error] = firstActiveIn(this.#exhausted)!;
    return { error, result: this.rejectionOf(child, error) };
  }

  /** Returns an input that ends the current attempt of a child with an error. */
  rejectionOf(child: AnyActorRef, error: Error): Input {
    const lastError = describeError(error);
    const event: AttemptEnded = {
      type: ATTEMPT_ENDED,
      key: idempotencyKey(child),
      attempt: attemptOf(child),
      result: { kind: 'error', lastError, error },
    };
    return this.#family.inputOf(child, event, undefined);
  }

  get #isEnding(): boolean {
    return this.obstacle !== undefined || this.isExhausted;
  }

  /** The remote attempts for which a step is still waiting. */
  get remote(): State['remote'] {
    if (this.#remoteIds === undefined) return undefined;
    return [...this.#remoteIds].flatMap(([attemptId, id]) => {
      const child = this.#family.childNumbered(childOfAttempt(attemptId));
      const step = child === undefined || hasEnded(child) ? undefined : stepOf(child);
      return step?.remoteId === id ? [{ id, isInterrupted: step.isInterrupted }] : [];
    });
  }

  /** Whether an attempt is held, remote or about to fail the actor. The actor must then be stored as due, or nothing might start that attempt. */
  get hasPending(): boolean {
    return this.hasHeld || this.isExhausted || Boolean(this.remote?.length);
  }

  remoteIdOf(child: AnyActorRef, attempt: number): string | undefined {
    return this.#remoteIds?.get(attemptIdOf(this.#family.numberOf(child), attempt));
  }

  get hasHeld(): boolean {
    return Boolean(this.#held?.size);
  }

  hold(child: AnyActorRef, attempt: number, start: () => void): Cancel | undefined {
    // A deploy has removed the limit of a waiter, whose deadline may have passed.
    const hasWaited =
      this.#places.size > 0 && this.#places.has(attemptIdOf(this.#family.numberOf(child), attempt));
    if (!(this.#options.holdsAttempts || hasWaited || this.#isEnding)) return undefined;
    this.#held ??= new Set();
    this.#held.add(start);
    return () => void this.#held!.delete(start);
  }

  startHeld(): void {
    if (this.#isEnding) return;
    for (const start of this.#held ?? []) if (this.#held!.delete(start)) start();
  }

  countInterruptions(child: AnyActorRef, due: DueAttempt): number {
    const { key, starts } = this.#options;
    const { step, interruptionsMax = Number.POSITIVE_INFINITY, saved } = due;
    const {
      interruptions = 0,
      charged = 0,
      lostLoans = 0,
    } = starts?.count(this.#family.numberOf(child), due) ?? {};
    if (saved !== undefined && interruptions > saved.interruptions) this.#family.hasChanged = true;
    if (charged > interruptionsMax)
      this.#exhaust(child, new TooManyInterruptionsError(key.join('/'), step, charged, interruptionsMax));
    if (due.interruptionsMax === Number.POSITIVE_INFINITY && lostLoans >= LOST_LOANS_MAX)
      this.#exhaust(child, new TooManyLostLoansError(key.join('/'), step, lostLoans));
    if (due.failure !== undefined)
      this.#exhaust(child, this.#options.data!.unpack(due.failure, true) as Error);
    return interruptions;
  }

  get hasUnstoredValues(): boolean {
    return this.#options.starts?.hasUnstoredValues === true;
  }

  noteStart(child: AnyActorRef, attempt: number): void {
    this.#options.starts?.noteStart(this.#family.numberOf(child), attempt);
  }

  storeStart(child: AnyActorRef, attempt: number, start: () => void): Cancel | undefined {
    return this.#options.starts?.storeStart(this.#family.numberOf(child), attempt, start);
  }

  /** The attempts that hold a permit or are waiting for one, or undefined if there are none. */
  get claims(): Claim[] | undefined {
    return this.#requests.size === 0 ? undefined : Array.from(this.#requests.values(), ({ claim }) => claim);
  }

  /** The claims of the attempts that have started, and have no result yet. */
  get runningClaims(): Claim[] | undefined {
    const running = [...this.#requests.values()].filter(
      ({ child, start }) => !start && !this.hasResult(child),
    );
    return running.length === 0 ? undefined : running.map(({ claim }) => claim);
  }

  hasResult(child: AnyActorRef): boolean {
    return this.#family.hasResult(child);
  }

  /**
   * Returns whether the code of an attempt may have started before, without leaving a result. A cancellation then reports
   * `unknown` instead of `notStarted`.
   */
  mayHaveRun(child: AnyActorRef, attempt: number, isRestored: boolean): boolean {
    const { isRepeat = false, unstarted } = this.#options;
    // A new attempt may have run only if the entry that causes it is being delivered again.
    if (!isRestored) return isRepeat;
    // A restored one may have, unless the shard has queued it itself, and has never sent it a permit.
    return !unstarted?.has(attemptIdOf(this.#family.numberOf(child), attempt));
  }

  /** Returns the declared queue in which an attempt has a claim, if any. */
  queueOf(attemptId: string): string | undefined {
    return this.#requests.get(attemptId)?.claim.demand.queue;
  }

  /** Starts the attempt with this id. Returns false if it was cancelled while the permit was in flight. */
  grant(attemptId: string): boolean {
    const request = this.#requests.get(attemptId);
    if (request === undefined) return false;
    const { start } = request;
    request.start = undefined;
    start?.();
    return true;
  }

  /** Returns the step of a job, if its attempt with this id is waiting for a permit. */
  waitingJobOf(attemptId: string): StepAttempts | undefined {
    const request = this.#requests.get(attemptId);
    return request?.start !== undefined && request.claim.isJob ? stepOf(request.child) : undefined;
  }

  after(owner: AnyActorRef, delayMs: number, run: () => void): Cancel {
    const { key, interception, alarm, timeMs } = this.#options;
    return alarm(
      timeMs() + delayMs,
      () => interception?.holdsTimer(key, { kind: 'timeout', owner, delayMs }, run) || run(),
    );
  }

  call(create: PromiseCreator, args: Parameters<PromiseCreator>[0], attempt: Scope): unknown {
    const { key, interception, serviceUse } = this.#options;
    const run = (): unknown =>
      interception === undefined ? create(args) : interception.runPromise(key, create, args);
    return resolveIn({ key, ...attempt }, serviceUse === undefined ? run : () => serviceUse.guard(run));
  }

  noteFailure(error: unknown, attempt: FailedAttempt): void {
    this.#options.attemptFailed?.(error, attempt);
  }

  redact(error: unknown): unknown {
    const { data } = this.#options;
    return data === undefined ? error : data.redactThrown(error);
  }

  post(child: AnyActorRef, event: EventObject): void {
    this.#options.arrived(this.#family.inputOf(child, event, undefined));
  }

  traceAttempt(child: AnyActorRef, attempt: number): AttemptTrace | undefined {
    return this.#options.traceAttempt?.(child, attempt);
  }

  acquire(child: AnyActorRef, request: LimitedAttempt): Cancel {
    const { acceptedMs = this.#options.timeMs(), timerMs = acceptedMs } = this.#options;
    const { attempt, queue, start } = request;
    if (queue !== undefined) this.checkQueue(child, queue);
    // A missing queue is still claimed, so that the shard stores the place.
    const mayClaim = !this.#exhausted?.has(child);
    this.#options.compareLimits?.(request);
    const attemptId = attemptIdOf(this.#family.numberOf(child), attempt);
    // A retry joins the end, even if its back-off was due earlier.
    const sinceMs = attempt > 1 ? acceptedMs : timerMs;
    const place = placeOf(request, this.#places.get(attemptId) ?? { ticket: attemptId, sinceMs });
    this.#places.set(attemptId, place);
    if (mayClaim)
      this.#requests.set(attemptId, {
        child,
        claim: claimOf(request, place, () => this.#limitNameOf(child)),
        start,
      });
    return () => {
      this.#requests.delete(attemptId);
      this.#places.delete(attemptId);
    };
  }

  hasPlace(child: AnyActorRef, attempt: number, queue: string): boolean {
    return this.#places.get(attemptIdOf(this.#family.numberOf(child), attempt))?.queue === queue;
  }

  checkQueue(child: AnyActorRef, queue: string): void {
    const { queues } = this.#options;
    if (queues?.has(queue) !== false || this.#blocked?.has(child)) return;
    // A queued cancellation may end the wait.
    this.#options.holdForCancel?.();
    this.#block(child, new QueueMissingError(queue, queues.problemOf(queue)));
  }

  noteUnlimited(request: LimitedAttempt): void {
    this.#options.compareLimits?.(request);
  }

  restorePlaces(places: readonly SavedPlace[]): void {
    for (const place of places) this.#places.set(place.ticket, place);
  }

  /** Includes the places of the attempts that have yet to claim theirs again, such as remote ones. */
  savePlaces(): SavedPlace[] {
    for (const attemptId of this.#places.size > this.#requests.size ? this.#places.keys() : [])
      if (!this.#requests.has(attemptId) && !this.#isPending(attemptId)) this.#places.delete(attemptId);
    return [...this.#places.values()];
  }

  /**
   * The instance resumes the stored timer after it has started its children. That timer is missing if it fired
   * while a version of the machine without `withRetry` was deployed.
   */
  resumeBackOff(child: AnyActorRef, _schedule: () => void, due: EventObject): void {
    const restored: unknown = child.getSnapshot();
    void Promise.resolve().then(() => {
      const timers = scheduledEventsOf(child);
      if (child.getSnapshot() === restored && !timers.some(({ source }) => source === child))
        this.post(child, due);
    });
  }

  #isPending(attemptId: string): boolean {
    const child = this.#family.childNumbered(childOfAttempt(attemptId));
    if (child === undefined || hasEnded(child) || isPendingPromise(child)) return false;
    return attemptId === attemptIdOf(childOfAttempt(attemptId), attemptOf(child));
  }

  #exhaust(child: AnyActorRef, error: Error): void {
    this.#exhausted ??= new Map();
    this.#exhausted.set(child, error);
  }

  #block(child: AnyActorRef, reason: Error): void {
    this.#blocked ??= new Map();
    this.#blocked.set(child, reason);
  }

  /**
   * Returns a name for the child's logic that is the same on every executor: its location in the machines
   * module or, if the module does not reveal it, the position of the child.
   */
  #limitNameOf(child: AnyActorRef): string {
    const { key, logic } = this.#options;
    return logic.locationOf(logicOf(child)!).place || ['', machineOf(key), ...staticPathOf(child)].join('/');
  }
}

/** Returns the first entry whose child has not ended, and deletes those before it. */
function firstActiveIn(reasons: Map<AnyActorRef, Error> | undefined): [AnyActorRef, Error] | undefined {
  for (const entry of reasons ?? []) {
    if (!hasEnded(entry[0])) return entry;
    reasons!.delete(entry[0]);
  }
  return undefined;
}
