import { type Effect, send } from '../../../actors/core/effects.ts';
import { assertEvent, setup } from '../../../actors/xstate/library.ts';
import type { LeaderStatus } from '../../replication/sessions/client-messages.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { electionStates, sendingHeartbeats } from './election-states.ts';
import type { LeaderEvent } from './elections.ts';
import * as elections from './elections.ts';
import {
  type Arguments,
  type LeaderContext,
  type LeaderInput,
  newLeaderContext,
  type OnlyContext,
} from './leader-context.ts';
import * as reads from './leader-reads.ts';
import * as slots from './leader-slots.ts';

/**
 * The statechart of a Multi-Paxos leader (PMMC, figure 7). It starts a ballot when a majority, including this
 * node, suspects the active leader. While active, it assigns commands to slots, spawns a commander for each
 * slot, and confirms linearizable reads.
 *
 * PMMC stands for "Paxos Made Moderately Complex" (van Renesse and Altinbuken, 2015).
 * The rules of the paper are in `../rules/`.
 */
export const leader: Statechart<LeaderContext, LeaderEvent, LeaderInput> = setup({
  types: {} as { context: LeaderContext; events: LeaderEvent; input: LeaderInput },
  guards: { ...elections.guards, ...slots.guards, ...reads.guards },
  actions: {
    ...elections.actions,
    ...slots.actions,
    ...reads.actions,
    reportFollowing: ({ context, event }: Arguments) => report(context, event, false),
    reportLeading: ({ context, event }: Arguments) => report(context, event, true),
  },
  delays: {
    heartbeatMs: ({ context }: OnlyContext) => context.settings.heartbeatMs,
    electionTimeoutMs: ({ context }: OnlyContext) => context.settings.electionTimeoutMs,
    // Never 0, because a node that is not eligible as a candidate checks again after this delay.
    electionSpreadMs: ({ context }: OnlyContext) =>
      Math.max(1, context.random.next() * context.settings.electionSpreadMs * context.backOff),
    retryMs: ({ context }: OnlyContext) => context.settings.retryMs,
    firstLeaderMs: ({ context }: OnlyContext) => context.settings.electionTimeoutMs * 10,
    preVoteMs: ({ context }: OnlyContext) => context.settings.retryMs,
    announcingMs: elections.announcingMs,
    scoutingMs: ({ context }: OnlyContext) => context.settings.retryMs * 5,
  },
}).createMachine({
  id: 'leader',
  context: ({ input }) => newLeaderContext(input),
  initial: 'starting',
  states: {
    ...electionStates,
    scouting: {
      ...electionStates.scouting,
      on: {
        ...electionStates.scouting.on,
        done: [
          { guard: 'isAdopted', target: 'active', actions: 'adopt' },
          { guard: 'isPreempted', target: 'preempted', actions: 'backOff' },
        ],
      },
    },
    /** A majority has adopted this leader's ballot. The leader runs phase 2, with one commander per slot. */
    active: {
      type: 'parallel',
      entry: ['announceSelf', 'openSlots'],
      exit: 'abandon',
      always: [
        { guard: 'mustStepDown', target: 'preempted.suspecting', actions: 'announceResignation' },
        { guard: 'hasSlowDisk', target: 'preempted', actions: 'announceSlowDisk' },
      ],
      states: {
        heartbeats: sendingHeartbeats,
        reading: {
          initial: 'idle',
          states: {
            idle: { always: { guard: 'readsWait', target: 'confirming' } },
            confirming: {
              initial: 'askingQuickest',
              entry: 'startReadRound',
              states: {
                askingQuickest: { entry: 'askQuickest', after: { heartbeatMs: 'askingAll' } },
                askingAll: { entry: 'askAll', after: { retryMs: { target: 'askingAll', reenter: true } } },
              },
              always: { guard: 'majorityConfirms', target: 'idle', actions: 'confirmReads' },
              on: {
                readAck: [
                  { guard: 'outranks', target: '#leader.preempted', actions: 'backOff' },
                  { actions: 'countReadAck' },
                ],
              },
            },
          },
        },
      },
      on: {
        propose: { actions: ['enqueueProposal', 'requestSlots'] },
        openSlots: { actions: 'openSlots' },
        done: [
          { guard: 'isDecided', actions: ['closeDecided', 'requestSlots'] },
          { guard: 'isPreempted', target: 'preempted', actions: 'backOff' },
        ],
        heartbeat: { guard: 'outranks', target: 'preempted', actions: 'followLeader' },
        objection: { guard: 'outranks', target: 'scouting', actions: 'noteHigherBallot' },
        collect: { actions: ['collect', 'requestSlots'] },
        // Step down without a quorum, because this leader's heartbeats may still get through and prevent an
        // election.
        applied: [
          { guard: 'lacksQuorum', target: 'preempted', actions: ['noteApplied', 'stepDown'] },
          { actions: ['noteApplied', 'noteStall'] },
        ],
        canvass: { actions: 'answerPreVote' },
        confirmRead: { actions: 'queueRead' },
        status: { actions: 'reportLeading' },
      },
    },
  },
  on: {
    // The replica does not know yet that this leader is no longer active.
    propose: { actions: 'refuseProposal' },
    collect: { actions: 'collect' },
    applied: { actions: 'noteApplied' },
    resign: { actions: 'resign' },
    recovered: { actions: 'handleRecovered' },
    status: { actions: 'reportFollowing' },
  },
});

function report(context: LeaderContext, event: LeaderEvent, leads: boolean): Effect {
  assertEvent(event, 'status');
  const { open, pending, adopted } = context.proposals;
  return send<LeaderStatus>(event.from, {
    type: 'leaderStatus',
    id: event.id,
    leads,
    // A follower reports the highest ballot seen, because its own ballot dates from its last candidacy, if
    // any.
    term: (leads ? context.ballot : context.highestSeen).round,
    open: open.size + adopted.length,
    pending: pending.chunks.length,
    hasVote: !context.hasLostJournal,
    ...(context.hasLostJournal && { isRejoining: true }),
  });
}
