/**
 * - `step`: held while the marked load or event of a suspect runs.
 * - `spacing`: held from the start of a suspect's promises until those of the next suspect may start.
 */
export type Lock = 'step' | 'spacing';

const LOCKS: Readonly<Record<Lock, number>> = { step: 0, spacing: 1 };
const FREE = 0;
/** The positions among the slots of each shard, which follow the locks. */
const SLOTS = { hasRun: 0, rivals: 1 } as const;
const SLOTS_PER_SHARD = 2;
const FIRST_SLOT = 2;

/** Returns the memory that the shards of one process share, even if they run on different threads. */
export function trialMemory(shards: number): SharedArrayBuffer {
  return new SharedArrayBuffer((FIRST_SLOT + SLOTS_PER_SHARD * shards) * Int32Array.BYTES_PER_ELEMENT);
}

/** Coordinates the trials of the shards in one process, because a death ends all of them. */
export class TrialLocks {
  /** Whether the shard has run in this process before, which has therefore survived that run. */
  readonly hasRunBefore: boolean;
  readonly #slots: Int32Array;
  readonly #own: number;

  constructor(memory: SharedArrayBuffer, shard: number) {
    this.#slots = new Int32Array(memory);
    this.#own = FIRST_SLOT + SLOTS_PER_SHARD * shard;
    this.hasRunBefore = Atomics.exchange(this.#slots, this.#own + SLOTS.hasRun, 1) === 1;
    // The thread of an earlier run may have crashed.
    this.leave();
  }

  /** Sets the number of this shard's suspects that need the spacing lock. */
  setRivals(count: number): void {
    Atomics.store(this.#slots, this.#own + SLOTS.rivals, count);
  }

  /** The number of suspects in the process that need the spacing lock. */
  get rivals(): number {
    let sum = 0;
    for (let index = FIRST_SLOT + SLOTS.rivals; index < this.#slots.length; index += SLOTS_PER_SHARD)
      sum += Atomics.load(this.#slots, index);
    return sum;
  }

  /** Takes a lock if it is free, and returns whether this shard holds it. */
  take(lock: Lock): boolean {
    const holder = Atomics.compareExchange(this.#slots, LOCKS[lock], FREE, this.#own);
    return holder === FREE || holder === this.#own;
  }

  /** Releases a lock if this shard holds it. */
  release(lock: Lock): void {
    Atomics.compareExchange(this.#slots, LOCKS[lock], this.#own, FREE);
  }

  leave(): void {
    this.release('step');
    this.release('spacing');
    this.setRivals(0);
  }
}
