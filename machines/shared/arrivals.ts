import { PriorityQueue } from './priority-queue.ts';

/** Reservations are divided among this many groups, so that a large batch rarely delays an unrelated one. */
export const ARRIVAL_GROUPS = 1024;

/** Returns the memory through which the threads of a process share their {@link Arrivals}. */
export function arrivalMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer((1 + ARRIVAL_GROUPS) * BigInt64Array.BYTES_PER_ELEMENT);
}

/** Gives each arrival a time of its own, because the wall clock does not order those within one millisecond. */
export class Arrivals {
  readonly #timeMs: () => number;
  readonly #lastMicroseconds: BigInt64Array;
  /** The earliest reservation of each group, or 0. */
  readonly #reservedMicroseconds: BigInt64Array;
  readonly #reserved = new Map<number, PriorityQueue<number>>();

  constructor(timeMs: () => number, memory: SharedArrayBuffer = arrivalMemory()) {
    this.#timeMs = timeMs;
    this.#lastMicroseconds = new BigInt64Array(memory, 0, 1);
    this.#reservedMicroseconds = new BigInt64Array(memory, BigInt64Array.BYTES_PER_ELEMENT);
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

  /** Returns the time for an operation that has yet to arrive. Only one of the instances that share a memory may call this. */
  reserveMs(group: number): number {
    const reservedMs = this.nextMs();
    if (!this.#reserved.has(group)) this.#reserved.set(group, new PriorityQueue());
    this.#reserved.get(group)!.add(reservedMs, reservedMs);
    this.#publish(group);
    return reservedMs;
  }

  /** Ends a reservation, because its operation has arrived or was given up. */
  release(group: number, reservedMs: number): void {
    if (this.#reserved.get(group)?.delete(reservedMs)) this.#publish(group);
  }

  /** Returns `Infinity` if the group has no reservation. */
  earliestReservedMs(group: number): number {
    return Number(Atomics.load(this.#reservedMicroseconds, group)) / 1000 || Number.POSITIVE_INFINITY;
  }

  #publish(group: number): void {
    const { first = 0 } = this.#reserved.get(group)!;
    Atomics.store(this.#reservedMicroseconds, group, BigInt(Math.round(first * 1000)));
  }
}
