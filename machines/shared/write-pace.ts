import { PRIVATE_STATE } from '../../actors/support/private-state.ts';

/** The write-behind settings of a store whose changes are first recorded in a journal. */
export interface PaceSettings {
  /** The normal delay before changes are written to the store. */
  readonly writeBehindMs: number;
  /**
   * The maximum delay under heavy load. A load counts as heavy while more than 0.5 MB of data changes per
   * second.
   */
  readonly writeBehindMsMax: number;
  /**
   * Changes are written as soon as they reach this size. The journal keeps every change to a record, whereas
   * the store receives only the last one. So the store is also written when the changes in the journal reach
   * four times this size.
   */
  readonly writeBehindBytes: number;
}

/** A load counts as heavy from half a megabyte of changes per second. */
const HEAVY_BYTES_PER_MS = 512;
/** A heavy load is over when nothing has changed for this long. Brief disk stalls are shorter than this. */
const QUIET_MS = 200;
/**
 * The journal retains every change until the store is written. This limits their total size, as a multiple of
 * `writeBehindBytes`.
 */
const CHANGED_PER_DIRTY_MAX = 4;

/**
 * Decides after each `writeBehindMs` interval whether to write a store. Under heavy load it postpones the
 * write, because only the last change to a record is written and records share the cost of their pages.
 * `changedBytes` counts all changes since the last write.
 */
export class WritePace {
  /** The number of intervals started. `#quietIntervals` counts those since the last change. */
  #intervals = 0;
  #quietIntervals = 0;
  #changedBytes = 0;

  get [PRIVATE_STATE](): unknown {
    return [this.#intervals, this.#quietIntervals];
  }

  beginInterval(changedBytes: number): void {
    this.#intervals += 1;
    this.#quietIntervals = changedBytes === this.#changedBytes ? this.#quietIntervals + 1 : 0;
    this.#changedBytes = changedBytes;
  }

  /** Returns whether the store should be written. Call this at the end of an interval. */
  isDue(changedBytes: number, { writeBehindMs, writeBehindMsMax, writeBehindBytes }: PaceSettings): boolean {
    const waitedMs = this.#intervals * writeBehindMs;
    const quietMs = changedBytes === this.#changedBytes ? (this.#quietIntervals + 1) * writeBehindMs : 0;
    return (
      writeBehindMs === 0 ||
      changedBytes < waitedMs * HEAVY_BYTES_PER_MS ||
      quietMs >= QUIET_MS ||
      waitedMs + writeBehindMs > writeBehindMsMax ||
      changedBytes > writeBehindBytes * CHANGED_PER_DIRTY_MAX
    );
  }

  /** Resets the counters when a store write starts. */
  reset(): void {
    this.#intervals = 0;
    this.#quietIntervals = 0;
    this.#changedBytes = 0;
  }
}
