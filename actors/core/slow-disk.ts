import type { ResponseTimes } from './response-times.ts';
import type { Clock } from './world.ts';

/** A shorter flush is never slow, because a change of the leader would cost more than it saves. */
const SLOW_MS_MIN = 25;
/** A flush is slow if it takes this many times as long as a round trip to a majority and their flushes. */
const SLOW_FACTOR = 4;
/** How long a disk must be slow without interruption. The time doubles whenever that has led to a handover. */
const PATIENCE_MS = { min: 750, max: 48_000 };
/** A peer that has been silent for longer may be waiting for its own disk. */
const SILENT_MS_MAX = 250;

const NO_NODES: readonly string[] = [];

/** Detects that a node's disk is much slower than those of a majority, so that the node should not be the leader. */
export class SlowDisk {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #times: ResponseTimes;
  readonly #voters: () => readonly string[];
  /** The time spent in consecutive slow flushes, up to `#countedMs`. */
  #slowMs = 0;
  #countedMs = Number.NEGATIVE_INFINITY;
  #lastFlushMs = 0;
  #patienceMs = PATIENCE_MS.min;

  /** @param voters Returns the nodes that count towards a majority, including this one. */
  constructor(clock: Pick<Clock, 'now'>, times: ResponseTimes, voters: () => readonly string[]) {
    this.#clock = clock;
    this.#times = times;
    this.#voters = voters;
  }

  /** The much faster peers, if they are a majority and the disk has been slow for long enough. Otherwise empty. */
  get successors(): readonly string[] {
    const flushingMs = this.#diskMs;
    if (this.#slowMs + this.#uncountedMs(flushingMs) < this.#patienceMs) return NO_NODES;
    return this.#majorityFasterThan(Math.max(flushingMs, this.#lastFlushMs));
  }

  /**
   * Returns the response time of a leader, without the part that only a slow disk explains. A leader whose disk has
   * stopped may fall silent before it can hand over.
   */
  toleratedMsOf(leader: string): number {
    const times = this.#times;
    const roundTripMs = times.roundTripMsOf(leader);
    const flushMsMax = Math.max(SILENT_MS_MAX, SLOW_FACTOR * (roundTripMs + times.flushMs));
    return Math.min(times.responseMsOf(leader), roundTripMs + flushMsMax);
  }

  /** Call this before the oldest flush ends in the response times. */
  endFlush(): void {
    const durationMs = this.#diskMs;
    this.#lastFlushMs = durationMs;
    if (this.#majorityFasterThan(durationMs).length === 0) {
      this.#slowMs = 0;
      this.#patienceMs = PATIENCE_MS.min;
      return;
    }
    this.#slowMs += this.#uncountedMs(durationMs);
    this.#countedMs = this.#clock.now();
  }

  /** Delays the next handover. The successors may be unable to elect one of themselves, and elect this node again. */
  noteHandOver(): void {
    this.#slowMs = 0;
    this.#countedMs = this.#clock.now();
    this.#patienceMs = Math.min(2 * this.#patienceMs, PATIENCE_MS.max);
  }

  /** The time of the oldest flush so far. Only a long flush is worth reading the thread's busy time. */
  get #diskMs(): number {
    const { flushingMs } = this.#times;
    return flushingMs < SLOW_MS_MIN ? flushingMs : this.#times.diskMs;
  }

  /** Flushes overlap, so only the part after the previous slow flush counts. */
  #uncountedMs(durationMs: number): number {
    return durationMs < SLOW_MS_MIN ? 0 : Math.min(durationMs, this.#clock.now() - this.#countedMs);
  }

  #majorityFasterThan(flushMs: number): readonly string[] {
    if (flushMs < SLOW_MS_MIN) return NO_NODES;
    const times = this.#times;
    const voters = this.#voters();
    const faster = voters.filter((voter) => {
      const overdueMs = Math.max(0, times.silentMsOf(voter) - SILENT_MS_MAX);
      return SLOW_FACTOR * (times.responseMsOf(voter) + overdueMs) < flushMs;
    });
    return 2 * faster.length > voters.length ? faster : NO_NODES;
  }
}
