import type { Received } from '../../../actors/core/address.ts';
import { type Address, addressOf, nodeOf, roleOf } from '../../../actors/core/address.ts';
import type { DoneEvent } from '../../../actors/core/effects.ts';
import { type Effect, send, sendEarly, spawn, stop } from '../../../actors/core/effects.ts';
import type { PeerDown } from '../../../actors/core/program.ts';
import { Timeouts } from '../../../actors/core/timeouts.ts';
import { doubledMs } from '../../../actors/support/back-off.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import type { Agreement } from '../../replication/agreement/agreement.ts';
import type { Leadership } from '../../replication/replica-messages.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';
import {
  type Ballot,
  ballotAbove,
  compareBallots,
  highestBallot,
  LOWEST_BALLOT,
  nameOf,
  type Slot,
} from '../ballot.ts';
import type { Canvass, CanvassReply, Heartbeat, LeaderMessage, Objection } from '../messages.ts';
import { preempts } from '../rules/preemption.ts';
import type { AcceptorBounds, PaxosSettings } from '../settings.ts';
import type { CommanderOutcome } from './commander.ts';
import type { ScoutInput, ScoutOutcome } from './scout.ts';

export type LeaderEvent = Received<LeaderMessage> | DoneEvent<ScoutOutcome | CommanderOutcome>;

// Leader election, shared by the Multi-Paxos leader and the Paxos Commit coordinator: failure detection by
// heartbeats, a pre-vote, then phase 1 of a ballot. The pre-vote messages are named `canvass` and
// `canvassReply`.

const BACK_OFF_MAX = 8;
/** See {@link announcingMs}. */
const ANNOUNCING_MS = { min: 2000, max: 64_000 };

// In the constants below, a round is the interval between two reports from the local replica (`progressMs`).

/** A leader steps down after this many consecutive rounds without contact with a majority. */
export const ROUNDS_WITHOUT_QUORUM_MAX = 5;

/**
 * If commands are waiting and the leader decides nothing for this many rounds, its outgoing links may be down
 * even though it still receives from a majority. It then stops sending heartbeats for `SILENT_ROUNDS`, so
 * that a better-connected node can be elected.
 */
const ROUNDS_WITHOUT_PROGRESS_MAX = 25;
const SILENT_ROUNDS = 15;

/** The part of a role's context that elections need. */
export interface ElectionContext {
  readonly node: string;
  readonly nodes: readonly string[];
  readonly settings: Pick<PaxosSettings, 'retryMs'> & AcceptorBounds;
  readonly timeouts: Timeouts;
  readonly isFirstLeader: boolean;
  /** Whether acceptors track reserved ids for this role. */
  readonly reservesIds?: true;
  /** Returns the number of rounds that the leader currently adds to its limits for a missing quorum and missing progress. */
  readonly extraRounds?: (() => number) | undefined;
  hasLostJournal: boolean;
  /** The node's incarnation, which is part of its ballots. Defaults to 0. */
  acceptorIncarnation?: number;
  /** True once the host is closing. The node still grants pre-votes, but does not lead. */
  hasResigned: boolean;
  /** Returns whether the local replica is replaying deferred operations, during which it could serve no client. */
  readonly isReplaying?: (() => boolean) | undefined;
  /** Says whether the local replica's data differs from the majority's. */
  readonly agreement?: Pick<Agreement, 'mayLead' | 'mustStepDown'> | undefined;
  readonly self: Address;
  /** The last ballot that this leader used. */
  ballot: Ballot;
  /** The highest ballot that this node has seen. */
  highestSeen: Ballot;
  /** The round of the last ballot that is known to have had an active leader. */
  ledRound: number;
  /** The last slot that a leader has named in a heartbeat. */
  leaderApplied: Slot;
  applied: Slot;
  roundsWithoutQuorum: number;
  roundsWithoutProgress: number;
  floor: Slot;
  /** Multiplies the delay before the next election attempt. Every preemption doubles it (PMMC, section 3). */
  backOff: number;
  /** The ballot of the leader that was last reported to the replica. */
  announcedBallot: Ballot | undefined;
  preVoteRound: number;
  preVotes: Set<string>;
}

