import type { Ballot } from '../paxos/ballot.ts';
import type { ReservedIds } from '../paxos/leader/scout.ts';
import { NUMBERS_PER_INCARNATION, type TransactionId, transactionId } from '../shared/transaction-id.ts';

/** The number of incarnations that ids can distinguish. */
export const INCARNATIONS_MAX = Math.floor(Number.MAX_SAFE_INTEGER / NUMBERS_PER_INCARNATION);

/** Maximum number of ids in one reservation. */
const RESERVED_IDS_MAX = NUMBERS_PER_INCARNATION / 2 ** 8;
/** Maximum fraction of the remaining ids in one reservation. */
const RESERVED_FRACTION_MAX = 2 ** -15;

/** A range of reserved ids, from `first` (inclusive) to `below` (exclusive). */
export interface IdRange {
  readonly first: TransactionId;
  readonly below: TransactionId;
}

/**
 * Derives a leader's incarnation from its ballot. The number wraps around after {@link INCARNATIONS_MAX}
 * ballots, so it identifies only short-lived things: a leader's sessions and requests.
 */
export function incarnationOfBallot(ballot: Ballot, nodes: readonly string[]): number {
  return ordinalOf(ballot, nodes) % INCARNATIONS_MAX;
}

/** Returns the ballot after `known` that has this incarnation, or `known` itself if the incarnation is not later. */
export function ballotOfIncarnation(incarnation: number, known: Ballot, nodes: readonly string[]): Ballot {
  const knownIncarnation = incarnationOfBallot(known, nodes);
  if (!isLaterIncarnation(incarnation, knownIncarnation)) return known;
  const distance = (incarnation - knownIncarnation + INCARNATIONS_MAX) % INCARNATIONS_MAX;
  const ordinal = ordinalOf(known, nodes) + distance;
  return {
    round: Math.floor(ordinal / nodes.length),
    leader: [...nodes].sort(byName)[ordinal % nodes.length]!,
  };
}

/** Returns whether an incarnation comes after another. Incarnations wrap around, so this goes by the shorter distance. */
export function isLaterIncarnation(incarnation: number, other: number): boolean {
  const distance = (incarnation - other + INCARNATIONS_MAX) % INCARNATIONS_MAX;
  return distance > 0 && distance < INCARNATIONS_MAX / 2;
}

/**
 * Returns the range of transaction ids for a new leader. The ids are higher than all earlier ones, so each
 * key's version keeps increasing across leaders. Acceptors record which ids are reserved. Older versions of
 * Synod derived ids from ballots instead, and the range also starts above those if they may exist.
 * @throws RangeError if the remaining ids might not be enough for a group.
 */
export function nextIds(
  { idsBelow, areAllReserved }: ReservedIds,
  ballot: Ballot,
  nodes: readonly string[],
  groupTransactionsMax: number,
): IdRange {
  const byBallots = transactionId(Math.min(ordinalOf(ballot, nodes), INCARNATIONS_MAX), 1);
  const first = areAllReserved ? idsBelow : Math.max(idsBelow, byBallots);
  const remaining = Number.MAX_SAFE_INTEGER - first;
  const count = Math.max(
    Math.min(RESERVED_IDS_MAX, Math.floor(remaining * RESERVED_FRACTION_MAX)),
    2 * groupTransactionsMax,
  );
  if (count > remaining) throw new RangeError('the cluster has run out of transaction ids');
  return { first, below: first + count };
}

/**
 * Returns a ballot's position in the order of all ballots. Each round has one ballot per node, ordered by
 * node name.
 */
function ordinalOf({ round, leader }: Ballot, nodes: readonly string[]): number {
  return round * nodes.length + [...nodes].sort(byName).indexOf(leader);
}

function byName(a: string, b: string): number {
  return a < b ? -1 : 1;
}
