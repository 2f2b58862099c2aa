import { nodeOf } from '../../actors/core/address.ts';
import { type Effect, persist, send, sendEarly } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import type { Leadership } from '../replication/replica-messages.ts';
import { NO_OP, nothingPending } from '../replication/sessions/batch.ts';
import { emptyTail } from '../replication/snapshots/snapshot-tail.ts';
import { isVoter, type Member } from './configuration.ts';
import { appendEntry, trackMembers } from './leader-append-entries.ts';
import { configurationIndex, configurationOf, lastIndex, lastPosition } from './log.ts';
import type { PreVote, PreVoteReply, RequestVote, VoteReply } from './messages.ts';
import { hasRoomInRing, memberRecord, voteRecord } from './records.ts';
import { adoptTerm } from './rules/term.ts';
import {
  hasActiveLeader,
  hasVoteLeft,
  isDisruptive,
  isPreferred,
  isUpToDate,
  wantsElection,
} from './rules/voting.ts';
import {
  type Arguments,
  hasQuorum,
  isMember,
  memberField,
  type OnlyContext,
  type ServerContext,
  senderOf,
  serverOf,
} from './server-context.ts';

/** Terms, votes and role changes (thesis, sections 3.3, 3.4, 3.6.1, 4.2.3 and 9.6). */
export const actions = {
  /**
   * Brings the journal in line with the state on disk. If the journal was lost, also records that fact for
   * the next start.
   */
  writeRepairs({ context }: OnlyContext): Effect | undefined {
    const writes = [...context.repairs, ...(context.hasLostJournal ? [memberRecord(undefined)] : [])];
    return writes.length === 0 ? undefined : persist(...writes);
  },

  adoptTerm({ context, event }: Arguments): Effect | undefined {
    return 'term' in event ? adoptTerm(context, event.term) : undefined;
  },

  followLeader({ context, event }: Arguments): Effect[] {
    if (context.leader === undefined) {
      context.matched = 0;
      context.leaderCommit = 0;
    }
    context.leader = nodeOf(event.from);
    context.leaderContactMs = context.clock.now();
    context.timeouts.follow(context.leader);
    return announceLeader(context);
  },

  clearLeader({ context }: OnlyContext): Effect[] {
    context.leader = undefined;
    return announceLeader(context);
  },

  /** Stops treating the last leader as active, so that another server can be elected immediately. */
  forgetLeader({ context }: OnlyContext): void {
    context.leaderContactMs = Number.NEGATIVE_INFINITY;
  },

  startPreVote({ context }: OnlyContext): void {
    context.votes.clear();
    context.votes.add(context.member);
    context.isTransfer = false;
  },

  /** Sends PreVote requests without waiting for the flush, because they depend on no persistent state. */
  requestPreVotes({ context }: OnlyContext): Effect[] {
    const message: PreVote = {
      type: 'preVote',
      term: context.term + 1,
      last: lastPosition(context.log),
      ...memberField(context),
    };
    return missingVoters(context).map((member) => sendEarly(serverOf(member), message));
  },

  startElection({ context }: OnlyContext): Effect {
    context.term += 1;
    context.votedFor = context.member;
    context.leader = undefined;
    context.votes.clear();
    context.votes.add(context.member);
    return persist(voteRecord(context.term, context.member));
  },

  /**
   * Sends RequestVote after the flush. The candidate's own vote must be durable before other votes complete
   * its majority.
   */
  requestVotes({ context }: OnlyContext): Effect[] {
    const message: RequestVote = {
      type: 'requestVote',
      term: context.term,
      last: lastPosition(context.log),
      isTransfer: context.isTransfer,
      ...memberField(context),
    };
    return missingVoters(context).map((member) => send(serverOf(member), message));
  },

  countVote({ context, event }: Arguments): void {
    assertEvent(event, ['preVoteReply', 'voteReply']);
    context.votes.add(senderOf(event));
  },

  noteYielded({ context, event }: Arguments): void {
    context.yieldedTerm = context.term;
    context.timeouts.follow(nodeOf(event.from));
  },

  grantPreVote: (args: Arguments): Effect => answerPreVote(args, true),

  denyPreVote: (args: Arguments): Effect => answerPreVote(args, false),

  /** A new vote is persisted before the reply is sent (sections 3.4 and 3.8). */
  grantVote({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'requestVote');
    const candidate = senderOf(event);
    const reply = send(event.from, voteReplyOf(context, true));
    context.timeouts.follow(nodeOf(event.from));
    if (context.votedFor === candidate) return [reply];
    context.votedFor = candidate;
    return [persist(voteRecord(context.term, candidate)), reply];
  },

  denyVote: ({ context, event }: Arguments): Effect => send(event.from, voteReplyOf(context, false)),

  markTransfer({ context }: OnlyContext): void {
    context.isTransfer = true;
  },

  announceSelf({ context }: OnlyContext): Effect[] {
    context.leader = context.node;
    context.timeouts.follow(context.node);
    return announceLeader(context);
  },

  /**
   * Resets the leader state and appends a no-op. Once the no-op is committed, so are all earlier entries
   * (section 6.4).
   */
  becomeLeader({ context }: OnlyContext): Effect[] {
    context.progress.clear();
    context.pending = nothingPending();
    context.appendRequested = false;
    context.reads = [];
    context.round = 0;
    context.roundsMs.clear();
    context.leaseUntilMs = Number.NEGATIVE_INFINITY;
    context.hasSentTimeoutNow = false;
    context.transferTo = undefined;
    context.request = 0;
    context.transfer = undefined;
    context.target = undefined;
    context.readmissions.clear();
    context.termStartIndex = lastIndex(context.log) + 1;
    trackMembers(context);
    return appendEntry(context, { term: context.term, batch: NO_OP });
  },

  stepDown({ context }: OnlyContext): void {
    context.progress.clear();
    context.pending = nothingPending();
    context.reads = [];
    context.roundsMs.clear();
    context.tail = emptyTail();
    context.transferTo = undefined;
    context.transferProgress = undefined;
  },
};

