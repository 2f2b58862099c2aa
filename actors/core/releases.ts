import type { Envelope } from './address.ts';
import { nodeOf } from './address.ts';
import { isClients } from './host.ts';

interface Countdown {
  left: number;
  readonly counts: (envelope: Envelope) => boolean;
  readonly reached: () => void;
}

/**
 * The messages that a turn sends once it is on disk: immediately (`durable`), or with the next frame to the
 * same node (`lazy`).
 */
export interface Departures {
  readonly durable: readonly Envelope[];
  readonly lazy: readonly Envelope[];
  /** Called when this turn and all earlier turns are durable. */
  readonly afterwards?: (() => void) | undefined;
}

interface HeldTurn extends Departures {
  flushed: boolean;
}

/**
 * Step 4 of a turn: sends envelopes in turn order, with one frame per destination. A turn that wrote waits
 * for its flush, and every turn waits for the turns before it.
 */
export class Releases {
  readonly #post: (destination: string, envelopes: readonly Envelope[]) => void;
  readonly #linger: () => void;
  /** Lazy envelopes that are ready to be sent, by destination. */
  readonly #lingering = new Map<string, Envelope[]>();
  #held: HeldTurn[] = [];
  #countdown: Countdown | undefined;
  #stopped = false;

  /**
   * @param linger Called when lazy envelopes are waiting for a frame. It must schedule a call to
   * {@link sendLingering}.
   */
  constructor(post: (destination: string, envelopes: readonly Envelope[]) => void, linger: () => void) {
    this.#post = post;
    this.#linger = linger;
  }

  /** The envelopes that wait for a flush or for a frame. */
  get unsent(): Envelope[] {
    return [
      ...this.#lingering.values(),
      ...this.#held.flatMap(({ durable, lazy }) => [durable, lazy]),
    ].flat();
  }

  /** The number of held turns. */
  get waiting(): number {
    return this.#held.length;
  }

  /**
   * Holds a turn's envelopes. If the turn wrote anything, the caller must call the returned function when its
   * flush completes.
   */
  hold({ durable, lazy, afterwards }: Departures, writes: boolean): () => void {
    if (!writes && durable.length === 0 && lazy.length === 0 && afterwards === undefined) return () => {};
    const turn: HeldTurn = { durable, lazy, afterwards, flushed: !writes };
    this.#held.push(turn);
    return () => {
      turn.flushed = true;
      this.#releaseFlushed();
    };
  }

  /** Sends the `durable` envelopes now, and queues the `lazy` ones. */
  release({ durable, lazy }: Departures): void {
    for (const envelope of lazy) this.#keep(envelope);
    if (durable.length > 0) this.#send(this.#lingering.size === 0 ? durable : this.#withLingering(durable));
    if (this.#lingering.size > 0) this.#linger();
  }

  /** Sends the lazy envelopes that no other frame has picked up. */
  sendLingering(): void {
    const envelopes = [...this.#lingering.values()].flat();
    this.#lingering.clear();
    this.#send(envelopes);
  }

  #keep(envelope: Envelope): void {
    const destination = nodeOf(envelope.to);
    const lingering = this.#lingering.get(destination);
    if (lingering === undefined) this.#lingering.set(destination, [envelope]);
    else lingering.push(envelope);
  }

  /** Prepends the queued lazy envelopes for the same destinations, which are older. */
  #withLingering(envelopes: readonly Envelope[]): readonly Envelope[] {
    const joining: Envelope[] = [];
    for (const destination of new Set(envelopes.map(({ to }) => nodeOf(to)))) {
      joining.push(...(this.#lingering.get(destination) ?? []));
      this.#lingering.delete(destination);
    }
    return [...joining, ...envelopes];
  }

  #send(envelopes: readonly Envelope[]): void {
    if (this.#stopped) return;
    const allowed = this.#countdown === undefined ? envelopes : this.#countDown(this.#countdown, envelopes);
    const frames = new Map<string, Envelope[]>();
    for (const envelope of allowed) {
      const destination = nodeOf(envelope.to);
      const frame = frames.get(destination);
      if (frame === undefined) frames.set(destination, [envelope]);
      else frame.push(envelope);
    }
    // Send to clients first, because each post may wake a thread that preempts this one.
    for (const [destination, frame] of frames) if (isClients(destination)) this.#post(destination, frame);
    for (const [destination, frame] of frames) if (!isClients(destination)) this.#post(destination, frame);
    if (this.#stopped) this.#countdown?.reached();
  }

  /**
   * Stops sending permanently after `count` more envelopes that satisfy `counts`, and calls `reached` once
   * they are sent. If `count` is 0, stops just before the next such envelope.
   */
  stopAfter(count: number, counts: (envelope: Envelope) => boolean, reached: () => void): void {
    this.#countdown = { left: count, counts, reached };
  }

  #releaseFlushed(): void {
    let done = 0;
    while (this.#held[done]?.flushed === true) done += 1;
    // Everything that this flush releases shares one frame per destination.
    const free = this.#held.splice(0, done);
    this.release({ durable: free.flatMap(({ durable }) => durable), lazy: free.flatMap(({ lazy }) => lazy) });
    for (const { afterwards } of free) afterwards?.();
  }

  #countDown(countdown: Countdown, envelopes: readonly Envelope[]): readonly Envelope[] {
    for (let index = 0; index < envelopes.length; index++) {
      if (!countdown.counts(envelopes[index]!)) continue;
      const isOneTooMany = countdown.left === 0;
      countdown.left -= 1;
      if (countdown.left > 0) continue;
      this.#stopped = true;
      return envelopes.slice(0, isOneTooMany ? index : index + 1);
    }
    return envelopes;
  }
}
