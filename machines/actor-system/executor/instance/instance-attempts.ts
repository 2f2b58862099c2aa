import { createHash } from 'node:crypto';
import type { AnyActorRef, EventObject } from 'xstate';
import type { Alarm, Cancel } from '../../../../actors/core/world.ts';
import { logicOf, scheduledEventsOf } from '../../../../actors/xstate/actors.ts';
import type {
  AttemptHost,
  AttemptTrace,
  FailedAttempt,
  PermitRequest,
  PromiseCreator,
} from '../../api/retry/attempt-host.ts';
import { resolveIn, type Scope } from '../../api/scope.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { machineOf } from '../../messages/addresses.ts';
import { type Claim, type Load, type State, ticketOf } from '../../messages/executor-messages.ts';
import { hasRate } from '../../messages/quota-messages.ts';
import { stepOf } from '../definitions/logic-kinds.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import { hasEnded, staticPathOf } from './children.ts';
import type { Family, Input } from './family.ts';
import type { Interception } from './interception.ts';

export interface InstanceAttemptsOptions {
  readonly key: ActorKey;
  readonly logic: LogicLocator;
  readonly alarm: Alarm;
  readonly interception?: Interception | undefined;
  readonly timeMs: () => number;
  /** See `DeliverTask.isRepeat` and `Load.unstarted`. */
  readonly isRepeat?: boolean;
  readonly unstarted?: ReadonlySet<string> | undefined;
  readonly remote?: Load['remote'];
  /** Whether attempts without limits must wait, because the actor is about to move. */
  readonly holdsAttempts?: boolean;
  attemptInterrupted?(): void;
  arrived(input: Input): void;
  /** Called after an attempt with a rate has started. */
  attemptStarted?(ticket: string): void;
  attemptFailed?(error: unknown, attempt: FailedAttempt): void;
  traceAttempt?(child: AnyActorRef, attempt: number): AttemptTrace;
}

/** The name of a quota is part of journal keys, so a longer one is replaced by its hash. */
const QUOTA_NAME_LENGTH_MAX = 128;

interface Request {
  readonly child: AnyActorRef;
  readonly claim: Claim;
  /** Undefined once the permit has been granted. */
  start: (() => void) | undefined;
}

/**
 * Hosts the `withRetry` children of an instance. It sends no message to acquire or release a permit. Instead,
 * each reported state lists the current claims, so a permit cannot outlive the state that needs it.
 */
export class InstanceAttempts implements AttemptHost {
  readonly #options: InstanceAttemptsOptions;
  readonly #family: Family;
  readonly #requests = new Map<string, Request>();
  /** The ids of the remote attempts by their tickets. */
  readonly #remoteIds: ReadonlyMap<string, string> | undefined;
  #held: Set<() => void> | undefined;

  constructor(options: InstanceAttemptsOptions, family: Family) {
    this.#options = options;
    this.#family = family;
    this.#remoteIds =
      options.remote &&
      new Map(options.remote.map(({ id, child, attempt }) => [ticketOf(child, attempt), id]));
  }

  /** The remote attempts for which a step is still waiting. */
  get remote(): State['remote'] {
    return this.#options.remote?.flatMap(({ id, child: number }) => {
      const child = this.#family.childNumbered(number);
      const step = child === undefined || hasEnded(child) ? undefined : stepOf(child);
      return step?.remoteId === id ? [{ id, isInterrupted: step.isInterrupted }] : [];
    });
  }

  /** Whether an attempt is held or remote. The actor must then be stored as due, or nothing might start that attempt. */
  get hasPending(): boolean {
    return Boolean(this.#held?.size || this.remote?.length);
  }

  remoteIdOf(child: AnyActorRef, attempt: number): string | undefined {
    return this.#remoteIds?.get(ticketOf(this.#family.numberOf(child), attempt));
  }

  hold(start: () => void): Cancel | undefined {
    if (!this.#options.holdsAttempts) return undefined;
    this.#held = (this.#held ?? new Set()).add(start);
    return () => void this.#held!.delete(start);
  }

  startHeld(): void {
    for (const start of this.#held ?? []) if (this.#held!.delete(start)) start();
  }

  noteInterruption(): void {
    this.#family.hasChanged = true;
    this.#options.attemptInterrupted?.();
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

  isRepeat(child: AnyActorRef, attempt: number, isRestored: boolean): boolean {
    const { isRepeat = false, unstarted } = this.#options;
    return isRestored ? !unstarted?.has(ticketOf(this.#family.numberOf(child), attempt)) : isRepeat;
  }

  /** Starts the attempt with this ticket, unless it was cancelled while the permit was in flight. */
  grant(ticket: string): void {
    const request = this.#requests.get(ticket);
    if (request === undefined) return;
    const { claim, start } = request;
    request.start = undefined;
    start?.();
    if (claim.quota !== undefined && hasRate(claim.quota)) this.#options.attemptStarted?.(ticket);
  }

  after(owner: AnyActorRef, delayMs: number, run: () => void): Cancel {
    const { key, interception, alarm, timeMs } = this.#options;
    return alarm(
      timeMs() + delayMs,
      () => interception?.holdsTimer(key, { kind: 'timeout', owner, delayMs }, run) || run(),
    );
  }

  call(create: PromiseCreator, args: Parameters<PromiseCreator>[0], attempt: Scope): unknown {
    const { key, interception } = this.#options;
    return resolveIn({ key, ...attempt }, () =>
      interception === undefined ? create(args) : interception.runPromise(key, create, args),
    );
  }

  noteFailure(error: unknown, attempt: FailedAttempt): void {
    this.#options.attemptFailed?.(error, attempt);
  }

  post(child: AnyActorRef, event: EventObject): void {
    this.#options.arrived(this.#family.inputOf(child, event, undefined));
  }

  traceAttempt(child: AnyActorRef, attempt: number): AttemptTrace | undefined {
    return this.#options.traceAttempt?.(child, attempt);
  }

  acquire(child: AnyActorRef, request: PermitRequest): Cancel {
    const { attempt, key, limitName, concurrencyMax: limit, rate, priority, isRepeat, start } = request;
    const ticket = ticketOf(this.#family.numberOf(child), attempt);
    const pool = limitName === undefined ? this.#poolOf(child) : `#${limitName}`;
    const total = request.total && { ...request.total, pool: quotaNameOf(pool) };
    const quota = { rate, ...(priority !== undefined && { priority }), ...(total && { total }) };
    // A key belongs to one total, so its name differs from that of the same key without a total.
    const claim: Claim =
      (key ?? rate ?? limitName ?? priority ?? total) === undefined
        ? { ticket, pool, limit, isRepeat }
        : {
            ticket,
            pool: total ? quotaNameOf(pool, 'total', key) : quotaNameOf(pool, key),
            limit,
            quota,
            isRepeat,
          };
    this.#requests.set(ticket, { child, claim, start });
    return () => void this.#requests.delete(ticket);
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

  /**
   * Returns a name for the child's logic that is the same on every executor: its location in the machines
   * module or, if the module does not reveal it, the position of the child.
   */
  #poolOf(child: AnyActorRef): string {
    const { key, logic } = this.#options;
    return logic.locationOf(logicOf(child)!).place || ['', machineOf(key), ...staticPathOf(child)].join('/');
  }
}

function quotaNameOf(...parts: (string | undefined)[]): string {
  const name = JSON.stringify(parts);
  return name.length <= QUOTA_NAME_LENGTH_MAX ? name : createHash('sha256').update(name).digest('base64url');
}
