import { addressOf } from '../../../actors/core/address.ts';
import { type Effect, persist } from '../../../actors/core/effects.ts';
import type { Random } from '../../../actors/core/world.ts';
import { setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { incarnationOf, transactionId } from '../../shared/transaction-id.ts';
import { checks } from '../client-checks.ts';
import type { GroupJournal } from '../journal.ts';
import type { TwoPhaseCommitSettings } from '../settings.ts';
import * as clients from './clients.ts';
import {
  type CoordinatorContext,
  type CoordinatorEvent,
  emptyQueues,
  type OnlyContext,
} from './coordinator-context.ts';
import * as groups from './groups.ts';
import * as members from './membership.ts';
import { OpenGroups } from './open-groups.ts';
import { incarnationRecord, recoveredGroups } from './records.ts';
import { drawSessionOffset, SessionTable } from './sessions.ts';

export interface CoordinatorInput {
  readonly node: string;
  readonly settings: TwoPhaseCommitSettings;
  readonly random: Random;
  readonly journal: GroupJournal;
  readonly incarnation: number;
  readonly participants: readonly string[];
}

/**
 * The coordinator's long-lived actor. It admits client transactions, locks their keys, batches them into
 * groups, and spawns a {@link groupCoordinator} for each group.
 */
export const coordinator: Statechart<CoordinatorContext, CoordinatorEvent, CoordinatorInput> = setup({
  types: {} as { context: CoordinatorContext; events: CoordinatorEvent; input: CoordinatorInput },
  guards: { ...groups.guards, ...members.guards, ...checks, hasUsedAllIds },
  actions: { ...clients.actions, ...groups.actions, ...members.actions, recover, beginNextIncarnation },
  delays: {
    tidyMs: ({ context }: OnlyContext) => context.settings.tidyMs,
    voteTimeoutMs: ({ context }: OnlyContext) => context.settings.voteTimeoutMs,
    retryMs: ({ context }: OnlyContext) => context.settings.retryMs,
    learnerTimeoutMs: ({ context }: OnlyContext) => context.settings.learnerTimeoutMs,
  },
}).createMachine({
  id: 'coordinator',
  context: ({ input: { participants, ...input } }) => ({
    ...input,
    self: addressOf(input.node, 'coordinator'),
    groups: new OpenGroups(transactionId(input.incarnation, 1), input.incarnation === 1),
    sessions: new SessionTable(
      input.incarnation,
      input.settings.sessionsMax,
      drawSessionOffset(input.random),
    ),
    participants,
    learner: undefined,
    isPaused: false,
    challenges: new Map(),
    ...emptyQueues(),
  }),
  type: 'parallel',
  entry: 'recover',
  always: { guard: 'hasUsedAllIds', actions: 'beginNextIncarnation' },
  states: {
    /** Removes the records of ended groups. */
    journals: {
      initial: 'tidy',
      states: {
        tidy: { always: { guard: 'isUntidy', target: 'untidy' } },
        untidy: { after: { tidyMs: { target: 'tidy', actions: 'tidy' } } },
      },
    },
    /** If no open group ends in time, a participant is down, and it would not vote on a new group either. */
    room: {
      initial: 'free',
      states: {
        free: { always: { guard: 'lacksRoom', target: 'full' } },
        full: {
          always: { guard: 'hasRoom', target: 'free' },
          after: { voteTimeoutMs: { target: 'free', actions: 'abortWaiting' } },
        },
      },
    },
    followers: {
      initial: 'settled',
      states: {
        settled: {},
        /** A node is joining. It receives commits but does not vote. */
        teaching: {
          after: { learnerTimeoutMs: { target: 'settled', actions: 'abandonLearner' } },
          on: {
            learning: [
              { guard: 'isReadyLearner', target: 'admitting', actions: 'pauseGroups' },
              { guard: 'isLearner', target: 'teaching', reenter: true },
              { guard: 'isLate' },
              { actions: 'challenge' },
            ],
          },
        },
        /**
         * The joining node has caught up. New groups are paused, and the node becomes a participant once no
         * group is open.
         */
        admitting: {
          initial: 'draining',
          states: {
            draining: {
              always: { guard: 'isDrained', target: 'inviting' },
              after: {
                learnerTimeoutMs: { target: '#coordinator.followers.teaching', actions: 'resumeGroups' },
              },
            },
            inviting: {
              initial: 'asking',
              states: {
                asking: { entry: 'invite', after: { retryMs: { target: 'asking', reenter: true } } },
              },
              after: {
                learnerTimeoutMs: { target: '#coordinator.followers.settled', actions: 'abandonLearner' },
              },
            },
          },
          on: { joined: { guard: 'isLearner', target: 'settled', actions: 'addParticipant' }, learning: {} },
        },
      },
      on: {
        askToJoin: [
          { guard: 'isAskedAgain', actions: 'teachAgain' },
          { guard: 'mayLearn', target: '.teaching', actions: ['removeParticipant', 'teach', 'tidy'] },
          // Another node is already joining. The sender must wait its turn, but groups stop waiting for it
          // now.
          { guard: 'meetsChallenge', actions: 'removeParticipant' },
          { actions: 'challenge' },
        ],
      },
    },
  },
  on: {
    open: { actions: 'openSession' },
    commit: { guard: 'isCommit', actions: 'admitTransactions' },
    beginGroups: { actions: 'beginGroups' },
    decided: { actions: 'noteDecided' },
    done: { actions: 'noteDone' },
    'DECISION-REQ': { actions: 'answerDecisionReq' },
    'END-REQ': { actions: 'answerEndReq' },
    learning: [{ guard: 'isLate' }, { actions: 'challenge' }],
    joined: [{ guard: 'isFollower', actions: 'welcome' }, { guard: 'isLate' }, { actions: 'challenge' }],
    status: { actions: 'report' },
    journal: { guard: 'isJournalRequest', actions: 'showJournal' },
  },
});

/**
 * Records the new incarnation before any message is sent, and resumes the open groups of earlier
 * incarnations.
 */
function recover({ context }: OnlyContext): Effect[] {
  const { incarnation, settings, journal } = context;
  const effects: Effect[] = [persist(incarnationRecord(incarnation, settings.presume))];
  for (const { group, decision } of recoveredGroups(journal)) {
    effects.push(groups.recoverGroup(context, group, decision));
  }
  return effects;
}

function hasUsedAllIds({ context }: OnlyContext): boolean {
  return incarnationOf(context.groups.next) > context.incarnation;
}

/** Records that ids of the next incarnation are in use, so that a restart does not assign them again. */
function beginNextIncarnation({ context }: OnlyContext): Effect {
  context.incarnation = incarnationOf(context.groups.next);
  return persist(incarnationRecord(context.incarnation, context.settings.presume));
}