/** The initial election state. `promised` is at least as high as every ballot that this node has used. */
interface ElectionInput extends Pick<ElectionContext, 'node' | 'nodes' | 'isFirstLeader' | 'floor'> {
  readonly promised: Ballot;
  readonly timeouts?: Timeouts | undefined;
}

export function newElectionContext({ promised, ...input }: ElectionInput) {
  return {
    node: input.node,
    nodes: input.nodes,
    timeouts: input.timeouts ?? Timeouts.fixed(),
    isFirstLeader: input.isFirstLeader,
    ballot: promised,
    highestSeen: promised,
    ledRound: promised.round,
    leaderApplied: 0,
    floor: input.floor,
    hasResigned: false,
    roundsWithoutQuorum: 0,
    roundsWithoutProgress: 0,
    backOff: 1,
    announcedBallot: undefined,
    preVoteRound: 0,
    preVotes: new Set<string>(),
  };
}

interface Arguments {
  readonly context: ElectionContext;
  readonly event: LeaderEvent;
}
type OnlyContext = Pick<Arguments, 'context'>;

export const guards = {
  isFirstLeader: ({ context }: OnlyContext) => context.isFirstLeader,
  mayBeCandidate: ({ context }: OnlyContext) =>
    !context.hasLostJournal &&
    !context.hasResigned &&
    !context.isReplaying?.() &&
    context.agreement?.mayLead !== false,
  mustStepDown: ({ context }: OnlyContext) => context.hasResigned || context.agreement?.mustStepDown === true,
  hasSlowDisk: ({ context }: OnlyContext) => context.timeouts.slowDisk.successors.length > 0,
  isNew: ({ context }: OnlyContext) =>
    !context.hasLostJournal && compareBallots(context.highestSeen, LOWEST_BALLOT) === 0,
  isCurrentLeader: ({ context, event }: Arguments) =>
    event.type === 'heartbeat' && compareBallots(event.ballot, context.highestSeen) >= 0,
  isOfLeader: ({ context, event }: Arguments) =>
    event.type === 'peerDown' && event.peer === context.highestSeen.leader,
  /**
   * A candidate that has a later heartbeat has received everything that still reaches this node from the leader, and then
   * nothing. So a node whose link from the leader has a long queue does not trust those heartbeats.
   */
  isPreferred: ({ context, event }: Arguments) =>
    event.type === 'canvass' &&
    context.timeouts.isCloserThanLeader(nodeOf(event.from)) &&
    event.leaderApplied > context.leaderApplied,
  isOutdated: ({ context, event }: Arguments) =>
    event.type === 'heartbeat' && compareBallots(event.ballot, context.highestSeen) < 0,
  outranks: ({ context, event }: Arguments) => 'ballot' in event && preempts(event.ballot, context.ballot),
  lacksQuorum: ({ context, event }: Arguments) =>
    event.type === 'applied' &&
    !hasQuorum(context, event) &&
    context.roundsWithoutQuorum + 1 >= ROUNDS_WITHOUT_QUORUM_MAX + (context.extraRounds?.() ?? 0),
  isPreempted: ({ context, event }: Arguments) =>
    event.type === 'done' &&
    event.output.kind === 'preempted' &&
    preempts(event.output.ballot, context.ballot),
  isPreVoteForThisRound: ({ context, event }: Arguments) =>
    event.type === 'canvassReply' && event.round === context.preVoteRound,
  hasPreVoteMajority: ({ context }: OnlyContext) => context.preVotes.size >= majorityOf(context.nodes.length),
};

