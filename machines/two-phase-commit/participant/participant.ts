import { addressOf } from '../../../actors/core/address.ts';
import { setup } from '../../../actors/xstate/library.ts';
import { checkDelayMs, writeBehind } from '../../replication/write-behind.ts';
import { answerProbe } from '../../shared/probes.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { checks } from '../client-checks.ts';
import * as groups from './groups.ts';
import type { OnlyContext, ParticipantContext, ParticipantEvent } from './participant-context.ts';
import type { ParticipantState } from './participant-state.ts';
import * as reads from './reads.ts';
import * as upkeep from './storage.ts';

export interface ParticipantInput {
  readonly state: ParticipantState;
}

/**
 * The participant's long-lived actor. It owns the store, spawns a {@link groupParticipant} for each new vote
 * request, responds for groups that have ended on this node, and serves reads.
 */
export const participant: Statechart<ParticipantContext, ParticipantEvent, ParticipantInput> = setup({
  types: {} as { context: ParticipantContext; events: ParticipantEvent; input: ParticipantInput },
  guards: {
    ...groups.guards,
    ...upkeep.guards,
    ...checks,
    isReadOnly: ({ event }) => event.type === 'VOTE-REQ' && event.readOnly === true,
    isNotMember: ({ context: { state } }: OnlyContext) => state.membership.state !== 'member',
  },
  actions: { ...groups.actions, ...reads.actions, ...upkeep.actions, answerProbe },
  delays: {
    quietMs: ({ context }: OnlyContext) =>
      checkDelayMs(context.state.settings.writeBehindMs, upkeep.guards.mayWrite({ context })),
    tidyMs: ({ context: { state } }: OnlyContext) => state.settings.tidyMs,
    decisionTimeoutMs: ({ context: { state } }: OnlyContext) => state.settings.decisionTimeoutMs,
  },
}).createMachine({
  id: 'participant',
  type: 'parallel',
  context: ({ input: { state } }) => ({
    state,
    self: addressOf(state.node, 'participant'),
    groups: new Map(),
    kept: new Map(),
    written: [],
    flushing: [],
    reads: new Map(),
    lastTicket: 0,
  }),
  entry: 'recover',
  states: {
    /**
     * Flushes committed writes to the store after they are acknowledged. Until then, the journal keeps them
     * durable.
     */
    writeBehind,
    /** Removes obsolete journal records. */
    journal: {
      initial: 'tidy',
      states: {
        tidy: { always: { guard: 'isUntidy', target: 'untidy' } },
        untidy: {
          after: {
            tidyMs: [{ guard: 'isUntidy', target: 'tidy', actions: 'tidy' }, { target: 'tidy' }],
          },
        },
      },
    },
    /**
     * Retains decisions until the low-water mark passes them. Polls for the mark, because the message that
     * carries it may be lost.
     */
    decisions: {
      initial: 'none',
      states: {
        none: { always: { guard: 'keepsDecisions', target: 'kept' } },
        kept: {
          after: {
            decisionTimeoutMs: [
              { guard: 'keepsDecisions', target: 'kept', reenter: true, actions: 'askEnd' },
              { target: 'none' },
            ],
          },
        },
      },
    },
  },
  on: {
    'VOTE-REQ': [
      { guard: 'isNotMember' },
      { guard: 'isReadOnly', actions: 'validate' },
      { guard: 'isEnded' },
      { guard: 'isOpen', actions: ['noteMark', 'forwardToGroup'] },
      { guard: 'isDecided', actions: ['noteMark', 'voteAgain'] },
      { actions: ['noteMark', 'startGroup'] },
    ],
    COMMIT: [
      { guard: 'isNotMember' },
      { guard: 'isOpen', actions: ['forwardToGroup', 'noteMark'] },
      { actions: ['noteDecision', 'noteMark'] },
    ],
    ABORT: [
      { guard: 'isNotMember' },
      { guard: 'isOpen', actions: ['forwardToGroup', 'noteMark'] },
      { actions: ['noteDecision', 'noteMark'] },
    ],
    END: [
      { guard: 'isNotMember' },
      { guard: 'isOpen', actions: ['forwardToGroup', 'noteMark'] },
      { actions: 'noteMark' },
    ],
    'DECISION-REQ': [{ guard: 'isNotMember', actions: 'answerUncertain' }, { actions: 'answerDecisionReq' }],
    fetch: [{ guard: 'isNotMember' }, { actions: 'sendRecords' }],
    probe: [{ guard: 'isNotMember' }, { actions: 'answerProbe' }],
    done: { actions: 'noteDone' },
    granted: { actions: 'answerGranted' },
    // No action is needed, because any event makes `writeBehind` check the store.
    taught: {},
    writeStore: { guard: 'mayWrite', actions: 'writeDirty' },
    read: [
      { guard: 'isNotMember', actions: 'answerUnavailable' },
      { guard: 'isRead', actions: 'read' },
    ],
    scan: { guard: 'isScan', actions: 'showPage' },
    status: { actions: 'report' },
    journal: { guard: 'isJournalRequest', actions: 'showJournal' },
    voteNo: { actions: 'noteFault' },
    delayVote: { guard: 'isDelay', actions: 'noteFault' },
  },
});
