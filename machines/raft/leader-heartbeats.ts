import { type Effect, send, sendLazily } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import type { ReadConfirmed } from '../replication/replica-messages.ts';
import { type Member, nodeOfMember } from './configuration.ts';
import { configurationOf } from './log.ts';
import type { Commit, Heartbeat, WaitingRead } from './messages.ts';
import { acknowledgedRound, hasCommittedInTerm, hasValidLease } from './rules/read-index.ts';
import {
  type Arguments,
  hasQuorum,
  isActive,
  type OnlyContext,
  type ServerContext,
  sendEarlyInTerm,
  senderOf,
  serverOf,
} from './server-context.ts';
import { retainedTermAt } from './snapshot-receivers.ts';

/**
 * Heartbeat rounds. The replies let the leader verify that it still has a quorum (check-quorum, thesis,
 * section 6.2) and serve linearizable reads without a log entry (ReadIndex, section 6.4).
 */
export const actions = {
  sendHeartbeats({ context }: OnlyContext): Effect[] {
    context.leaderContactMs = context.clock.now();
    // A sole voter gets no replies, so each of its rounds completes immediately.
    const round = startRound(context, context.progress.keys());
    context.roundForAll = context.round;
    context.quickest.clear();
    return [...round, ...sendCommitIndex(context), ...confirmReads(context)];
  },

  handleHeartbeatReply({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'heartbeatReply');
    const member = senderOf(event);
    const progress = context.progress.get(member);
    if (progress === undefined) return [];
    if (event.round === context.roundForAll) context.quickest.add(member);
    progress.isActive = true;
    progress.lastActiveMs = context.clock.now();
    if (event.round >= progress.round) {
      // These values decrease if the follower has restarted.
      progress.commitIndex = event.commit;
      progress.leaderCommit = event.leaderCommit;
      progress.receivedIndex = event.received ?? Math.min(event.commit, context.log.commitIndex);
      progress.round = event.round;
    }
    const { changes } = event;
    if (changes !== undefined)
      context.agreement?.noteReport(context.node, nodeOfMember(member), changes.index, changes);
    return confirmReads(context);
  },

  resetActivity({ context }: OnlyContext): void {
    for (const progress of context.progress.values()) progress.isActive = false;
  },

  queueRead({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'confirmRead');
    const { reads, settings, round } = context;
    // Without a majority, no read is confirmed and the queue fills up. Clients retry the reads that are
    // dropped here.
    if (reads.length >= settings.queriesMax) return [];
    reads.push({ replica: event.from, ticket: event.ticket, round: round + 1 });
    return confirmReads(context);
  },
};

export const guards = {
  /**
   * Check-quorum: a leader without replies from a majority steps down, because it would only keep clients
   * waiting (section 6.2).
   */
  isQuorumActive: ({ context }: OnlyContext) =>
    hasQuorum(
      context,
      (member) => member === context.member || context.progress.get(member)?.isActive === true,
    ),
};

/**
 * Starts a heartbeat round. Replies from a quorum prove that this server was still the leader when the round
 * started.
 */
function startRound(context: ServerContext, members: Iterable<Member>): Effect[] {
  context.round += 1;
  context.roundsMs.set(context.round, context.clock.now());
  const message: Heartbeat = { type: 'heartbeat', term: context.term, round: context.round };
  return Array.from(members, (member) => {
    const addressed = member === nodeOfMember(member) ? message : { ...message, to: member };
    const marked = isActive(context, member) ? addressed : { ...addressed, isUnheard: true };
    return sendEarlyInTerm(context, serverOf(member), marked);
  });
}

/**
 * Sends the commit index to the followers (the paper carries it in AppendEntries). The message is piggybacked
 * on the next frame to each follower. It never leaves before the flush, because the index may count an entry
 * that this server is still writing.
 */
export function sendCommitIndex(context: ServerContext): Effect[] {
  const { log, term } = context;
  const index = log.commitIndex;
  return [...context.progress].flatMap(([member, progress]) => {
    const matchTerm = retainedTermAt(context, progress.matchIndex);
    // A follower that has suspected this leader has forgotten how far its log matches, and cannot commit beyond that.
    const isInformed =
      progress.leaderCommit >= index && progress.commitIndex >= Math.min(index, progress.matchIndex);
    if (isInformed || matchTerm === undefined) return [];
    const match = { index: progress.matchIndex, term: matchTerm };
    return [sendLazily<Commit>(serverOf(member), { type: 'commit', term, index, match })];
  });
}

/**
 * Confirms the reads that arrived before a heartbeat round that a quorum has acknowledged, and starts a new
 * round for the remaining reads. While a lease is valid, confirms all reads immediately.
 */
export function confirmReads(context: ServerContext): Effect[] {
  const { log, round } = context;
  const acknowledged = acknowledgedRound(context);
  extendLease(context, acknowledged);
  if (context.reads.length === 0 || !hasCommittedInTerm(context)) return [];
  const hasLease = hasValidLease(context);
  const isConfirmed = (read: WaitingRead) => hasLease || read.round <= acknowledged;
  const confirmed = context.reads.filter(isConfirmed);
  context.reads = context.reads.filter((read) => !isConfirmed(read));
  const effects: Effect[] = confirmed.map(({ replica, ticket }) =>
    send<ReadConfirmed>(replica, { type: 'readConfirmed', ticket, index: log.commitIndex }),
  );
  // Only one round runs at a time. All reads that arrive in the meantime share the next round.
  if (context.reads.length > 0 && acknowledged === round) {
    effects.push(
      ...startRound(context, quickestQuorum(context)),
      ...(isOnlyVoter(context) ? confirmReads(context) : []),
    );
  }
  return effects;
}

/**
 * Returns the members to contact in a round started for reads: just enough for a quorum, preferring those
 * that replied fastest to the last heartbeat. If one of them does not reply, the next regular heartbeat goes
 * to all members.
 */
function quickestQuorum(context: ServerContext): Iterable<Member> {
  const members = new Set<Member>();
  for (const member of context.quickest) {
    members.add(member);
    if (hasQuorum(context, (other) => other === context.member || members.has(other))) return members;
  }
  return context.progress.keys();
}

/**
 * Extends the lease from the start of the acknowledged round. During a lease, a majority votes for no other
 * server (section 6.4.1).
 */
function extendLease(context: ServerContext, acknowledged: number): void {
  const { roundsMs, settings, hasSentTimeoutNow } = context;
  const startedMs = roundsMs.get(acknowledged);
  if (startedMs !== undefined && !hasSentTimeoutNow) {
    context.leaseUntilMs = Math.max(context.leaseUntilMs, startedMs + settings.leaseMs);
  }
  for (const earlier of roundsMs.keys()) {
    if (earlier > acknowledged) break;
    roundsMs.delete(earlier);
  }
}

function isOnlyVoter({ log }: ServerContext): boolean {
  const { voters, nextVoters } = configurationOf(log);
  return voters.length === 1 && nextVoters.length === 0;
}
