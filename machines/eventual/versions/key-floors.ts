import type { Dot } from './causality.ts';
import { KeyFilter } from './key-filter.ts';
import { counterOf, covers, mergeClocks, type VectorClock } from './vector-clock.ts';

/** A session has a separate floor for at least this many of the keys that it has read last, and for at most twice as many. */
export const KEY_FLOORS_MIN = 4096;

/** The state of a server at a read. */
export interface ReadBasis {
  /** The writes that the server had applied. */
  readonly applied: VectorClock;
  /** Covers the removed tombstones that may be the reason for the results. `applied` covers all that they supersede. */
  readonly floor: VectorClock;
}

/** Beyond this many bases of which none covers another, the latest two are merged. */
const BASES_MAX = 8;

interface KeyFloor {
  readonly bases: readonly ReadBasis[];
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
  readonly #floorsMin: number;
  #recent = new Map<string, KeyFloor>();
  #older = new Map<string, KeyFloor>();
  /** The keys that have left both maps. Each of them depends on the bases of all. */
  #oldest: { readonly keys: KeyFilter; bases: readonly ReadBasis[] } | undefined;

  constructor(floorsMin: number = KEY_FLOORS_MIN) {
    this.#floorsMin = floorsMin;
  }

  /**
   * Records a read, unless its value may have been deleted before an earlier read. Returns whether the session may see it.
   * @param puts The concurrent puts of the key, beginning with the one whose value the server has returned.
   */
  accept(key: string, puts: readonly Dot[], { applied, floor }: ReadBasis): boolean {
    const known = this.#recent.get(key) ?? this.#older.get(key);
    const oldest = this.#oldest;
    const allowed = puts.filter((put) => {
      if (known?.puts.some(({ origin, counter }) => origin === put.origin && counter === put.counter))
        return true;
      if (known !== undefined && mayBeDeleted(put, known.bases, applied)) return false;
      return oldest === undefined || !mayBeDeleted(put, oldest.bases, applied) || !oldest.keys.mayHave(key);
    });
    if (allowed[0] !== puts[0]) return false;
    if (known !== undefined || floor.length > 0)
      this.#remember(key, { puts: allowed, bases: withBasis(known?.bases ?? [], { applied, floor }) });
    return true;
  }

  #remember(key: string, floor: KeyFloor): void {
    this.#older.delete(key);
    this.#recent.set(key, floor);
    if (this.#recent.size < this.#floorsMin) return;
    for (const [oldKey, { bases }] of this.#older) {
      this.#oldest ??= { keys: new KeyFilter(), bases: [] };
      this.#oldest.keys.add(oldKey);
      this.#oldest.bases = bases.reduce(withBasis, this.#oldest.bases);
    }
    this.#older = this.#recent;
    this.#recent = new Map();
  }
}

/**
 * Adds a basis, and drops the bases that another one covers. A merged basis would be simpler, but if its floor had a lost
 * tombstone, it would also rule out the puts that follow the loss.
 */
function withBasis(bases: readonly ReadBasis[], added: ReadBasis): readonly ReadBasis[] {
  if (added.floor.length === 0 || bases.some((basis) => coversBasis(basis, added))) return bases;
  const kept = bases.filter((basis) => !coversBasis(added, basis));
  if (kept.length < BASES_MAX) return [...kept, added];
  const last = kept.pop()!;
  return [
    ...kept,
    { applied: mergeClocks(last.applied, added.applied), floor: mergeClocks(last.floor, added.floor) },
  ];
}

function coversBasis(basis: ReadBasis, other: ReadBasis): boolean {
  return covers(basis.floor, other.floor) && covers(basis.applied, other.applied);
}

/** Returns whether a server that has applied `applied` lacks a tombstone of an earlier read that may supersede a put. */
function mayBeDeleted(
  { origin, counter }: Dot,
  earlier: readonly ReadBasis[],
  applied: VectorClock,
): boolean {
  return earlier.some(
    (basis) => !covers(applied, basis.floor) && counterOf(basis.applied, origin) >= counter,
  );
}
