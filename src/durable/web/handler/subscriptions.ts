import { keyOf, uniqueName } from '../../messages/addresses.ts';
import type { ActorReference } from '../../references/actor-reference.ts';
import { HEARTBEAT_MS } from '../protocol.ts';
import type { Message } from './event-streams.ts';
import { Refusal } from './failures.ts';
import type { Source } from './sources.ts';

/** An actor whose streams have been idle for this long is checked. */
const PROBE_MS = 2 * HEARTBEAT_MS;

/** The subscriptions to one actor. */
interface Followed {
  readonly stops: Set<() => void>;
  readonly probe: NodeJS.Timeout;
}

/** Limits the subscriptions of one handler, whether or not they share a connection. */
export class Subscriptions {
  readonly #countMax: number;
  readonly #byActor = new Map<string, Followed>();
  #count = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  get isFull(): boolean {
    return this.#count >= this.#countMax;
  }

  /**
   * Yields the messages of a source, and returns true if the actor has finished. Returns false if the signal is aborted,
   * or if the actor can no longer be reached. A source waits silently through an outage, but a new subscription fails, or
   * reaches another replica.
   *
   * @throws Refusal if there are too many subscriptions, or the source has no first message in time.
   */
  async *follow(actor: ActorReference, source: Source, given: AbortSignal): AsyncGenerator<Message, boolean> {
    if (this.isFull) throw new Refusal('SYNOD_OVERLOADED');
    const stopper = new AbortController();
    const { signal } = stopper;
    const messages = source(signal);
    const stop = (): void => stopper.abort();
    const deadline = setTimeout(stop, HEARTBEAT_MS);
    const { probe, remove } = this.#add(actor, stop);
    // A reader that has stalled never resumes this generator, so `finally` cannot do this.
    signal.addEventListener('abort', () => {
      remove();
      clearTimeout(deadline);
      given.removeEventListener('abort', stop);
      void messages.return(false);
    });
    given.addEventListener('abort', stop);
    if (given.aborted) stop();
    try {
      for (let isFirst = true; ; isFirst = false) {
        const next = await messages.next().catch((error: unknown) => {
          if (!signal.aborted) throw error;
          return { done: true, value: false } as const;
        });
        if (next.done && !next.value && isFirst) throw new Refusal('SYNOD_TIMEOUT');
        if (next.done) return next.value;
        clearTimeout(deadline);
        if (!signal.aborted) probe.refresh();
        yield next.value;
      }
    } finally {
      stop();
    }
  }

  #add(actor: ActorReference, stop: () => void): { probe: NodeJS.Timeout; remove(): void } {
    const name = uniqueName(keyOf(actor));
    const stopAll = (): void => {
      for (const stop of followed.stops) stop();
    };
    const followed: Followed = this.#byActor.get(name) ?? {
      stops: new Set(),
      probe: setInterval(() => actor.getSnapshot().catch(stopAll), PROBE_MS),
    };
    const { stops, probe } = followed;
    this.#byActor.set(name, followed);
    this.#count += 1;
    stops.add(stop);
    const remove = (): void => {
      this.#count -= 1;
      stops.delete(stop);
      if (stops.size > 0) return;
      clearInterval(probe);
      this.#byActor.delete(name);
    };
    return { probe, remove };
  }
}
