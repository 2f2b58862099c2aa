import type { AnyActorRef, EventObject } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import { clockOf } from '../../../../actors/xstate/actors.ts';
import type { AttemptHost } from './attempt-host.ts';

interface Request {
  readonly start: () => void;
}

/** Runs the attempts of one `withRetry` logic under XState's own `createActor`. */
export class PlainHost implements AttemptHost {
  /** In order of arrival. */
  readonly #waiting = new Set<Request>();
  readonly #holding = new Set<Request>();

  after(actor: AnyActorRef, ms: number, run: () => void): Cancel {
    const clock = clockOf(actor);
    const { setTimeout: start, clearTimeout: clear } = clock;
    const timer: unknown = start.call(clock, run, Math.min(ms, DELAY_MS_MAX));
    return () => clear.call(clock, timer);
  }

  post(actor: AnyActorRef, event: EventObject): void {
    actor.send(event);
  }

  acquire(_actor: AnyActorRef, _attempt: number, limit: number, start: () => void): Cancel {
    const request = { start };
    const grantSoon = () => void Promise.resolve().then(() => this.#grant(limit));
    this.#waiting.add(request);
    grantSoon();
    return () => {
      this.#waiting.delete(request);
      if (this.#holding.delete(request)) grantSoon();
    };
  }

  /** XState does not persist timers, so the back-off starts again. */
  resumeBackOff(_actor: AnyActorRef, schedule: () => void): void {
    schedule();
  }

  #grant(limit: number): void {
    for (const request of this.#waiting) {
      if (this.#holding.size >= limit) return;
      this.#waiting.delete(request);
      this.#holding.add(request);
      request.start();
    }
  }
}

/** XState's default clock fires longer delays immediately. */
const DELAY_MS_MAX = 2 ** 31 - 1;
