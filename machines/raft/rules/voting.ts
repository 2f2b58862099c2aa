import { nodeOf, type Received } from '../../../actors/core/address.ts';
import { SILENCE } from '../../../actors/core/timeouts.ts';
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
 * Vote granting (thesis, section 3.4). A server votes for at most one candidate per term. The statechart also requires
 * {@link isUpToDate}.
 */
export function hasVoteLeft(
  { term, votedFor }: ServerContext,
  candidate: Member,
  request: RequestVote,
): boolean {
  return request.term === term && (votedFor === undefined || votedFor === candidate);
}

/**
 * Pre-vote (thesis, section 9.6). A server grants a pre-vote for a newer term if it has no active leader, or prefers
 * the candidate. The statechart also requires {@link isUpToDate}. Granting a pre-vote changes no state.
 */
export function wantsElection(server: ServerContext, request: Received<PreVote>): boolean {
  if (request.term <= server.term) return false;
  return !hasActiveLeader(server) || isPreferred(server, request);
}

/**
 * A candidate with a longer log has received everything that still reaches this server from the leader, and then nothing.
 * So a server whose link from the leader has a long queue does not trust those messages.
 */
export function isPreferred(
  { timeouts, log }: ServerContext,
  { from, last }: Received<PreVote | RequestVote>,
): boolean {
  return timeouts.isCloserThanLeader(nodeOf(from)) && !isUpToDate(lastPosition(log), last);
}

/**
 * Disruptive servers (thesis, section 4.2.3). While a leader is active, a server ignores vote requests and
 * does not adopt their term. An election that the leader itself requested is exempt. A preferred candidate waits
 * only for the setting of the election timeout, on which a lease may rely.
 */
export function isDisruptive(server: ServerContext, request: Received<RequestVote>): boolean {
  if (request.isTransfer) return false;
  const { clock, leaderContactMs, settings } = server;
  if (isPreferred(server, request)) return clock.now() - leaderContactMs < settings.electionTimeoutMs;
  return hasActiveLeader(server);
}

/**
 * Returns whether this server has heard from a leader within the election timeout. That leader's lease may rely on the
 * server, which must therefore vote for no candidate, not even for itself (section 6.4.1). The timeout is never
 * shorter than its setting, which exceeds the lease.
 */
export function hasActiveLeader({ timeouts, leaderContactMs, settings }: ServerContext): boolean {
  return !timeouts.hasExpired(SILENCE, settings.electionTimeoutMs, leaderContactMs);
}