export const actions = {
  followLeader({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'heartbeat');
    context.highestSeen = event.ballot;
    context.timeouts.follow(event.ballot.leader);
    if (event.isScouting) return announceLeader(context, undefined);
    context.leaderApplied = event.applied ?? context.leaderApplied;
    context.ledRound = event.ballot.round;
    context.backOff = 1;
    return announceLeader(context, event.ballot);
  },

  clearLeader({ context }: OnlyContext): Effect[] {
    return announceLeader(context, undefined);
  },

  reportHigherBallot({ context, event }: Arguments): Effect {
    assertEvent(event, 'heartbeat');
    return send<Objection>(event.from, { type: 'objection', ballot: context.highestSeen });
  },

  noteHigherBallot({ context, event }: Arguments): void {
    assertEvent(event, 'objection');
    context.highestSeen = highestBallot(context.highestSeen, event.ballot);
  },

  backOff({ context, event }: Arguments): void {
    const ballot = event.type === 'done' ? event.output : event;
    if ('ballot' in ballot) context.highestSeen = highestBallot(context.highestSeen, ballot.ballot);
    context.backOff = Math.min(context.backOff * 2, BACK_OFF_MAX);
  },

  startPreVote({ context }: OnlyContext): void {
    context.preVoteRound += 1;
    context.preVotes = new Set([context.node]);
  },

  /** Sends pre-vote requests without waiting for the flush, because they depend on no persistent state. */
  requestPreVotes({ context }: OnlyContext): Effect[] {
    const message: Canvass = {
      type: 'canvass',
      round: context.preVoteRound,
      leaderApplied: context.leaderApplied,
    };
    return peersOf(context).map((peer) => sendEarly(peer, message));
  },

  /**
   * Confirms that this node suspects the leader too, or prefers the candidate. The reply depends on no persistent
   * state, so it does not wait for the flush.
   */
  grantPreVote({ context, event }: Arguments): Effect {
    assertEvent(event, 'canvass');
    const message: CanvassReply = { type: 'canvassReply', round: event.round, ballot: context.highestSeen };
    return sendEarly(event.from, message);
  },

  countPreVote({ context, event }: Arguments): void {
    assertEvent(event, 'canvassReply');
    context.preVotes.add(nodeOf(event.from));
    context.highestSeen = highestBallot(context.highestSeen, event.ballot);
  },

  startScout({ context }: OnlyContext): Effect {
    context.ballot = ballotAbove(context.highestSeen, context.node, context.acceptorIncarnation);
    context.highestSeen = context.ballot;
    const { ballot, nodes, applied, floor, settings, reservesIds } = context;
    const input: ScoutInput = {
      ballot,
      nodes,
      fromSlot: Math.max(applied + 1, floor - (settings.slotsRecalled ?? 0)),
      retryMs: settings.retryMs,
      leader: context.self,
      ...(reservesIds ? { reservesIds } : {}),
    };
    return spawn('scout', keyOf(context.ballot), input);
  },

  stopScout({ context }: OnlyContext): Effect {
    return stop('scout', keyOf(context.ballot));
  },

  /**
   * Keeps the other nodes from starting ballots of their own. Phase 1 may outlast their election timeout, if the
   * acceptors have large pvalues. The heartbeat waits for the flush, so a candidate whose disk has stopped falls silent.
   */
  announceBallot({ context }: OnlyContext): Effect[] {
    return peersOf(context).map((peer) =>
      send<Heartbeat>(peer, { ...heartbeatOf(context), isScouting: true }),
    );
  },

  announceSelf({ context }: OnlyContext): Effect[] {
    context.backOff = 1;
    context.ledRound = context.ballot.round;
    context.timeouts.follow(context.node);
    return announceLeader(context, context.ballot);
  },

  /**
   * Sends heartbeats without waiting for the flush. A heartbeat only states a ballot that a majority has
   * durably adopted.
   */
  sendHeartbeats({ context }: OnlyContext): Effect[] {
    if (isSilent(context)) return [];
    const { applied, leaderApplied } = context;
    const heartbeat = { ...heartbeatOf(context), ...(applied > leaderApplied && { applied }) };
    context.leaderApplied = applied;
    return peersOf(context).map((peer) => sendEarly(peer, heartbeat));
  },

  answerPreVote({ context, event }: Arguments): Effect {
    if (isSilent(context)) return actions.grantPreVote({ context, event });
    return send<Heartbeat>(event.from, heartbeatOf(context));
  },

  /** Makes the next ballot exceed the recovered ballot, and marks it with the new incarnation. */
  handleRecovered({ context, event }: Arguments): void {
    assertEvent(event, 'recovered');
    context.hasLostJournal = false;
    context.acceptorIncarnation = event.incarnation;
    context.highestSeen = highestBallot(context.highestSeen, event.ballot);
    context.floor = Math.max(context.floor, event.floor);
  },

  noteApplied({ context, event }: Arguments): void {
    assertEvent(event, 'applied');
    context.applied = event.slot;
    context.roundsWithoutQuorum = hasQuorum(context, event) ? 0 : context.roundsWithoutQuorum + 1;
  },

  resign({ context }: OnlyContext): void {
    context.hasResigned = true;
  },

  /** Makes the other nodes suspect this leader now, as if they had lost their connections to it. */
  announceResignation({ context }: OnlyContext): Effect[] {
    return peersOf(context).map((peer) => send<PeerDown>(peer, { type: 'peerDown', peer: context.node }));
  },

  /** Like `announceResignation`, but does not wait for the flush. The message depends on no persistent state. */
  announceSlowDisk({ context }: OnlyContext): Effect[] {
    context.timeouts.slowDisk.noteHandOver();
    return peersOf(context).map((peer) =>
      sendEarly<PeerDown>(peer, { type: 'peerDown', peer: context.node }),
    );
  },

  stepDown({ context }: OnlyContext): void {
    context.roundsWithoutQuorum = 0;
    context.backOff = Math.min(context.backOff * 2, BACK_OFF_MAX);
  },
};

