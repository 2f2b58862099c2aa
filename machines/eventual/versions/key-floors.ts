import type { Dot } from './causality.ts';
import { KeyFilter } from './key-filter.ts';
import { counterOf, covers, mergeClocks, NO_CLOCK, type VectorClock } from './vector-clock.ts';

/** A session has a separate floor for at least this many of the keys that it has read last, and for at most twice as many. */
export const KEY_FLOORS_MIN = 4096;

/** The state of a server at a read. */
export interface ReadBasis {
  /** The writes that the server had applied. */
  readonly applied: VectorClock;
  /** Covers the removed tombstones that may be the reason for the results. `applied` covers all that they supersede. */
  readonly floor: VectorClock;
}

interface KeyFloor extends ReadBasis {
  /** The puts that the last read has found, and that no earlier read rules out. */
  readonly puts: readonly Dot[];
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
  /** The keys that have left both maps. They share one floor, which covers the floor of each. */
  #oldest: { readonly keys: KeyFilter; floor: KeyFloor } | undefined;

  /**
   * Records a read, unless its value may have been deleted before an earlier read. Returns whether the session may see it.
   * @param puts The concurrent puts of the key, beginning with the one whose value the server has returned.
   */
  accept(key: string, puts: readonly Dot[], { applied, floor }: ReadBasis): boolean {
    const known = this.#find(key);
    if (known === undefined) {
      if (floor.length > 0) this.#remember(key, { puts, applied, floor });
      return true;
    }
    const allowed = covers(applied, known.floor) ? puts : puts.filter((put) => !mayBeDeleted(put, known));
    if (allowed[0] !== puts[0]) return false;
    this.#remember(key, mergeFloors({ puts: allowed, applied, floor }, known));
    return true;
  }

  #find(key: string): KeyFloor | undefined {
    const known = this.#recent.get(key) ?? this.#older.get(key);
    return known ?? (this.#oldest?.keys.mayHave(key) ? this.#oldest.floor : undefined);
  }

  #remember(key: string, floor: KeyFloor): void {
    this.#older.delete(key);
    this.#recent.set(key, floor);
    if (this.#recent.size < KEY_FLOORS_MIN) return;
    for (const [oldKey, oldFloor] of this.#older) {
      this.#oldest ??= { keys: new KeyFilter(), floor: { puts: [], applied: NO_CLOCK, floor: NO_CLOCK } };
      this.#oldest.keys.add(oldKey);
      this.#oldest.floor = mergeFloors(this.#oldest.floor, oldFloor);
    }
    this.#older = this.#recent;
    this.#recent = new Map();
  }
}

/** Returns a floor that has the puts of `a`, and the clocks of both. */
function mergeFloors(a: KeyFloor, b: ReadBasis): KeyFloor {
  return { puts: a.puts, applied: mergeClocks(a.applied, b.applied), floor: mergeClocks(a.floor, b.floor) };
}

/** Returns whether the server of an earlier read had applied a put, but no longer had its version. */
function mayBeDeleted({ origin, counter }: Dot, { applied, puts }: KeyFloor): boolean {
  const wasFound = puts.some((put) => put.origin === origin && put.counter === counter);
  return !wasFound && counterOf(applied, origin) >= counter;
}
