import { transitMs } from './client-messages.ts';

/** The limits of one sender, which it divides evenly among the shards, so that a silent shard holds up no other. */
const WINDOW = { countMin: 128, countMax: 8192, bytesMax: 16 * 1024 * 1024 };
/** However many shards there are, each may have this many operations in transit. */
const SHARE_MIN = 4;
const DOUBLINGS_MAX = 3;

/**
 * Returns the extra time to wait for a response to this many bytes before they are sent again. The other shards may put
 * as much on the same link, and each copy delays the response further, so the time doubles with each repetition.
 */
export function graceMs(bytes: number, shards: number, repeats: number): number {
  const shared = Math.max(bytes, Math.min(bytes * shards, WINDOW.bytesMax));
  return transitMs(shared) * 2 ** Math.min(repeats, DOUBLINGS_MAX);
}

/**
 * Limits the operations that a sender has passed to one receiver and that the receiver has not finished. The limit is
 * what the receiver finishes in a period, so it doubles with each round trip until operations wait for that long, and
 * it is small again after an outage.
 */
export class SendWindow {
  readonly countMax: number;
  /** The operation that reaches this size may exceed it. */
  readonly bytesMax: number;
  readonly #countMin: number;
  readonly #periodMs: number;
  /** The number of finished operations at `#atMs`. Each counts less with its age. */
  #finished = 0;
  #atMs = Number.NEGATIVE_INFINITY;

  constructor(shards: number, periodMs = 1000) {
    this.#countMin = Math.max(WINDOW.countMin / shards, SHARE_MIN);
    this.countMax = Math.max(WINDOW.countMax / shards, SHARE_MIN);
    this.bytesMax = WINDOW.bytesMax / shards;
    this.#periodMs = periodMs;
  }

  noteFinished(count: number, nowMs: number): void {
    this.#finished = this.#finishedAt(nowMs) + count;
    this.#atMs = nowMs;
  }

  /** Makes the window as small as after an outage. */
  reset(): void {
    this.#finished = 0;
  }

  /** Returns how many operations the receiver can be expected to finish in a period. */
  paceAt(nowMs: number): number {
    return this.#countMin + this.#finishedAt(nowMs);
  }

  /** Returns how many operations may be in transit. */
  countAt(nowMs: number): number {
    return Math.floor(Math.min(this.paceAt(nowMs), this.countMax));
  }

  #finishedAt(nowMs: number): number {
    return this.#finished * Math.exp((this.#atMs - nowMs) / this.#periodMs);
  }
}
