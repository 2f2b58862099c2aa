import { configurationOf } from '../log.ts';
import type { ServerContext } from '../server-context.ts';
import { quorumValue } from './quorum.ts';

// ReadIndex serves linearizable reads without a log entry (thesis, section 6.4). The leader uses its commit
// index as the read index and confirms that it is still the leader. The replica then responds once it has
// applied the log up to the read index.

/**
 * ReadIndex precondition (thesis, section 6.4). Returns whether the leader has committed an entry of its own
 * term. Only then does its commit index cover every completed write, so that it can serve as a read index.
 */
export function hasCommittedInTerm({ log, termStartIndex }: ServerContext): boolean {
  return log.commitIndex >= termStartIndex;
}

/**
 * ReadIndex leadership check (thesis, section 6.4). Returns the latest heartbeat round that a quorum,
 * including the leader, has acknowledged. Every read that arrived before that round started is confirmed.
 */
export function acknowledgedRound({ log, member, round, progress }: ServerContext): number {
  return quorumValue(configurationOf(log), (other) =>
    other === member ? round : (progress.get(other)?.round ?? 0),
  );
}

/**
 * Leader lease (thesis, section 6.4.1). Returns whether the leader may confirm reads without a heartbeat
 * round, because a quorum will not vote for another server before the lease expires.
 */
export function hasValidLease({ settings, clock, leaseUntilMs }: ServerContext): boolean {
  return settings.reads === 'lease' && clock.now() < leaseUntilMs;
}
