import { RESEND, type TimeLimit, type TimeLimits, WORK } from '../../actors/core/timeouts.ts';
import { doubledMs } from '../../actors/support/back-off.ts';
import {
  countMax,
  flag,
  milliseconds,
  number,
  oneOf,
  optionsOf,
  type Rules,
} from '../../actors/support/options.ts';
import type { PaceSettings } from '../shared/write-pace.ts';

/**
 * The decisions that the leader can presume for a transaction that it has no record of. A presumption saves
 * journal records and acknowledgements. See docs/protocols/transactions.md.
 */
export const PRESUMPTIONS = ['nothing', 'abort', 'commit'] as const;
export type Presume = (typeof PRESUMPTIONS)[number];

/** Limits and timeouts for two-phase commit. */
export interface TwoPhaseCommitSettings extends PaceSettings {
  /** The outcome that nodes assume for a transaction that the leader has no record of. Defaults to `nothing`. */
  readonly presume: Presume;
  /** Whether transactions that do not conflict share one round of messages and journal records. */
  readonly groupCommit: boolean;
  /** Whether a read-only transaction is validated on a single follower, without a second phase. */
  readonly readOnlyVotes: boolean;
  /** How long the leader waits for every follower's vote before it aborts the group. */
  readonly voteTimeoutMs: number;
  /**
   * How long a follower that has voted waits before it asks the leader for the decision. After the same time
   * again, it also asks the other followers.
   */
  readonly decisionTimeoutMs: number;
  /** How long a node waits for a response before it first resends a message. The interval then doubles. */
  readonly retryMs: number;
  /** Maximum interval between resends of a message. */
  readonly retryMsMax: number;
  /**
   * Maximum number of groups in the voting phase, with group commit. Meanwhile, transactions accumulate for
   * the next group.
   */
  readonly groupsInFlightMax: number;
  /**
   * Maximum number of groups that have started but not ended. At this limit, new transactions wait. They
   * abort if the followers end no group within `voteTimeoutMs`.
   */
  readonly groupsOpenMax: number;
  /** Maximum number of transactions in a group. */
  readonly groupTransactionsMax: number;
  /** Maximum size of a group in bytes. A larger transaction forms a group of its own. */
  readonly groupBytesMax: number;
  /**
   * Maximum number of undecided transactions on the leader. The leader rejects further ones, and clients
   * retry them.
   */
  readonly pendingTransactionsMax: number;
  /** The leader rejects further transactions while its undecided ones have at least this many bytes. */
  readonly pendingBytesMax: number;
  /**
   * Maximum number of sessions on the leader. Beyond this, the leader evicts the least recently used sessions
   * that have no undecided transaction.
   */
  readonly sessionsMax: number;
  /**
   * Maximum number of transactions per session that are in flight or whose outcome is retained. The leader
   * rejects further ones, except for the session's oldest transaction.
   */
  readonly sessionTransactionsMax: number;
  /** Maximum number of reads waiting for locks on a follower. The follower rejects further ones. */
  readonly readsMax: number;
  /**
   * How long a joining node may stay silent before the leader abandons it. Before the node becomes a
   * follower, commits pause for up to this long while open groups end, and for up to this long again while
   * the node flushes its store.
   */
  readonly learnerTimeoutMs: number;
  /** Maximum delay before obsolete journal records are removed. */
  readonly tidyMs: number;
  /** Approximate maximum size of one page of a store or journal in a message, in bytes. */
  readonly pageBytesMax: number;
}

/** The limits and timeouts that two-phase commit uses unless `settings` overrides them. */
export const TWO_PHASE_COMMIT_DEFAULTS: TwoPhaseCommitSettings = {
  presume: 'nothing',
  groupCommit: true,
  readOnlyVotes: true,
  voteTimeoutMs: 1000,
  decisionTimeoutMs: 250,
  retryMs: 120,
  retryMsMax: 500,
  groupsInFlightMax: 4,
  groupsOpenMax: 1024,
  groupTransactionsMax: 4096,
  groupBytesMax: 256 * 1024,
  pendingTransactionsMax: 65_536,
  pendingBytesMax: 32 * 1024 * 1024,
  sessionsMax: 65_536,
  sessionTransactionsMax: 65_536,
  readsMax: 65_536,
  writeBehindMs: 20,
  writeBehindMsMax: 8000,
  writeBehindBytes: 32 * 1024 * 1024,
  learnerTimeoutMs: 2000,
  tidyMs: 20,
  pageBytesMax: 1024 * 1024,
};

export const TWO_PHASE_COMMIT_RULES: Rules<TwoPhaseCommitSettings> = {
  presume: oneOf(PRESUMPTIONS),
  groupCommit: flag,
  readOnlyVotes: flag,
  voteTimeoutMs: milliseconds(1),
  decisionTimeoutMs: milliseconds(1),
  retryMs: milliseconds(1),
  retryMsMax: milliseconds(1),
  groupsInFlightMax: countMax(1),
  groupsOpenMax: countMax(1),
  groupTransactionsMax: countMax(1),
  groupBytesMax: number(1),
  pendingTransactionsMax: countMax(1),
  pendingBytesMax: number(1),
  sessionsMax: countMax(1),
  sessionTransactionsMax: countMax(1),
  readsMax: countMax(1),
  writeBehindMs: milliseconds(0, Number.POSITIVE_INFINITY),
  writeBehindMsMax: milliseconds(0, Number.POSITIVE_INFINITY),
  writeBehindBytes: number(0),
  learnerTimeoutMs: milliseconds(1),
  tidyMs: milliseconds(0),
  pageBytesMax: number(1),
};

/**
 * Requires `retryMs <= retryMsMax`, but only if the user sets both. If only one is set, the interval may be
 * constant.
 */
export const RETRY_ORDERS = [
  { less: 'retryMs', than: 'retryMsMax', mayBeEqual: true, isOfGiven: true },
] as const;

export const TWO_PHASE_COMMIT_RULE = optionsOf<TwoPhaseCommitSettings>(TWO_PHASE_COMMIT_RULES, {
  defaults: TWO_PHASE_COMMIT_DEFAULTS,
  orders: RETRY_ORDERS,
});

/** The first transaction after a start measures the links, and must not abort because they are slow. */
const VOTE: TimeLimit = { ...WORK, unmeasuredMs: 1500 };

/** The time limits of the roles that both commit protocols have. Every participant votes, so they await all nodes. */
export const COMMIT_TIME_LIMITS: TimeLimits = {
  leader: { voteTimeoutMs: VOTE, retryMs: { awaits: 'all' } },
  validator: { voteTimeoutMs: VOTE, retryMs: WORK },
  follower: { decisionTimeoutMs: WORK, askAgainMs: WORK },
  participant: { decisionTimeoutMs: RESEND },
  newcomer: { pageMs: WORK },
  coordinator: { voteTimeoutMs: WORK, learnerTimeoutMs: WORK, retryMs: RESEND },
};

/** Returns the delay after the given number of attempts (counted from 1), with exponential backoff. */
export function retryAfterMs(
  attempts: number,
  { retryMs, retryMsMax }: Pick<TwoPhaseCommitSettings, 'retryMs' | 'retryMsMax'>,
): number {
  return doubledMs(retryMs, Math.max(attempts - 1, 0), retryMsMax);
}
