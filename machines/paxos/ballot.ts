import type { Batch } from '../replication/sessions/batch.ts';

/** A ballot number. Ballots are totally ordered, and each belongs to one leader (PMMC, section 2.2). */
export interface Ballot {
  readonly round: number;
  /** The node whose leader owns the ballot. Empty for {@link LOWEST_BALLOT}. */
  readonly leader: string;
  /**
   * The incarnation of that node, omitted if 0. A node that has lost its journal cannot find out which rounds it
   * has tried, so the round and the node alone would not be unique.
   */
  readonly incarnation?: number;
}

/** A ballot that is lower than every ballot that a leader can own. */
export const LOWEST_BALLOT: Ballot = { round: 0, leader: '' };

/**
 * Compares ballots by round, leader and incarnation. Returns a negative number if `a` is lower, 0 if they
 * are equal, and a positive number otherwise.
 */
export function compareBallots(a: Ballot, b: Ballot): number {
  if (a.round !== b.round) return a.round - b.round;
  if (a.leader === b.leader) return (a.incarnation ?? 0) - (b.incarnation ?? 0);
  return a.leader < b.leader ? -1 : 1;
}

export function highestBallot(a: Ballot, b: Ballot): Ballot {
  return compareBallots(a, b) >= 0 ? a : b;
}

/** Returns a ballot for an incarnation of `leader` that is higher than `seen`. */
export function ballotAbove(seen: Ballot, leader: string, incarnation = 0): Ballot {
  return { round: seen.round + 1, leader, ...(incarnation > 0 && { incarnation }) };
}

/** Returns a ballot's unique name, such as `7.a`, or `7.a#1` after node `a` has lost its journal. */
export function nameOf({ round, leader, incarnation }: Ballot): string {
  return incarnation === undefined ? `${round}.${leader}` : `${round}.${leader}#${incarnation}`;
}

/** A position in the sequence of commands, starting at 1. */
export type Slot = number;

/** A triple of ballot, slot and command (PMMC, section 2.2). Here a batch of commands shares one slot. */
export interface Pvalue {
  readonly ballot: Ballot;
  readonly slot: Slot;
  readonly batch: Batch;
}