/**
 * Returns how long a candidate announces its ballot. A candidate on a slow link must not keep the others waiting. But all
 * links may be slow, so the time doubles with each ballot that has failed.
 */
export function announcingMs({ context: { ballot, ledRound } }: OnlyContext): number {
  return doubledMs(ANNOUNCING_MS.min, Math.max(0, ballot.round - ledRound - 1), ANNOUNCING_MS.max);
}

export function others({ node, nodes }: Pick<ElectionContext, 'node' | 'nodes'>): string[] {
  return nodes.filter((other) => other !== node);
}

/**
 * Notifies the local replica if the leader has changed. A new ballot of the same leader counts as a change,
 * because the leader drops the requests that it received in the old ballot.
 */
export function announceLeader(context: ElectionContext, ballot: Ballot | undefined): Effect[] {
  const { announcedBallot, node } = context;
  const isSame =
    announcedBallot === undefined || ballot === undefined
      ? announcedBallot === ballot
      : compareBallots(announcedBallot, ballot) === 0;
  if (isSame) return [];
  context.announcedBallot = ballot;
  return [send<Leadership>(addressOf(node, 'replica'), { type: 'leadership', leader: ballot?.leader })];
}

/**
 * Returns the actor key of a ballot's scout or, given a slot, of its commander. Keys are unique per ballot,
 * so late replies never reach a newer actor.
 */
export function keyOf(ballot: Ballot, slot?: Slot): string {
  return slot === undefined ? nameOf(ballot) : `${nameOf(ballot)}.${slot}`;
}

/** Returns the addresses of the same role on the other nodes. */
function peersOf(context: ElectionContext): Address[] {
  return others(context).map((node) => addressOf(node, roleOf(context.self)));
}

function isSilent({ roundsWithoutProgress, extraRounds }: ElectionContext): boolean {
  if (roundsWithoutProgress < ROUNDS_WITHOUT_PROGRESS_MAX) return false;
  const extra = extraRounds?.() ?? 0;
  const rounds = roundsWithoutProgress - ROUNDS_WITHOUT_PROGRESS_MAX - extra;
  // The silence must outlast the others' election timeout and their pre-vote.
  const silentRounds = SILENT_ROUNDS + 2 * extra;
  return rounds >= 0 && rounds % (ROUNDS_WITHOUT_PROGRESS_MAX + silentRounds) < silentRounds;
}

function heartbeatOf({ ballot }: ElectionContext): Heartbeat {
  return { type: 'heartbeat', ballot };
}

function hasQuorum({ nodes }: ElectionContext, { activePeers }: { readonly activePeers: number }): boolean {
  return activePeers + 1 >= majorityOf(nodes.length);
}
