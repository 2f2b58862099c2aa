import type { AnyActorRef, EventObject } from 'xstate';
import type { Alarm, Cancel } from '../../../../actors/core/world.ts';
import { logicOf, scheduledEventsOf } from '../../../../actors/xstate/actors.ts';
import type { AttemptHost, AttemptTrace } from '../../api/retry/attempt-host.ts';
import type { Claim } from '../../messages/executor-messages.ts';
import type { ActorKey } from '../../messages/operations.ts';
import { machineOf } from '../../messages/operations.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import { staticPathOf } from './children.ts';
import type { Family, Input } from './family.ts';

export interface InstanceAttemptsOptions {
  readonly key: ActorKey;
  readonly logic: LogicLocator;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  arrived(input: Input): void;
  traceAttempt?(child: AnyActorRef, attempt: number): AttemptTrace;
}

interface Request {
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

  constructor(options: InstanceAttemptsOptions, family: Family) {
    this.#options = options;
    this.#family = family;
  }

  /** The attempts that hold a permit or are waiting for one, or undefined if there are none. */
  get claims(): Claim[] | undefined {
    return this.#requests.size === 0 ? undefined : Array.from(this.#requests.values(), ({ claim }) => claim);
  }

  /** Starts the attempt with this ticket, unless it was cancelled while the permit was in flight. */
  grant(ticket: string): void {
    const request = this.#requests.get(ticket);
    if (request === undefined) return;
    const { start } = request;
    request.start = undefined;
    start?.();
  }

  after(_child: AnyActorRef, ms: number, run: () => void): Cancel {
    return this.#options.alarm(this.#options.timeMs() + ms, run);
  }

  post(child: AnyActorRef, event: EventObject): void {
    this.#options.arrived(this.#family.inputOf(child, event, undefined));
  }

  traceAttempt(child: AnyActorRef, attempt: number): AttemptTrace | undefined {
    return this.#options.traceAttempt?.(child, attempt);
  }

  acquire(child: AnyActorRef, attempt: number, limit: number, start: () => void): Cancel {
    const ticket = `${this.#family.numberOf(child)}.${attempt}`;
    this.#requests.set(ticket, {
      claim: { ticket, pool: this.#poolOf(child), limit },
      start,
    });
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
