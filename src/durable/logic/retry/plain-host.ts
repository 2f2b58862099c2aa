import type { AnyActorRef, EventObject } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import { currentDateMs } from '../../../../actors/platform/real-time.ts';
import { clockOf } from '../../../../actors/xstate/actors.ts';
import type { AttemptHost, DueAttempt, LimitedAttempt, PromiseCreator } from './attempt-host.ts';
import { RateWindow } from './rate-window.ts';
import { Semaphore, type SemaphoreLimits } from './semaphore.ts';

interface Ticket extends LimitedAttempt {
  readonly actor: AnyActorRef;
  readonly semaphore: LocalSemaphore;
}

/** A semaphore whose rate is counted in memory. */
class LocalSemaphore extends Semaphore<Ticket> {
  readonly window: RateWindow;
  readonly total: LocalSemaphore | undefined;
  cancelTimer: Cancel | undefined;

  constructor({ rate }: SemaphoreLimits, total?: LocalSemaphore) {
    super(ownLimits, total);
    this.window = new RateWindow(rate?.perMs ?? 0);
    this.total = total;
  }
}

/** Without a machines module, a declared queue has no limits. */
const ownLimits = (ticket: Ticket): SemaphoreLimits => ticket;

/** Runs the attempts of one `withRetry` logic under XState's own `createActor`. */
export class PlainHost implements AttemptHost {
  readonly hasUnstoredValues = false;
  readonly #semaphores = new Map<string | undefined, LocalSemaphore>();
  #total: LocalSemaphore | undefined;
  /** The number of semaphores at which to remove the idle ones. Timers for that would keep the process alive. */
  #sweepSize = 0;

  after(actor: AnyActorRef, ms: number, run: () => void): Cancel {
    const clock = clockOf(actor);
    const { setTimeout: start, clearTimeout: clear } = clock;
    const timer: unknown = start.call(clock, run, Math.min(ms, DELAY_MS_MAX));
    return () => clear.call(clock, timer);
  }

  post(actor: AnyActorRef, event: EventObject): void {
    actor.send(event);
  }

  acquire(actor: AnyActorRef, request: LimitedAttempt): Cancel {
    const semaphore = this.#semaphores.get(request.key) ?? this.#addSemaphore(actor, request);
    const ticket = { ...request, actor, semaphore };
    const grantSoon = (): void => this.#grantSoon(semaphore);
    semaphore.enqueue(ticket);
    grantSoon();
    return () => {
      semaphore.remove(ticket);
      grantSoon();
    };
  }

  /** XState does not persist timers, so the back-off starts again. */
  resumeBackOff(_actor: AnyActorRef, schedule: () => void): void {
    schedule();
  }

  call(create: PromiseCreator, args: Parameters<PromiseCreator>[0]): unknown {
    return create(args);
  }

  /** Only a snapshot can show an interruption. */
  countInterruptions(_actor: AnyActorRef, { saved }: DueAttempt): number {
    return saved === undefined ? 0 : saved.interruptions + Number(saved.hasStarted);
  }

  // Plain XState has no declared queues, stores nothing, moves no actor, and has no observers of attempts.

  hasPlace(): boolean {
    return false;
  }

  checkQueue(): void {}
  noteUnlimited(): void {}
  hold(): undefined {}
  noteStart(): void {}
  storeStart(): undefined {}
  traceAttempt(): undefined {}
  noteFailure(): void {}

  redact(error: unknown): unknown {
    return error;
  }

  #addSemaphore(actor: AnyActorRef, request: LimitedAttempt): LocalSemaphore {
    const { key, total } = request;
    if (this.#semaphores.size >= this.#sweepSize) {
      const nowMs = timeOf(actor);
      for (const [other, semaphore] of this.#semaphores)
        if (semaphore.isEmpty && (semaphore.window.endMs ?? nowMs) <= nowMs) this.#semaphores.delete(other);
      this.#sweepSize = 2 * this.#semaphores.size;
    }
    if (total !== undefined) this.#total ??= new LocalSemaphore(total);
    const semaphore = new LocalSemaphore(request, total && this.#total);
    this.#semaphores.set(key, semaphore);
    return semaphore;
  }

  #grantSoon(semaphore: LocalSemaphore): void {
    void Promise.resolve().then(() => this.#grant(semaphore));
  }

  #grant(semaphore: LocalSemaphore): void {
    semaphore.cancelTimer?.();
    semaphore.cancelTimer = undefined;
    // The keys that have changed together are all considered before their total grants a permit.
    if (semaphore.total !== undefined) this.#grantSoon(semaphore.total);
    const actor = semaphore.first?.actor;
    if (actor === undefined) return;
    const dueMs = semaphore.grant(semaphore.window, timeOf(actor), (ticket) => {
      const counting = [ticket.semaphore, ticket.semaphore.total].filter((each) => each?.noteStart(ticket));
      ticket.start();
      for (const each of counting) each!.window.add(timeOf(actor), 1);
      if (ticket.semaphore !== semaphore) this.#grant(ticket.semaphore);
    });
    if (dueMs === undefined) return;
    semaphore.cancelTimer = this.after(actor, Math.max(0, dueMs - timeOf(actor)), () =>
      this.#grant(semaphore),
    );
  }
}

/** Returns the time that belongs to an actor's timers. Of XState's clocks, only the simulated one has its own. */
export function timeOf(actor: AnyActorRef): number {
  return (clockOf(actor) as { now?(): number }).now?.() ?? currentDateMs();
}

/** XState's default clock fires longer delays immediately. */
export const DELAY_MS_MAX: number = 2 ** 31 - 1;
