/** Returns the memory through which the threads of a process share their {@link Arrivals}. */
export function arrivalMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT);
}

/** Gives each arrival a time of its own, because the wall clock does not order those within one millisecond. */
export class Arrivals {
  readonly #timeMs: () => number;
  readonly #lastMicroseconds: BigInt64Array;

  constructor(timeMs: () => number, memory: SharedArrayBuffer = arrivalMemory()) {
    this.#timeMs = timeMs;
    this.#lastMicroseconds = new BigInt64Array(memory);
  }

  /** Returns the current time, or the microsecond after the last result if that is later. */
  nextMs(): number {
    const now = BigInt(Math.floor(this.#timeMs() * 1000));
    for (;;) {
      const last = Atomics.load(this.#lastMicroseconds, 0);
      const next = now > last ? now : last + 1n;
      if (Atomics.compareExchange(this.#lastMicroseconds, 0, last, next) === last) return Number(next) / 1000;
    }
  }
}
