import { type Entry, type Log, lastIndex, type Position, termAt } from '../log.ts';

// The rules that maintain the Log Matching Property: if two logs contain an entry with the same index and
// term, they are identical up to that entry (thesis, section 3.5).

/** The follower's term at prevLogIndex, and the index of its first entry of that term. */
export type Conflict = Position;

/** The term of a {@link Conflict} when the follower's log ends before prevLogIndex. */
export const NO_TERM = 0;

/**
 * Consistency check (thesis, section 3.5). Returns undefined if the log contains `previous`, so that new
 * entries may follow it. Otherwise returns the conflict to report to the leader.
 */
export function conflictAt(log: Log, previous: Position): Conflict | undefined {
  // Entries before the base are committed, so they are the same in every log.
  if (previous.index < log.base.index) return undefined;
  const term = termAt(log, previous.index);
  if (term === previous.term) return undefined;
  if (term === undefined) return { index: lastIndex(log) + 1, term: NO_TERM };
  let index = previous.index;
  while (index - 1 > log.base.index && termAt(log, index - 1) === term) index -= 1;
  return { index, term };
}

/**
 * Returns the nextIndex to try after a failed consistency check. Skips a whole term instead of one entry at a
 * time (thesis, section 3.5).
 */
export function nextAfterConflict(log: Log, { index, term }: Conflict): number {
  if (term === NO_TERM) return index;
  for (let at = lastIndex(log); at >= log.base.index; at--) {
    const termHere = termAt(log, at)!;
    if (termHere === term) return at + 1;
    if (termHere < term) break;
  }
  return index;
}

/**
 * Returns whether the log has another committed entry at `index`. The leader that sent `entry` is then deposed, even if
 * its term is current here: a snapshot does not record in which term its entries were committed (figure 3.7). The log may
 * still hold those entries after a restart, or have them from a server that passed them on.
 */
export function contradictsCommitted(log: Log, index: number, entry: Entry): boolean {
  return index >= log.base.index && index <= log.commitIndex && termAt(log, index) !== entry.term;
}

/**
 * Conflict truncation (thesis, section 3.5; AppendEntries RPC, step 3). Returns whether the log has an entry
 * at `index` with a different term than the leader's `entry`. If so, the follower must delete that entry and
 * all that follow it.
 */
export function mustTruncateAt(log: Log, index: number, entry: Entry): boolean {
  // Entries up to the base (lastIncludedIndex) are in the snapshot and committed, so they match.
  return index > log.base.index && index <= lastIndex(log) && termAt(log, index) !== entry.term;
}
