// Election states shared by the Multi-Paxos leader and the Paxos Commit coordinator. Their actions and guards
// are in elections.ts. Each statechart defines the delays.

import { ATTEMPT, RESEND, SILENCE, spreadOf, type TimeLimits } from '../../../actors/core/timeouts.ts';
import type { PaxosSettings } from '../settings.ts';

/** Returns the time limits of the election states in the statechart with this id, and of the roles of both phases. */
export function electionTimeLimits(
  id: string,
  { electionSpreadMs }: Pick<PaxosSettings, 'electionSpreadMs'>,
): TimeLimits {
  return {
    [`${id}.preempted`]: { electionTimeoutMs: SILENCE },
    suspecting: { electionSpreadMs: spreadOf(electionSpreadMs) },
    preVote: { preVoteMs: ATTEMPT },
    [`${id}.preVote`]: { retryMs: RESEND },
    // Acceptors may have a hundred megabytes of pvalues to send.
    [`${id}.scouting`]: { scoutingMs: { ...ATTEMPT, awaitsTransfers: true } },
    scout: { retryMs: RESEND },
    commander: { retryMs: RESEND },
    acceptor: { retryMs: RESEND },
  };
}

/**
 * The states of a node that is not the leader. Each statechart adds its own state to enter after `scouting`.
 */
export const electionStates = {
  starting: {
    always: [
      { guard: 'isFirstLeader', target: 'scouting' },
      { guard: 'isNew', target: 'preempted.awaitingFirstLeader' },
      { target: 'preempted.suspecting' },
    ],
  },
  /** Another leader has a higher ballot, or no leader has been elected yet. */
  preempted: {
    initial: 'trusting',
    states: {
      /**
       * In a new cluster, waits for one designated node, which becomes the first leader as soon as it is up.
       */
      awaitingFirstLeader: { after: { firstLeaderMs: 'suspecting' } },
      /**
       * Ignores heartbeats with lower ballots. Their sender will learn of the current leader without needing
       * a higher ballot.
       */
      trusting: {
        after: { electionTimeoutMs: 'suspecting' },
        on: {
          peerDown: { guard: 'isOfLeader', target: 'suspecting' },
          canvass: { guard: 'isPreferred', actions: 'grantPreVote' },
        },
      },
      suspecting: {
        id: 'suspecting',
        entry: 'clearLeader',
        on: {
          canvass: { actions: 'grantPreVote' },
          heartbeat: { guard: 'isOutdated', actions: 'reportHigherBallot' },
        },
        after: {
          electionSpreadMs: [
            { guard: 'mayBeCandidate', target: '#preVote' },
            { target: 'suspecting', reenter: true },
          ],
        },
      },
    },
    on: {
      heartbeat: { guard: 'isCurrentLeader', target: '.trusting', reenter: true, actions: 'followLeader' },
    },
  },
  /**
   * Asks whether the other nodes suspect the leader too, so that a node that is merely partitioned cannot
   * preempt it.
   */
  preVote: {
    id: 'preVote',
    entry: 'startPreVote',
    initial: 'asking',
    states: { asking: { entry: 'requestPreVotes', after: { retryMs: { target: 'asking', reenter: true } } } },
    always: { guard: 'hasPreVoteMajority', target: 'scouting' },
    on: {
      canvassReply: { guard: 'isPreVoteForThisRound', actions: 'countPreVote' },
      canvass: { actions: 'grantPreVote' },
      heartbeat: [
        { guard: 'isCurrentLeader', target: 'preempted', actions: 'followLeader' },
        { actions: 'reportHigherBallot' },
      ],
    },
    after: { preVoteMs: 'preempted.suspecting' },
  },
  /** A scout runs phase 1 for this node's own ballot. */
  scouting: {
    entry: 'startScout',
    exit: 'stopScout',
    type: 'parallel',
    states: {
      pages: {
        initial: 'waiting',
        states: {
          /** The limit counts the time since the last page of pvalues. */
          waiting: {
            on: { scouted: { target: 'waiting', reenter: true } },
            after: { scoutingMs: { target: '#suspecting', actions: 'backOff' } },
          },
        },
      },
      heartbeats: {
        initial: 'announcing',
        states: {
          announcing: {
            initial: 'sending',
            states: {
              sending: {
                entry: 'announceBallot',
                after: { heartbeatMs: { target: 'sending', reenter: true } },
              },
            },
            after: { announcingMs: 'silent' },
          },
          silent: {},
        },
      },
    },
    on: { heartbeat: { guard: 'outranks', target: 'preempted', actions: 'followLeader' } },
  },
} as const;

/** The parallel region that sends heartbeats while a role is the leader. */
export const sendingHeartbeats = {
  initial: 'sending',
  states: {
    // A nested state, because re-entering a region of a parallel state would re-enter all regions and abort a
    // read round.
    sending: { entry: 'sendHeartbeats', after: { heartbeatMs: { target: 'sending', reenter: true } } },
  },
} as const;
