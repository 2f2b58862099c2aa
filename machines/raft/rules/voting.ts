import type { Member } from '../configuration.ts';
import { lastPosition, type Position } from '../log.ts';
import type { PreVote, RequestVote } from '../messages.ts';
import type { ServerContext } from '../server-context.ts';

/**
 * Up-to-date check (thesis, section 3.6.1). Returns whether a log that ends at `last` is at least as up to
 * date as a log that ends at `other`.
 */
export function isUpToDate(last: Position, other: Position): boolean {
  return last.term > other.term || (last.term === other.term && last.index >= other.index);
}

/**
 * Vote granting (thesis, sections 3.4 and 3.6.1). A server votes for at most one candidate per term, and only
 * if the candidate's log is at least as up to date as its own. The caller must apply the term rule first.
 */
export function grantsVote(
  { term, votedFor, log }: ServerContext,
  candidate: Member,
  request: RequestVote,
): boolean {
  return (
    request.term === term &&
    (votedFor === undefined || votedFor === candidate) &&
    isUpToDate(request.last, lastPosition(log))
  );
}

/**
 * Pre-vote (thesis, section 9.6). A server grants a pre-vote for a newer term if it has no active leader and
 * the candidate's log is at least as up to date as its own. Granting a pre-vote changes no state.
 */
export function grantsPreVote(server: ServerContext, { term, last }: PreVote): boolean {
  return term > server.term && !hasActiveLeader(server) && isUpToDate(last, lastPosition(server.log));
}

/**
 * Disruptive servers (thesis, section 4.2.3). While a leader is active, a server ignores vote requests and
 * does not adopt their term. An election that the leader itself requested is exempt.
 */
export function isDisruptive(server: ServerContext, { isTransfer }: RequestVote): boolean {
  return !isTransfer && hasActiveLeader(server);
}

/**
 * Returns whether this server has heard from a leader within the election timeout. That leader's lease may rely on the
 * server, which must therefore vote for no candidate, not even for itself (section 6.4.1).
 */
export function hasActiveLeader({ clock, leaderContactMs, settings }: ServerContext): boolean {
  return clock.now() - leaderContactMs < settings.electionTimeoutMs;
}
