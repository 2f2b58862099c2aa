import { and, setup } from '../../actors/xstate/library.ts';
import type { Statechart } from '../shared/statechart.ts';
import * as deliveryAndCompaction from './delivery-and-compaction.ts';
import * as elections from './elections.ts';
import * as fetchCommitted from './fetch-committed.ts';
import * as followerAppendEntries from './follower-append-entries.ts';
import * as leaderAppendEntries from './leader-append-entries.ts';
import * as leaderHeartbeats from './leader-heartbeats.ts';
import * as leadershipTransfer from './leadership-transfer.ts';
import * as lostJournal from './lost-journal.ts';
import * as membership from './membership.ts';
import {
  newServerContext,
  type OnlyContext,
  type ServerContext,
  type ServerEvent,
  type ServerInput,
} from './server-context.ts';

/**
 * Transitions for AppendEntries. A request from an older term is rejected. Any other sender is the leader of
 * its term.
 */
const APPEND_ENTRIES = [
  { guard: 'isOlderTerm', actions: 'refuseOlderTerm' },
  {
    target: '.follower.following',
    reenter: true,
    actions: ['adoptTerm', 'followLeader', 'handleAppendEntries'],
  },
] as const;

/**
 * The statechart of a Raft server. The server orders the entries of the log, and the replica on the same node
 * applies the committed entries. The top-level `on` at the end of the statechart shows how each message is
 * handled. The actions and guards are in the files imported above, and the rules that they apply are in
 * `rules/`.
 *
 * Comments cite sections and figures of Ongaro's thesis, "Consensus: Bridging Theory and Practice" (2014).
 * Its figure 3.1 corresponds to figure 2 of the Raft paper.
 */
