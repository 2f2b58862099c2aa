import { setup } from '../../actors/xstate/library.ts';
import { electionStates, sendingHeartbeats } from '../paxos/leader/election-states.ts';
import * as elections from '../paxos/leader/elections.ts';
import type { Statechart } from '../shared/statechart.ts';
import { checks } from '../two-phase-commit/client-checks.ts';
import { actions as plain } from '../two-phase-commit/coordinator/groups.ts';
import * as clients from './coordinator-clients.ts';
import {
  type Arguments,
  type CoordinatorContext,
  type CoordinatorEvent,
  type CoordinatorInput,
  newCoordinatorContext,
  type OnlyContext,
} from './coordinator-context.ts';
import * as groups from './coordinator-groups.ts';
import * as followers from './coordinator-participants.ts';
import * as quorum from './coordinator-quorum.ts';
import * as ballots from './coordinator-recovery.ts';
import * as slots from './coordinator-slots.ts';
import { quorumMs, scoutingMs } from './settings.ts';

/** Limits how long a new cluster waits for its first node, which may have crashed before its first ballot. */
const FIRST_LEADER_MS_MAX = 2500;

/**
 * A replicated coordinator for Paxos Commit. The coordinators elect a leader as in Multi-Paxos. The leader
 * first recovers the groups of earlier ballots, then acts as a two-phase commit coordinator. The other
 * coordinators redirect clients to the leader.
 */
