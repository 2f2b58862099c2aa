import { nodeOf } from '../../../actors/core/address.ts';
import { setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { presumed } from '../presumption.ts';
import { retryAfterMs } from '../settings.ts';
import * as actions from './group-actions.ts';
import type {
  Arguments,
  GroupParticipantContext,
  GroupParticipantEvent,
  GroupParticipantInput,
  GroupParticipantOutcome,
  OnlyContext,
} from './participant-state.ts';

/**
 * The participant for one group, with cooperative termination (Bernstein, Hadzilacos and Goodman, section
 * 7.4). Before it votes, the participant may abort unilaterally. After it votes yes, it is in doubt until it
 * learns the decision from the coordinator or another participant. The actor's address has the role
 * `follower`.
 */
export const groupParticipant: Statechart<
  GroupParticipantContext,
  GroupParticipantEvent,
  GroupParticipantInput,
  GroupParticipantOutcome
> = setup({
  types: {} as {
    context: GroupParticipantContext;
    events: GroupParticipantEvent;
    input: GroupParticipantInput;
    output: GroupParticipantOutcome;
  },
  guards: {
    hasVoted: ({ context: { group } }: OnlyContext) => group.vote !== undefined,
    hasKeys: ({ context: { group } }: OnlyContext) => group.holder.missing === 0,
    isVoteDelayed: ({ context }: OnlyContext) => context.delayMs !== undefined,
    refusesAll: ({ context: { group } }: OnlyContext) => group.vote?.length === group.count,
    isFromLeader: ({ context, event }: Arguments) => nodeOf(event.from) === context.state.coordinator,
    presumesCommit: ({ context }: OnlyContext) => presumed(context.state.settings.presume)?.commits === true,
    presumesAbort: ({ context }: OnlyContext) => presumed(context.state.settings.presume)?.commits === false,
  },
  actions: { ...actions },
  delays: {
    delayMs: ({ context }: OnlyContext) => context.delayMs ?? 0,
    decisionTimeoutMs: ({ context }: OnlyContext) => context.state.settings.decisionTimeoutMs,
    // The coordinator may only be busy, so it gets extra time to respond before the other participants are
    // asked.
    askAgainMs: ({ context: { group, state } }: OnlyContext) =>
      group.rounds === 1 ? state.settings.decisionTimeoutMs : retryAfterMs(group.rounds - 1, state.settings),
  },
}).createMachine({
  id: 'follower',
  context: ({ input }) => ({
    ...input,
    votesNo: input.state.faults.votesNo,
    delayMs: input.state.faults.delayMs,
    decision: undefined,
  }),
  initial: 'starting',
  states: {
    starting: {
      entry: 'lock',
      always: [{ guard: 'hasVoted', target: 'ready.inquiring' }, { target: 'init' }],
    },
    init: {
      entry: 'clearFaults',
      initial: 'waiting',
      states: {
        /**
         * Waits for an earlier group to release its locks. That group is already decided, or the coordinator
         * would not have started this one.
         */
        waiting: {
          always: [{ guard: 'hasKeys', target: 'due' }],
          on: { granted: 'due' },
        },
        due: { always: [{ guard: 'isVoteDelayed', target: 'heldBack' }, { target: 'voting' }] },
        heldBack: { after: { delayMs: 'voting' } },
        voting: {
          entry: 'vote',
          always: [
            {
              guard: 'refusesAll',
              target: '#follower.aborted',
              actions: ['noteAbort', 'recordAbort', 'voteNo'],
            },
            { target: '#follower.ready', actions: ['recordReady', 'voteYes'] },
          ],
        },
      },
      on: {
        // Ignore a duplicate request. The participant votes as soon as it can.
        'VOTE-REQ': {},
        ABORT: { target: 'aborted', actions: ['noteAbort', 'recordAbort', 'acknowledge'] },
        // The requester relies on the ABORT response, so this participant must never vote yes.
        asked: { target: 'aborted', actions: ['noteAbort', 'recordPromisedAbort', 'replyAborted', 'voteNo'] },
        END: 'forgotten',
      },
    },
    /** The participant has voted yes and is in doubt. */
    ready: {
      initial: 'expecting',
      states: {
        expecting: { after: { decisionTimeoutMs: 'inquiring' } },
        inquiring: {
          initial: 'asking',
          states: {
            asking: { entry: 'requestDecision', after: { askAgainMs: { target: 'asking', reenter: true } } },
          },
          // The coordinator has not decided yet. Stop asking, because a request makes participants that have
          // not voted abort.
          on: { UNCERTAIN: { guard: 'isFromLeader', target: 'expecting', actions: 'resetRounds' } },
        },
      },
      on: {
        'VOTE-REQ': { actions: 'voteYes' },
        COMMIT: { target: 'committed', actions: ['noteCommit', 'recordCommit', 'acknowledge'] },
        ABORT: { target: 'aborted', actions: ['noteAbort', 'recordAbort', 'acknowledge'] },
        asked: { actions: 'replyUncertain' },
        UNCERTAIN: {},
        END: [
          { guard: 'presumesCommit', target: 'committed', actions: ['notePresumed', 'recordCommit'] },
          { guard: 'presumesAbort', target: 'aborted', actions: ['notePresumed', 'recordAbort'] },
          // The participant already acknowledged the decision, and a delayed vote request then restarted the
          // group.
          { target: 'forgotten', actions: 'removeRecords' },
        ],
      },
    },
    committed: { type: 'final', entry: ['apply', 'release'] },
    aborted: { type: 'final', entry: 'release' },
    forgotten: { type: 'final', entry: 'release' },
  },
  output: ({ context: { group, decision } }) => ({
    group: group.id,
    decision,
    vote: group.vote,
    hasWritten: decision?.commits === true && group.contents.some(({ writes }) => writes.length > 0),
  }),
});