export const server: Statechart<ServerContext, ServerEvent, ServerInput> = setup({
  types: {} as { context: ServerContext; events: ServerEvent; input: ServerInput },
  guards: {
    ...deliveryAndCompaction.guards,
    ...elections.guards,
    ...fetchCommitted.guards,
    ...leaderHeartbeats.guards,
    ...leadershipTransfer.guards,
    ...lostJournal.guards,
    ...membership.guards,
  },
  actions: {
    ...deliveryAndCompaction.actions,
    ...elections.actions,
    ...fetchCommitted.actions,
    ...followerAppendEntries.actions,
    ...leaderAppendEntries.actions,
    ...leaderHeartbeats.actions,
    ...leadershipTransfer.actions,
    ...lostJournal.actions,
    ...membership.actions,
  },
  delays: {
    heartbeatMs: ({ context }: OnlyContext) => context.settings.heartbeatMs,
    electionTimeoutMs: ({ context }: OnlyContext) => context.settings.electionTimeoutMs,
    // Never 0, because a server that is not eligible as a candidate checks again after this delay.
    electionSpreadMs: ({ context }: OnlyContext) =>
      Math.max(1, context.random.next() * context.settings.electionSpreadMs),
    // Random even with a small `electionSpreadMs`, because candidates that have split the votes would do so again.
    candidacyMs: ({ context: { settings, random } }: OnlyContext) =>
      settings.electionTimeoutMs +
      random.next() * Math.max(settings.electionSpreadMs, settings.electionTimeoutMs / 2),
    quorumTimeoutMs: ({ context }: OnlyContext) => context.settings.quorumTimeoutMs,
    retryMs: ({ context }: OnlyContext) => context.settings.retryMs,
    firstLeaderMs: ({ context }: OnlyContext) => context.settings.electionTimeoutMs * 10,
  },
}).createMachine({
  id: 'server',
  context: ({ input }) => newServerContext(input),
  initial: 'starting',
  states: {
    starting: {
      entry: 'writeRepairs',
      always: [
        { guard: 'hasLostJournal', target: 'lostJournal' },
        { guard: 'isFirstLeader', target: 'candidate.vote' },
        { guard: 'isNew', target: 'follower.awaitingFirstLeader' },
        { target: 'follower.following' },
      ],
    },
    /**
     * The journal is lost. The server neither votes nor counts toward a quorum until the leader has made it a
     * new member.
     */
    lostJournal: {
      on: {
        heartbeat: { actions: 'reportLostJournal' },
        welcome: {
          guard: 'isForThisIncarnation',
          target: 'follower.following',
          actions: ['becomeMember', 'adoptTerm'],
        },
        handOver: { actions: 'redeliverCommitted' },
        durable: { actions: 'compactLog' },
        installed: { actions: 'continueFromSnapshot' },
        status: { actions: 'reportFollowing' },
        resign: { actions: 'resign' },
        '*': {},
      },
    },
    follower: {
      initial: 'following',
      states: {
        /**
         * In a new cluster, waits for one designated server, which becomes the first leader as soon as it is
         * up.
         */
        awaitingFirstLeader: { after: { firstLeaderMs: 'suspecting' } },
        following: {
          after: { electionTimeoutMs: 'suspecting' },
          on: { peerDown: { guard: 'mayReplaceLeader', target: 'suspecting', actions: 'forgetLeader' } },
        },
        /** Waits for a random time, which makes split votes rare (section 3.4). */
        suspecting: {
          entry: 'clearLeader',
          after: {
            electionSpreadMs: [
              { guard: 'mayBeCandidate', target: '#server.candidate.preVote' },
              { target: 'suspecting', reenter: true },
            ],
          },
        },
        /**
         * The server is no longer a member. It starts no elections, because they would disrupt the cluster
         * (section 4.2.3).
         */
        removed: { entry: 'clearLeader' },
      },
    },
    /**
     * A candidate requests votes based on its last log entry and counts them against the configuration in its
     * log (sections 3.4 and 4.1). Any change to the log therefore ends the candidacy.
     */
    candidate: {
      initial: 'preVote',
      on: {
        fetched: {
          guard: 'replacesLog',
          target: '#server.follower.suspecting',
          actions: ['adoptTerm', 'appendFetched'],
        },
        installed: {
          guard: 'replacesLog',
          target: '#server.follower.suspecting',
          actions: 'continueFromSnapshot',
        },
      },
      states: {
        /** Checks that the server could win an election before it starts a new term (section 9.6). */
        preVote: {
          initial: 'asking',
          entry: 'startPreVote',
          states: {
            asking: { entry: 'requestPreVotes', after: { retryMs: { target: 'asking', reenter: true } } },
          },
          always: { guard: 'hasMajority', target: 'vote' },
          on: {
            preVote: {
              guard: and(['wantsElection', 'isUpToDate', 'mustYield']),
              target: '#server.follower.following',
              actions: ['noteYielded', 'grantPreVote', 'askSnapshot'],
            },
            preVoteReply: [
              { guard: 'isPreVoteForThisTerm', actions: 'countVote' },
              { guard: 'isNewerTerm', target: '#server.follower.suspecting', actions: 'adoptTerm' },
              { guard: 'isKnownRemoved', target: '#server.follower.removed' },
              { guard: 'isSenderAhead', actions: 'fetchCommitted' },
            ],
          },
          after: { candidacyMs: '#server.follower.suspecting' },
        },
        vote: {
          initial: 'asking',
          entry: 'startElection',
          states: {
            asking: { entry: 'requestVotes', after: { retryMs: { target: 'asking', reenter: true } } },
          },
          always: { guard: 'hasMajority', target: '#server.leader' },
          on: { voteReply: { guard: 'isVoteForThisTerm', actions: 'countVote' } },
          after: { candidacyMs: 'preVote' },
        },
      },
    },
    leader: {
      type: 'parallel',
      entry: ['announceSelf', 'becomeLeader'],
      always: { guard: 'isLeaving', target: '#server.follower.suspecting' },
      exit: ['transferIfLeaving', 'stepDown'],
      states: {
        heartbeats: {
          initial: 'sending',
          states: {
            // A nested state, because re-entering a region of a parallel state would re-enter all regions.
            sending: {
              entry: 'sendHeartbeats',
              after: { heartbeatMs: { target: 'sending', reenter: true } },
            },
          },
        },
        replicating: {
          initial: 'waiting',
          states: {
            waiting: {
              after: {
                retryMs: { target: 'waiting', reenter: true, actions: ['resendEntries', 'reconfigure'] },
              },
            },
          },
        },
        checkingQuorum: {
          initial: 'waiting',
          states: {
            waiting: {
              entry: 'resetActivity',
              after: {
                quorumTimeoutMs: [
                  { guard: 'isQuorumActive', target: 'waiting', reenter: true },
                  { target: '#server.follower.suspecting' },
                ],
              },
            },
          },
        },
        transferring: {
          initial: 'no',
          states: {
            no: {
              always: { guard: 'mustHandOver', target: 'toSuccessor', actions: 'beginHandOver' },
              on: {
                transferLeadership: [
                  { guard: 'isRepeatedRequest' },
                  { guard: 'isSuccessorActive', target: 'toSuccessor', actions: 'beginTransfer' },
                  { actions: 'refuseTransfer' },
                ],
              },
            },
            toSuccessor: {
              entry: ['noteTransferProgress', 'sendTimeoutNow'],
              after: {
                electionTimeoutMs: [
                  { guard: 'mayTransferSucceed', target: 'toSuccessor', reenter: true },
                  { target: 'no', actions: ['abortTransfer', 'appendPending'] },
                ],
              },
            },
          },
        },
      },
      on: {
        propose: { actions: 'enqueueProposal' },
        setMembers: { guard: 'isCurrentRequest', actions: 'setMembers' },
        forgot: { guard: 'isCurrentTerm', actions: ['replaceMember', 'reconfigure'] },
        appendPending: { actions: 'appendPending' },
        outdated: { guard: 'isNewerTerm', target: '#server.follower.following', actions: 'adoptTerm' },
        appended: { guard: 'isCurrentTerm', actions: ['handleAppended', 'reconfigure', 'sendTimeoutNow'] },
        mismatched: { guard: 'isCurrentTerm', actions: 'handleMismatched' },
        // An earlier `timeoutNow` may have been lost.
        heartbeatReply: { guard: 'isCurrentTerm', actions: ['handleHeartbeatReply', 'sendTimeoutNow'] },
        confirmRead: { actions: 'queueRead' },
        // Compaction may have freed space in a full log.
        durable: { actions: ['compactLog', 'appendPending'] },
        // Ignored, because a leader already has every committed entry (section 3.6.3).
        fetched: {},
        // Ignored, because the leader is already sending these entries.
        fetch: {},
        // A leader commits only by counting. A snapshot beyond its commit index may be the work of a later leader,
        // even if it ends with an entry of an earlier term (figure 3.7).
        installed: {
          guard: 'replacesLog',
          target: '#server.follower.suspecting',
          actions: 'continueFromSnapshot',
        },
        status: { actions: 'reportLeading' },
      },
    },
  },
  on: {
    // The replica does not know yet that this server has stepped down.
    propose: { actions: 'refuseProposal' },
    preVote: [
      { guard: and(['wantsElection', 'isUpToDate', 'hasLeader']), actions: 'grantPreVote' },
      { guard: and(['wantsElection', 'isUpToDate']), actions: ['grantPreVote', 'askSnapshot'] },
      { guard: 'hasLeader', actions: 'denyPreVote' },
      { actions: ['denyPreVote', 'askSnapshot'] },
    ],
    requestVote: [
      // In the new term, the server rejects the leader's queued messages. So it can vote when the candidate asks again.
      {
        guard: and(['isDisruptive', 'isPreferred', 'isNewerTerm']),
        target: '.follower.following',
        actions: 'adoptTerm',
      },
      { guard: 'isDisruptive' },
      {
        guard: and(['isNewerTerm', 'isUpToDate']),
        target: '.follower.following',
        actions: ['adoptTerm', 'grantVote'],
      },
      { guard: 'isNewerTerm', target: '.follower.following', actions: ['adoptTerm', 'denyVote'] },
      // Granting a vote resets the election timeout.
      {
        guard: and(['hasVoteLeft', 'isUpToDate']),
        target: '.follower.following',
        reenter: true,
        actions: 'grantVote',
      },
      { actions: 'denyVote' },
    ],
    voteReply: { guard: 'isNewerTerm', target: '.follower.suspecting', actions: 'adoptTerm' },
    welcome: { guard: 'isForThisIncarnation', actions: 'becomeMember' },
    fetch: { actions: 'answerFetch' },
    fetched: [
      { guard: 'isNewerTerm', target: '.follower.suspecting', actions: ['adoptTerm', 'appendFetched'] },
      { actions: 'appendFetched' },
    ],
    heartbeat: [
      { guard: 'isOlderTerm', actions: 'refuseOlderTerm' },
      { guard: 'isForPreviousMember', actions: 'reportLostJournal' },
      {
        target: '.follower.following',
        reenter: true,
        actions: ['adoptTerm', 'followLeader', 'answerHeartbeat', 'askSnapshot', 'fetchIfUnheard'],
      },
    ],
    appendEntries: APPEND_ENTRIES,
    probe: APPEND_ENTRIES,
    commit: {
      guard: 'isCurrentTerm',
      target: '.follower.following',
      reenter: true,
      actions: ['followLeader', 'handleCommit', 'askSnapshot'],
    },
    timeoutNow: { guard: 'mayStartElection', target: '.candidate.vote', actions: 'markTransfer' },
    handOver: { actions: 'redeliverCommitted' },
    needSnapshot: { actions: 'answerNeedSnapshot' },
    resign: { actions: 'resign' },
    persisted: { actions: 'unloadDelivered' },
    durable: { actions: 'compactLog' },
    installed: [
      { guard: 'isSnapshotOfNewerTerm', target: '.follower.suspecting', actions: 'continueFromSnapshot' },
      { actions: 'continueFromSnapshot' },
    ],
    status: { actions: 'reportFollowing' },
  },
});
