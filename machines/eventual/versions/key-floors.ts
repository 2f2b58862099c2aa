import type { Dot } from './causality.ts';
import { counterOf, covers, mergeClocks, NO_CLOCK, type VectorClock } from './vector-clock.ts';

/** A session remembers at least this many of the keys that it has read last, and at most twice as many. */
export const KEY_FLOORS_MIN = 4096;

/** The state of a server at a read. */
export interface ReadBasis {
  /** The writes that the server had applied. */
  readonly applied: VectorClock;
  /** Covers the removed tombstones that may be the reason for the results. `applied` covers all that they supersede. */
  readonly floor: VectorClock;
}

interface KeyFloor extends ReadBasis {
  /** The put that the last read has returned. */
  readonly shown: Dot | undefined;
}

/**
 * Tracks a session's dependencies on tombstones that were removed before it read. A server does not know the keys of
 * those tombstones, so any of them may explain the result of a read. If the session's past included them all, the loss of one
 * would block every key. So the session keeps the floor with each key, and rejects only a value that one of those tombstones
 * may have superseded.
 */
export class KeyFloors {
  #recent = new Map<string, KeyFloor>();
  #older = new Map<string, KeyFloor>();

  /** Returns whether the session may see a put on a server that has applied the given writes. */
  allows(key: string, shown: Dot | undefined, applied: VectorClock): boolean {
    const known = this.#find(key);
    if (known === undefined || shown === undefined || covers(applied, known.floor)) return true;
    const isSamePut = known.shown?.origin === shown.origin && known.shown.counter === shown.counter;
    return isSamePut || counterOf(known.applied, shown.origin) < shown.counter;
  }

  /** Records a read that the session has accepted. */
  note(key: string, shown: Dot | undefined, { applied, floor }: ReadBasis): void {
    const known = this.#find(key);
    if (known === undefined && floor.length === 0) return;
    this.#older.delete(key);
    this.#recent.set(key, {
      shown,
      applied: mergeClocks(applied, known?.applied ?? NO_CLOCK),
      floor: mergeClocks(floor, known?.floor ?? NO_CLOCK),
    });
  }

  /** Forgets the oldest keys if there are too many. Returns their floors, which the session's past must include instead. */
  trim(): VectorClock {
    if (this.#recent.size < KEY_FLOORS_MIN) return NO_CLOCK;
    const forgotten = this.#older.values().reduce((clock, { floor }) => mergeClocks(clock, floor), NO_CLOCK);
    this.#older = this.#recent;
    this.#recent = new Map();
    return forgotten;
  }

  #find(key: string): KeyFloor | undefined {
    return this.#recent.get(key) ?? this.#older.get(key);
  }
}
