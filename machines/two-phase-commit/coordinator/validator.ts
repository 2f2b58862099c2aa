import { addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { assertEvent, setup } from '../../../actors/xstate/library.ts';
import { isUnanswered, NO_REQUESTS, type Requests, repeatOrProbe, sendAgain } from '../../shared/probes.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { NO_VERSION } from '../../shared/transaction-id.ts';
import type { AbortReason, Outcome } from '../client-messages.ts';
import type { ValidatorMessage, VoteReq } from '../messages.ts';
import { ABORTED, type Decision } from '../presumption.ts';
import { retryAfterMs, type TwoPhaseCommitSettings } from '../settings.ts';
import type { OpenGroups } from './open-groups.ts';
import { noteRefusals, notifyClients, outcomeOf } from './outcomes.ts';
import type { RequestedTransaction } from './sessions.ts';

export interface ValidatorInput {
  /**
   * The request number. It is unique across incarnations, so a late response is never matched to the wrong
   * request.
   */
  readonly number: number;
  readonly settings: TwoPhaseCommitSettings;
  readonly groups: OpenGroups;
  /** All participants, in the order in which the validator tries them. */
  readonly participants: readonly string[];
  readonly members: readonly RequestedTransaction[];
  readonly transactions: Uint8Array;
}

interface ValidatorContext extends ValidatorInput {
  readonly reasons: Map<number, AbortReason>;
  decision: Decision;
  attempts: number;
  requests: Requests;
}

export interface Validation {
  readonly number: number;
  readonly outcomes: readonly Outcome[];
}

type ValidatorEvent = Received<ValidatorMessage>;
interface Arguments {
  readonly context: ValidatorContext;
  readonly event: ValidatorEvent;
}
type OnlyContext = Pick<Arguments, 'context'>;

/**
 * The decision after a successful validation: every transaction commits unless the participant rejected it.
 */
const VALID: Decision = { commits: true, refused: [] };

/**
 * Validates read-only transactions on a single participant, without a second phase. This is the read-only
 * optimization of R* (Mohan, Lindsay and Obermarck, section 3).
 *
 * One participant is enough, because each has the whole store. If none of the keys is locked on that
 * participant, its values are the latest committed values: a participant votes on every group, and holds the
 * locks until it has applied the decision.
 */
export const validator: Statechart<ValidatorContext, ValidatorEvent, ValidatorInput, Validation> = setup({
  types: {} as {
    context: ValidatorContext;
    events: ValidatorEvent;
    input: ValidatorInput;
    output: Validation;
  },
  guards: {
    isRequestLost: ({ context, event }: Arguments) => isUnanswered(context, event),
  },
  actions: { askNext, askAgain, noteVote, reportOutcomes },
  delays: {
    voteTimeoutMs: ({ context }: OnlyContext) => context.settings.voteTimeoutMs,
    retryMs: ({ context: { attempts, settings } }: OnlyContext) => retryAfterMs(attempts, settings),
  },
}).createMachine({
  id: 'validator',
  context: ({ input }) => ({
    ...input,
    reasons: new Map(),
    decision: ABORTED,
    attempts: 0,
    requests: NO_REQUESTS,
  }),
  initial: 'asking',
  states: {
    asking: {
      initial: 'asked',
      states: {
        asked: { entry: 'askNext', after: { retryMs: { target: 'asked', reenter: true } } },
      },
      on: {
        'VOTE-READ': { target: 'validated', actions: 'noteVote' },
        probeReply: { guard: 'isRequestLost', actions: 'askAgain' },
      },
      after: { voteTimeoutMs: 'givenUp' },
    },
    validated: { type: 'final', entry: 'reportOutcomes' },
    givenUp: { type: 'final', entry: 'reportOutcomes' },
  },
  output: ({ context }) => ({ number: context.number, outcomes: outcomesOf(context) }),
});

/**
 * Sends the request to the next participant in rotation. A participant may be down, or may hold locks on the
 * keys until it learns a decision.
 */
function askNext({ context }: OnlyContext): Effect {
  const { participants, transactions, requests, attempts } = context;
  const node = participants[attempts % participants.length]!;
  const to = addressOf(node, 'participant');
  const message = requestOf(context, node);
  context.attempts += 1;
  return attempts < participants.length
    ? send(to, message)
    : repeatOrProbe(requests, to, message, transactions.byteLength);
}

function askAgain({ context, event }: Arguments): Effect {
  return sendAgain(context, event.from, requestOf(context, nodeOf(event.from)));
}

function requestOf({ number, transactions, groups }: ValidatorContext, node: string): VoteReq {
  return {
    type: 'VOTE-REQ',
    group: number,
    participants: [node],
    transactions,
    mark: groups.mark,
    readOnly: true,
  };
}

function noteVote({ context, event }: Arguments): void {
  assertEvent(event, 'VOTE-READ');
  noteRefusals(context.reasons, event.refused);
  context.decision = VALID;
}

function reportOutcomes({ context }: OnlyContext): Effect[] {
  const outcomes = outcomesOf(context);
  return notifyClients(context.members, (index) => outcomes[index]!);
}

function outcomesOf({ members, decision, reasons }: ValidatorContext): Outcome[] {
  return members.map((member, index) => outcomeOf(member, NO_VERSION, index, decision, reasons));
}