export const coordinator: Statechart<CoordinatorContext, CoordinatorEvent, CoordinatorInput> = setup({
  types: {} as { context: CoordinatorContext; events: CoordinatorEvent; input: CoordinatorInput },
  guards: {
    ...electing(elections.guards),
    ...ballots.guards,
    ...groups.guards,
    ...clients.guards,
    ...followers.guards,
    ...quorum.guards,
    ...slots.guards,
    ...checks,
  },
  actions: {
    ...electing<keyof typeof elections.actions, unknown>(elections.actions),
    ...ballots.actions,
    ...groups.actions,
    ...clients.actions,
    ...followers.actions,
    ...quorum.actions,
    ...slots.actions,
    beginGroups: plain.beginGroups,
  },
  delays: {
    heartbeatMs: ({ context }: OnlyContext) => context.settings.heartbeatMs,
    electionTimeoutMs: ({ context }: OnlyContext) => context.settings.electionTimeoutMs,
    electionSpreadMs: ({ context }: OnlyContext) =>
      context.random.next() * context.settings.electionSpreadMs * context.backOff,
    retryMs: ({ context }: OnlyContext) => context.settings.retryMs,
    preVoteMs: ({ context }: OnlyContext) => context.settings.retryMs,
    voteTimeoutMs: ({ context }: OnlyContext) => context.settings.voteTimeoutMs,
    firstLeaderMs: ({ context }: OnlyContext) =>
      Math.min(context.settings.electionTimeoutMs * 10, FIRST_LEADER_MS_MAX),
    announcingMs: elections.announcingMs,
    scoutingMs: ({ context }: OnlyContext) => scoutingMs(context.settings),
    quorumMs: ({ context }: OnlyContext) => quorumMs(context.settings),
    patienceMs: ({ context }: OnlyContext) => context.settings.voteTimeoutMs / (followers.WAITS_MAX + 1),
    tidyMs: ({ context }: OnlyContext) => context.settings.tidyMs,
  },
}).createMachine({
  id: 'coordinator',
  context: ({ input }) => newCoordinatorContext(input),
  initial: 'starting',
  states: {
    ...electionStates,
    preempted: {
      ...electionStates.preempted,
      entry: 'stepDown',
      on: {
        ...electionStates.preempted.on,
        heartbeat: { ...electionStates.preempted.on.heartbeat, actions: ['followLeader', 'answerHeartbeat'] },
        handOver: { guard: 'isSuccessor', target: 'scouting' },
        open: { actions: 'redirect' },
        commit: { guard: 'isCommit', actions: 'redirect' },
      },
    },
    /** Runs phase 1 of a new ballot. The current leader also enters this state when votes are missing. */
    scouting: {
      ...electionStates.scouting,
      on: {
        ...electionStates.scouting.on,
        done: [
          { guard: 'isAdopted', target: 'settling', actions: 'adopt' },
          { guard: 'isPreempted', target: 'preempted', actions: 'backOff' },
          { actions: 'noteDone' },
        ],
      },
    },
    /** Runs phase 2 for the slots that earlier ballots left open, with one commander per slot. */
    settling: {
      entry: ['announceSelf', 'proposeRecovered'],
      exit: 'stopCommanders',
      type: 'parallel',
      states: {
        heartbeats: sendingHeartbeats,
        quorum: quorum.checkingQuorum,
        acceptors: {
          initial: 'accepting',
          states: {
            /**
             * Resends the floor periodically, because an unresponsive acceptor may be full and unaware of the
             * floor.
             */
            accepting: {
              always: { guard: 'areFull', target: 'full' },
              after: { retryMs: { target: 'accepting', reenter: true, actions: 'sendFloor' } },
            },
            /** Completes the groups recovered so far, so that acceptors can drop their slots. */
            full: {
              entry: 'concludeFound',
              initial: 'sendingFloor',
              states: {
                sendingFloor: {
                  entry: 'sendFloor',
                  after: { retryMs: { target: 'sendingFloor', reenter: true } },
                },
              },
              always: { guard: 'haveRoom', target: 'accepting', actions: 'proposeRecovered' },
            },
          },
        },
      },
      always: { guard: 'isRecovered', target: 'active' },
      on: {
        done: [
          { guard: 'isChosen', actions: ['noteChosen', 'proposeRecovered'] },
          { guard: 'isPreempted', target: 'preempted', actions: 'backOff' },
          { actions: 'noteDone' },
        ],
        heartbeat: { guard: 'outranks', target: 'preempted', actions: 'followLeader' },
        objection: { guard: 'outranks', target: 'scouting', actions: 'noteHigherBallot' },
        canvass: { actions: 'answerPreVote' },
      },
    },
    active: {
      type: 'parallel',
      entry: 'becomeLeader',
      always: { guard: 'hasSlowDisk', target: 'preempted', actions: 'announceSlowDisk' },
      states: {
        heartbeats: sendingHeartbeats,
        quorum: quorum.checkingQuorum,
        followers: {
          initial: 'missing',
          states: {
            /** At least one participant has not responded, so no transaction could commit. */
            missing: {
              entry: 'pauseGroups',
              type: 'parallel',
              states: {
                asking: {
                  initial: 'asked',
                  states: {
                    asked: {
                      entry: ['askParticipants', 'askOthers'],
                      after: {
                        retryMs: [
                          {
                            guard: 'hasSuccessor',
                            target: '#coordinator.active.followers.succeeded',
                            actions: 'handOver',
                          },
                          { target: 'asked', reenter: true },
                        ],
                      },
                    },
                  },
                },
                clients: {
                  initial: 'waiting',
                  states: {
                    waiting: {
                      after: { patienceMs: { target: 'waiting', reenter: true, actions: 'abortOldest' } },
                    },
                  },
                },
              },
              always: { guard: 'hasReachedAll', target: 'complete' },
              on: {
                reach: { guard: 'reachesMore', actions: 'noteSuccessor' },
                // Probe again, because participants may have returned since the last probe.
                beginGroups: { actions: ['beginGroups', 'askParticipants'] },
              },
            },
            /**
             * The leader has handed over to another node. It resumes after a timeout, in case that node is
             * down.
             */
            succeeded: { after: { scoutingMs: 'missing' } },
            complete: {
              entry: ['resumeGroups', 'beginGroups'],
              always: { guard: 'lackIds', target: '#coordinator.scouting' },
              initial: 'free',
              states: {
                free: { always: { guard: 'lacksRoom', target: 'full' } },
                /** No group can start, so no missing vote would reveal a participant that is out of reach. */
                full: {
                  always: { guard: 'hasRoom', target: 'free' },
                  after: { voteTimeoutMs: '#coordinator.active.followers.missing' },
                },
              },
            },
          },
        },
        slots: {
          initial: 'near',
          states: {
            near: { always: { guard: 'mustCarry', target: 'carrying' } },
            /** Moves a group that cannot end to a later slot. See coordinator-slots.ts. */
            carrying: {
              entry: ['carryOver', 'proposeRecovered'],
              exit: 'stopCommanders',
              always: { guard: 'isRecovered', target: 'near', actions: 'endCarrying' },
              on: {
                done: [
                  { guard: 'isChosen', actions: ['noteChosen', 'proposeRecovered'] },
                  { guard: 'isPreempted', target: '#coordinator.preempted', actions: 'backOff' },
                  { actions: 'noteDone' },
                ],
              },
            },
          },
        },
        journals: {
          initial: 'tidy',
          states: {
            /** Removes the records of ended groups. */
            tidy: { always: { guard: 'isUntidy', target: 'untidy' } },
            untidy: { after: { tidyMs: { target: 'tidy', actions: 'tidy' } } },
          },
        },
      },
      on: {
        open: { actions: 'openSession' },
        commit: [
          { guard: 'isOfLaterLeader', target: 'preempted', actions: 'noteLaterLeader' },
          { guard: 'isCommit', actions: 'admitTransactions' },
        ],
        beginGroups: { actions: 'beginGroups' },
        'DECISION-REQ': { actions: 'answerDecisionReq' },
        'END-REQ': { actions: 'answerEndReq' },
        overdue: 'scouting',
        outranked: { guard: 'outranks', target: 'preempted', actions: 'backOff' },
        heartbeat: { guard: 'outranks', target: 'preempted', actions: 'followLeader' },
        objection: { guard: 'outranks', target: 'scouting', actions: 'noteHigherBallot' },
        canvass: { actions: 'answerPreVote' },
      },
    },
  },
  on: {
    participantStatus: { actions: 'noteReached' },
    survey: { actions: 'answerSurvey' },
    decided: { actions: 'noteDecided' },
    done: { actions: 'noteDone' },
    status: { actions: 'report' },
    journal: { guard: 'isJournalRequest', actions: 'showJournal' },
  },
});

type ElectionArguments = Parameters<typeof elections.actions.followLeader>[0];

/**
 * Casts the election actions and guards to this machine's types. This is safe because the machine receives
 * every event that they use.
 */
function electing<Name extends string, Result>(
  functions: Readonly<Record<Name, (args: ElectionArguments) => Result>>,
): Record<Name, (args: Arguments) => Result> {
  return functions as unknown as Record<Name, (args: Arguments) => Result>;
}
