import { compareOrigins, type Origin } from './origin.ts';
import {
  counterOf,
  meetOf,
  mergeClocks,
  NO_CLOCK,
  type VectorClock,
  withCounter,
  withEntry,
} from './vector-clock.ts';
import type { Ranges, WriteSet } from './write-set.ts';

/*
 * The causality rules of the store, as pure functions of decoded versions and clocks. The encodings are in
 * run.ts and siblings.ts.
 *
 * Sources:
 *
 *   Preguiça et al. 2010    Dotted Version Vectors: Logical Clocks for Optimistic Replication
 *   Burckhardt et al. 2014  Replicated Data Types: Specification, Verification, Optimality
 *   Terry et al. 1994       Session Guarantees for Weakly Consistent Replicated Data
 *   Gonçalves et al. 2017   DottedDB: Anti-Entropy without Merkle Trees, Deletes without Tombstones
 */

/** The unique identifier of a write: its origin, and its position among the writes of that origin. */
export interface Dot {
  readonly origin: Origin;
  readonly counter: number;
}

/** The result of a put or, as a tombstone, of a delete. */
export interface Version extends Dot {
  readonly isTombstone: boolean;
}

/** The causal context of a version. For the version's own origin, the dot supplies the counter of both clocks. */
export interface Context {
  /** The writes that the version is ordered after. A clock that covers a write also covers that write's `order`. */
  readonly order: VectorClock;
  /**
   * The writes that the version supersedes, if those are fewer than `order` covers. The clock counts only if it has
   * an entry for the version's own origin, because older records have an unrelated clock here. See {@link limitedContext}.
   */
  readonly limit: VectorClock;
}

/** The context of a write that has no causal predecessors. */
export const NO_CONTEXT: Context = { order: NO_CLOCK, limit: NO_CLOCK };

/** A version with its causal context. */
export interface DottedVersion extends Version {
  readonly context: Context;
}

/**
 * Returns the clock of the writes to its key that a version supersedes. The relation is transitive: the clock covers
 * the corresponding clock of each of those writes. With the dot, it forms a dotted version vector.
 */
export function supersededBy({ origin, context }: Pick<DottedVersion, 'origin' | 'context'>): VectorClock {
  return counterOf(context.limit, origin) > 0 ? context.limit : context.order;
}

/**
 * Returns whether `version` is the write `dot` or supersedes it. This is the comparison of *dotted version
 * vectors* (Preguiça et al. 2010): the relation is transitive, so one counter decides it.
 */
export function obsoletes(version: DottedVersion, dot: Dot): boolean {
  const covered =
    version.origin === dot.origin ? version.counter : counterOf(supersededBy(version), dot.origin);
  return covered >= dot.counter;
}

/**
 * Merges an incoming version with the siblings of its key, so that only concurrent versions remain. This is
 * the *sync* operation of dotted version vectors (Preguiça et al. 2010).
 *
 * @param load Adds the contexts to the siblings that `incoming` does not supersede. Contexts may have to be
 * read from disk, and usually no sibling needs one.
 * @returns The siblings to keep beside `incoming`, or undefined if `incoming` is a duplicate or obsolete.
 */
export function mergeSiblings<Loaded extends DottedVersion>(
  siblings: readonly Dot[],
  incoming: DottedVersion,
  load: (survivors: readonly Dot[]) => readonly Loaded[],
): readonly Loaded[] | undefined {
  for (const { origin, counter } of siblings)
    if (origin === incoming.origin && counter >= incoming.counter) return undefined;
  const survivors = load(siblings.filter((sibling) => !obsoletes(incoming, sibling)));
  for (const survivor of survivors) if (obsoletes(survivor, incoming)) return undefined;
  return survivors;
}

/**
 * Compares two versions in the *arbitration* order (Burckhardt et al. 2014). The result is positive if `a` wins. The
 * highest server for which the two clocks differ decides, and the higher counter wins.
 *
 * A write therefore wins over all writes that it is ordered after, and over every write that those have beaten. Of two
 * writes that have seen the same other writes, the one from the higher server wins.
 */
export function compareVersions(a: DottedVersion, b: DottedVersion): number {
  const clock = historyOf(a);
  const other = historyOf(b);
  const origins = mergeClocks(clock, other).filter((_, at) => at % 2 === 0);
  const differing = origins.filter((origin) => counterOf(clock, origin) !== counterOf(other, origin));
  const highest = differing.sort(compareOrigins).at(-1);
  return highest === undefined ? 0 : counterOf(clock, highest) - counterOf(other, highest);
}

/** Returns the puts among the siblings, beginning with the winner, followed by the tombstones. */
export function ranked<Sibling extends DottedVersion>(siblings: readonly Sibling[]): readonly Sibling[] {
  if (siblings.length < 2) return siblings;
  return siblings.toSorted((a, b) => Number(a.isTombstone) - Number(b.isTombstone) || compareVersions(b, a));
}

/**
 * Returns the put that reads see, if any. A tombstone hides no concurrent put, so removing a tombstone changes no value.
 */
export function arbitrate<Sibling extends DottedVersion>(siblings: readonly Sibling[]): Sibling | undefined {
  const [first] = ranked(siblings);
  return first?.isTombstone ? undefined : first;
}

/**
 * Returns whether a server that has applied `applied` may serve a read for a session. This check provides *read your
 * writes* and *monotonic reads* (Terry et al. 1994).
 */
export function canServeRead(applied: WriteSet, sessionPast: Ranges): boolean {
  return applied.includesRanges(sessionPast);
}

/**
 * Returns the siblings on which a session depends after it has read their key, like the *read vector* of Terry et al.
 * 1994: the visible put, and the tombstones, which may have removed a put that would win.
 */
export function dependenciesOfRead<Sibling extends Version>(
  siblings: readonly Sibling[],
  visible: Sibling | undefined,
): Sibling[] {
  return siblings.filter((sibling) => sibling === visible || sibling.isTombstone);
}

/**
 * Returns the context of a write that supersedes only the writes that its server holds, and the siblings of its key.
 *
 * An `order` clock spreads to every later write, so it may cover a lost write for good. A tombstone with that clock could
 * never be removed ({@link isCollectable}), although its client never knew of the lost write.
 *
 * @param held The clock of the writes that the server holds.
 */
export function limitedContext(
  origin: Origin,
  order: VectorClock,
  held: VectorClock,
  siblings: readonly DottedVersion[],
): Context {
  let limit = held;
  for (const sibling of siblings)
    limit = withCounter(mergeClocks(limit, supersededBy(sibling)), sibling.origin, sibling.counter);
  return { order, limit: withEntry(limit, origin, 1) };
}

/** Returns the greatest clock that all of the sets cover. */
export function heldByAll([first, ...others]: readonly WriteSet[]): VectorClock {
  return others.reduce((clock, held) => meetOf(clock, held.clock), first?.clock ?? NO_CLOCK);
}

/**
 * Returns whether a server can remove a tombstone (Gonçalves et al. 2017). The server must hold every write that the
 * tombstone supersedes, because it ignores a held write that arrives again.
 */
export function isCollectable({ origin, counter }: Dot, superseded: VectorClock, held: WriteSet): boolean {
  return held.upTo(origin) >= counter && held.covers(superseded);
}

/** Returns the clock that covers a version and all writes that it is ordered after. */
export function historyOf({ origin, counter, context }: DottedVersion): VectorClock {
  return withCounter(context.order, origin, counter);
}
