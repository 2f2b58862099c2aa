/**
 * - `step`: held while the marked load or event of a suspect runs. Batches share it.
 * - `spacing`: held from the start of a suspect's promises until those of the next suspect may start.
 */
export type Lock = 'step' | 'spacing';

const LOCKS: Readonly<Record<Lock, number>> = { step: 0, spacing: 1 };
const FREE = 0;
/** The positions among the slots of each shard, which follow the locks. */
const SLOTS = { hasRun: 0, rivals: 1, isSharing: 2, isWaiting: 3, hasTrials: 4 } as const;
const SLOTS_PER_SHARD = 5;
const FIRST_SLOT = 2;

/** Returns the memory that the shards of one process share, even if they run on different threads. */
export function trialMemory(shards: number): SharedArrayBuffer {
  return new SharedArrayBuffer((FIRST_SLOT + SLOTS_PER_SHARD * shards) * Int32Array.BYTES_PER_ELEMENT);
}

/** Coordinates the trials of the shards in one process, because a death ends all of them. */
export class TrialLocks {
  /** Whether the shard has run in this process before, which has therefore survived that run. */
  readonly hasRunBefore: boolean;
  #slots: Int32Array;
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
    this.#set('rivals', count);
  }

  /** The number of suspects in the process that need the spacing lock. */
  get rivals(): number {
    return this.#sum('rivals');
  }

  /** The number of shards that may run in the process. */
  get shards(): number {
    return (this.#slots.length - FIRST_SLOT) / SLOTS_PER_SHARD;
  }

  /** Notes that this shard has trials. Returns whether the process had none. */
  noteTrials(): boolean {
    if (Atomics.load(this.#slots, this.#own + SLOTS.hasTrials) === 1) return false;
    const isFirst = this.#sum('hasTrials') === 0;
    this.#set('hasTrials', 1);
    return isFirst;
  }

  /** Returns whether this shard may begin a batch. It then shares the step lock until {@link unshare}. */
  share(): boolean {
    // Each side writes before it reads, so that at least one of two threads sees the other.
    const before = Atomics.exchange(this.#slots, this.#own + SLOTS.isSharing, 1);
    if (Atomics.load(this.#slots, LOCKS.step) === FREE) return true;
    this.#set('isSharing', before);
    return false;
  }

  unshare(): void {
    this.#set('isSharing', 0);
  }

  /** While a batch is waiting, no further suspect gets the step lock, so that neither side starves. */
  setWaiting(isWaiting: boolean): void {
    this.#set('isWaiting', Number(isWaiting));
  }

  /** Returns whether a suspect of this shard may run. The shard keeps the step lock while running batches finish. */
  takeAlone(): boolean {
    if (Atomics.load(this.#slots, LOCKS.step) !== this.#own && this.#sum('isWaiting') > 0) return false;
    return this.take('step') && this.#sum('isSharing') === 0;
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
    for (const slot of ['rivals', 'isSharing', 'isWaiting', 'hasTrials'] as const) this.#set(slot, 0);
  }

  /** Leaves for good. Later calls use private memory, so that a run which has ended cannot hold a lock of the process. */
  close(): void {
    this.leave();
    this.#slots = new Int32Array(this.#slots.length);
  }

  #set(slot: keyof typeof SLOTS, value: number): void {
    Atomics.store(this.#slots, this.#own + SLOTS[slot], value);
  }

  #sum(slot: keyof typeof SLOTS): number {
    let sum = 0;
    for (let index = FIRST_SLOT + SLOTS[slot]; index < this.#slots.length; index += SLOTS_PER_SHARD)
      sum += Atomics.load(this.#slots, index);
    return sum;
  }
}
