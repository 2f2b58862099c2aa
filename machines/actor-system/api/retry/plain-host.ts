import type { AnyActorRef, EventObject } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import { currentDateMs } from '../../../../actors/platform/real-time.ts';
import { clockOf } from '../../../../actors/xstate/actors.ts';
import type { AttemptHost, PermitRequest } from './attempt-host.ts';
import { Quota } from './quota.ts';
import { RateWindow } from './rate-window.ts';

interface Ticket extends PermitRequest {
  readonly actor: AnyActorRef;
}

interface Pool {
  readonly quota: Quota<Ticket>;
  readonly window: RateWindow;
  cancelTimer?: Cancel | undefined;
}

/** Runs the attempts of one `withRetry` logic under XState's own `createActor`. */
export class PlainHost implements AttemptHost {
  readonly #pools = new Map<string | undefined, Pool>();
  /** The number of pools at which to remove the idle ones. Timers for that would keep the process alive. */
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

  acquire(actor: AnyActorRef, request: PermitRequest): Cancel {
    const ticket = { ...request, actor };
    const pool = this.#pools.get(request.key) ?? this.#addPool(ticket);
    const grantSoon = () => void Promise.resolve().then(() => this.#grant(pool));
    pool.quota.enqueue(ticket);
    grantSoon();
    return () => {
      pool.quota.remove(ticket);
      grantSoon();
    };
  }

  /** XState does not persist timers, so the back-off starts again. */
  resumeBackOff(_actor: AnyActorRef, schedule: () => void): void {
    schedule();
  }

  #addPool({ actor, key, rate }: Ticket): Pool {
    if (this.#pools.size >= this.#sweepSize) {
      const nowMs = timeOf(actor);
      for (const [other, { quota, window }] of this.#pools)
        if (quota.isEmpty && (window.endMs ?? nowMs) <= nowMs) this.#pools.delete(other);
      this.#sweepSize = 2 * this.#pools.size;
    }
    const pool = { quota: new Quota<Ticket>(), window: new RateWindow(rate?.perMs ?? 0) };
    this.#pools.set(key, pool);
    return pool;
  }

  #grant(pool: Pool): void {
    const { quota, window } = pool;
    pool.cancelTimer?.();
    pool.cancelTimer = undefined;
    const actor = quota.first?.actor;
    if (actor === undefined) return;
    const dueMs = quota.grant(window, timeOf(actor), (ticket) => {
      const counts = quota.noteStart(ticket);
      ticket.start();
      if (counts) window.add(timeOf(actor), 1);
    });
    if (dueMs !== undefined)
      pool.cancelTimer = this.after(actor, Math.max(0, dueMs - timeOf(actor)), () => this.#grant(pool));
  }
}

/** Returns the time that belongs to an actor's timers. Of XState's clocks, only the simulated one has its own. */
export function timeOf(actor: AnyActorRef): number {
  return (clockOf(actor) as { now?(): number }).now?.() ?? currentDateMs();
}

/** XState's default clock fires longer delays immediately. */
export const DELAY_MS_MAX: number = 2 ** 31 - 1;
