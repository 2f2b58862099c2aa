import type { AnyActorRef, EventObject } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import { currentDateMs } from '../../../../actors/platform/real-time.ts';
import { clockOf } from '../../../../actors/xstate/actors.ts';
import type { AttemptHost, PermitRequest } from './attempt-host.ts';
import { Quota, type QuotaLimits } from './quota.ts';
import { RateWindow } from './rate-window.ts';

interface Ticket extends PermitRequest {
  readonly actor: AnyActorRef;
  readonly pool: Pool;
}

interface Pool {
  readonly quota: Quota<Ticket>;
  readonly window: RateWindow;
  readonly total?: Pool | undefined;
  cancelTimer?: Cancel | undefined;
}

/** Without a machines module, a declared queue has no limits. */
const ownLimits = (ticket: Ticket): QuotaLimits => ticket;

/** Runs the attempts of one `withRetry` logic under XState's own `createActor`. */
export class PlainHost implements AttemptHost {
  readonly #pools = new Map<string | undefined, Pool>();
  #total: Pool | undefined;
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
    const pool = this.#pools.get(request.key) ?? this.#addPool(actor, request);
    const ticket = { ...request, actor, pool };
    const grantSoon = (): void => this.#grantSoon(pool);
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

  #addPool(actor: AnyActorRef, { key, rate, total: limits }: PermitRequest): Pool {
    if (this.#pools.size >= this.#sweepSize) {
      const nowMs = timeOf(actor);
      for (const [other, { quota, window }] of this.#pools)
        if (quota.isEmpty && (window.endMs ?? nowMs) <= nowMs) this.#pools.delete(other);
      this.#sweepSize = 2 * this.#pools.size;
    }
    this.#total ??= limits && {
      quota: new Quota(ownLimits),
      window: new RateWindow(limits.rate?.perMs ?? 0),
    };
    const total = limits && this.#total;
    const pool = {
      quota: new Quota(ownLimits, total?.quota),
      window: new RateWindow(rate?.perMs ?? 0),
      total,
    };
    this.#pools.set(key, pool);
    return pool;
  }

  #grantSoon(pool: Pool): void {
    void Promise.resolve().then(() => this.#grant(pool));
  }

  #grant(pool: Pool): void {
    const { quota, window } = pool;
    pool.cancelTimer?.();
    pool.cancelTimer = undefined;
    // The keys that have changed together are all considered before their total grants a permit.
    if (pool.total !== undefined) this.#grantSoon(pool.total);
    const actor = quota.first?.actor;
    if (actor === undefined) return;
    const dueMs = quota.grant(window, timeOf(actor), (ticket) => {
      const counting = [ticket.pool, ticket.pool.total].filter((each) => each?.quota.noteStart(ticket));
      ticket.start();
      for (const each of counting) each!.window.add(timeOf(actor), 1);
      if (ticket.pool !== pool) this.#grant(ticket.pool);
    });
    if (dueMs === undefined) return;
    pool.cancelTimer = this.after(actor, Math.max(0, dueMs - timeOf(actor)), () => this.#grant(pool));
  }
}

/** Returns the time that belongs to an actor's timers. Of XState's clocks, only the simulated one has its own. */
export function timeOf(actor: AnyActorRef): number {
  return (clockOf(actor) as { now?(): number }).now?.() ?? currentDateMs();
}

/** XState's default clock fires longer delays immediately. */
export const DELAY_MS_MAX: number = 2 ** 31 - 1;
