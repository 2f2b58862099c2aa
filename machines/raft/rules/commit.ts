import { configurationOf, lastIndex, termAt } from '../log.ts';
import type { ServerContext } from '../server-context.ts';
import { quorumValue } from './quorum.ts';

/**
 * Commit rule (thesis, sections 3.5 and 3.6.2). Returns the leader's new commit index: the highest index that
 * a quorum has stored, if that entry belongs to the current term. Otherwise returns the current commit index.
 *
 * An entry of an earlier term is never committed by counting replicas, because a later leader could still
 * overwrite it (figure 3.7). It is committed indirectly, by a later entry of the current term.
 */
export function leaderCommitIndex({ log, member, progress, term }: ServerContext): number {
  const last = lastIndex(log);
  const replicated = quorumValue(configurationOf(log), (other) =>
    other === member ? last : (progress.get(other)?.matchIndex ?? 0),
  );
  return replicated > log.commitIndex && termAt(log, replicated) === term ? replicated : log.commitIndex;
}

/**
 * Follower commit rule (thesis, figure 3.1; AppendEntries RPC, step 5). Returns the index up to which a
 * follower may commit: the leader's commit index, but no further than the two logs are known to match.
 */
export function followerCommitIndex({ leaderCommit, matched }: ServerContext): number {
  return Math.min(leaderCommit, matched);
}