export const guards = {
  isNewerTerm: ({ context, event }: Arguments) => 'term' in event && event.term > context.term,
  isCurrentTerm: ({ context, event }: Arguments) => 'term' in event && event.term === context.term,
  isOlderTerm: ({ context, event }: Arguments) => 'term' in event && event.term < context.term,
  /**
   * True if the connection to the leader was lost and leases are disabled. With leases, the leader may still
   * be running and hold a lease, so this server must wait for the election timeout before it votes or
   * campaigns (section 6.4.1).
   */
  mayReplaceLeader: ({ context, event }: Arguments) =>
    event.type === 'peerDown' && event.peer === context.leader && context.settings.reads !== 'lease',
  isDisruptive: ({ context, event }: Arguments) =>
    event.type === 'requestVote' && isDisruptive(context, event),
  isPreferred: ({ context, event }: Arguments) => event.type === 'requestVote' && isPreferred(context, event),
  hasVoteLeft: ({ context, event }: Arguments) =>
    event.type === 'requestVote' && hasVoteLeft(context, senderOf(event), event),
  wantsElection: ({ context, event }: Arguments) => event.type === 'preVote' && wantsElection(context, event),
  isUpToDate: ({ context, event }: Arguments) =>
    (event.type === 'requestVote' || event.type === 'preVote') &&
    isUpToDate(event.last, lastPosition(context.log)),
  /**
   * Two servers whose pre-votes cross would both start an election and split the votes, which is likely on a slow link.
   * So the one with the higher name yields. It does so only once in a term, because the other may be unable to win.
   */
  mustYield: ({ context, event }: Arguments) =>
    event.type === 'preVote' && context.yieldedTerm !== context.term && senderOf(event) < context.member,
  isPreVoteForThisTerm: ({ context, event }: Arguments) =>
    event.type === 'preVoteReply' && event.granted && event.asked === context.term + 1,
  isVoteForThisTerm: ({ context, event }: Arguments) =>
    event.type === 'voteReply' && event.granted && event.term === context.term,
  hasMajority: ({ context }: OnlyContext) => hasQuorum(context, (member) => context.votes.has(member)),
  /** A candidate votes for itself, so it is bound by a leader's lease like any other voter. */
  mayBeCandidate: ({ context }: OnlyContext) => mayBeCandidate(context) && !hasActiveLeader(context),
  mayStartElection: ({ context, event }: Arguments) =>
    event.type === 'timeoutNow' && event.term === context.term && mayBeCandidate(context),
  isFirstLeader: ({ context }: OnlyContext) => context.isFirstLeader,
  isNew: ({ context }: OnlyContext) => context.isNew,
};

/**
 * Replies to PreVote without waiting for the flush, because a pre-vote promises nothing. A notice of removal does
 * wait: it ends the receiver's elections, and a leader's commit index may count entries that it is still writing.
 */
function answerPreVote({ context, event }: Arguments, granted: boolean): Effect {
  assertEvent(event, 'preVote');
  const reply: PreVoteReply = {
    type: 'preVoteReply',
    asked: event.term,
    term: context.term,
    granted,
    commit: context.log.commitIndex,
    ...memberField(context),
    isMember: isMember(context, senderOf(event)),
  };
  return reply.isMember ? sendEarly(event.from, reply) : send(event.from, reply);
}

function voteReplyOf(context: ServerContext, granted: boolean): VoteReply {
  return { type: 'voteReply', term: context.term, granted, ...memberField(context) };
}

/** Notifies the local replica if the leader has changed. */
function announceLeader(context: ServerContext): Effect[] {
  const { leader, term, replica } = context;
  // The same leader in a new term counts as a change, because it may have dropped the requests of the old
  // term.
  const leadership = leader === undefined ? undefined : `${term} ${leader}`;
  if (context.announcedLeader === leadership) return [];
  context.announcedLeader = leadership;
  return [send<Leadership>(replica, { type: 'leadership', leader })];
}

/**
 * Returns whether this server may start an election: it must be a voter, its replica's state must reach
 * the start of the log, and the log must have room for a no-op. A server that the newest configuration removes
 * remains eligible until that configuration is committed. It may be the only server that has the entry, and then
 * no other server can be elected (section 4.2.2).
 */
function mayBeCandidate(context: ServerContext): boolean {
  const { log, member, deliveredIndex, hasResigned, isReplaying } = context;
  const previous = configurationIndex(log) > log.commitIndex ? log.configurations.at(-2) : undefined;
  const isEligible =
    isVoter(configurationOf(log), member) ||
    (previous !== undefined && isVoter(previous.configuration, member));
  const canLead = deliveredIndex >= log.base.index && hasRoomInRing(log) && !isReplaying?.();
  return isEligible && !hasResigned && canLead && context.agreement?.mayLead !== false;
}

function missingVoters({ log, member, votes }: ServerContext): Member[] {
  const { voters, nextVoters } = configurationOf(log);
  return [...new Set([...voters, ...nextVoters])].filter((other) => other !== member && !votes.has(other));
}
