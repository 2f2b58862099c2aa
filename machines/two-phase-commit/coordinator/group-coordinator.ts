import { type Address, addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { assertEvent, setup } from '../../../actors/xstate/library.ts';
import { isUnanswered, NO_REQUESTS, type Requests, repeatOrProbe, sendAgain } from '../../shared/probes.ts';
import type { Statechart } from '../../shared/statechart.ts';
import type { Outcomes } from '../client-messages.ts';
import { type GroupJournal, recordOf } from '../journal.ts';
import type { Decided, GroupCoordinatorMessage, Learn, Uncertain, VoteReq } from '../messages.ts';
import {
  ABORTED,
  type Decision,
  decisionMessage,
  isAcknowledged,
  writesBegin,
  writesDecision,
} from '../presumption.ts';
import { retryAfterMs, type TwoPhaseCommitSettings } from '../settings.ts';
import { awaitsLearner, type CoordinatedGroup, type OpenGroups } from './open-groups.ts';
import { countVote, decisionOf, noteRefusals, notifyClients, outcomeIn } from './outcomes.ts';

export interface GroupCoordinatorInput {
  readonly node: string;
  readonly settings: TwoPhaseCommitSettings;
  readonly journal: GroupJournal;
  readonly groups: OpenGroups;
  readonly group: CoordinatedGroup;
  /** Set if an earlier incarnation started the group. Holds the recorded decision, if there is one. */
  readonly recovered?: { readonly decision: Decision | undefined };
}

export interface GroupCoordinatorContext extends GroupCoordinatorInput {
  /** How many times the current message (the vote request or the decision) has been sent. */
  attempts: number;
  /** Counts how often the transactions were sent to each receiver after a probe had shown their loss. */
  requests: Requests;
}

type GroupCoordinatorEvent = Received<GroupCoordinatorMessage>;
interface Arguments {
  readonly context: GroupCoordinatorContext;
  readonly event: GroupCoordinatorEvent;
}
type OnlyContext = Pick<Arguments, 'context'>;
/** The argument of the actions that Paxos Commit reuses. Its machine has two more event types. */
type SharedArguments = OnlyContext & {
  readonly event: GroupCoordinatorEvent | Received<{ type: 'p2b' | 'settled' }>;
};

export const delays = {
  voteTimeoutMs: ({ context }: OnlyContext) => context.settings.voteTimeoutMs,
  retryMs: ({ context: { attempts, settings } }: OnlyContext) => retryAfterMs(attempts, settings),
};

/**
 * Coordinates one group (Bernstein, Hadzilacos and Goodman, section 7.4). It requests votes, decides, and
 * resends the decision until all participants have acknowledged it.
 *
 * A node sends the messages of a turn only after the records of that turn are flushed. So BEGIN is durable
 * before any vote is requested, and the decision is durable before any client or participant learns it. The
 * actor's address has the role `leader`.
 */
export const groupCoordinator: Statechart<
  GroupCoordinatorContext,
  GroupCoordinatorEvent,
  GroupCoordinatorInput
> = setup({
  types: {} as {
    context: GroupCoordinatorContext;
    events: GroupCoordinatorEvent;
    input: GroupCoordinatorInput;
  },
  guards: {
    isRecovered: ({ context }: OnlyContext) => context.recovered !== undefined,
    hasCommitted: ({ context }: OnlyContext) => context.recovered?.decision?.commits === true,
    canCommit: ({ context: { group } }: OnlyContext) =>
      hasAllVotes(group) && decisionOf(group.votes, group.count).commits,
    cannotCommit: ({ context: { group } }: OnlyContext) =>
      hasAllVotes(group) && !decisionOf(group.votes, group.count).commits,
    isParticipant: ({ context, event }: Arguments) => isParticipant(context, event.from),
    isVoteLost: ({ context, event }: Arguments) =>
      isUnanswered(context, event) && !context.group.votes.yes.has(nodeOf(event.from)),
    isLessonLost: ({ context, event }: Arguments) =>
      isUnanswered(context, event) && event.from === learnerOf(context.group),
    isOver: ({ context }: OnlyContext) => isOver(context),
  },
  actions: {
    recordBegin,
    requestVotes,
    requestVoteAgain: ({ context, event }: Arguments) =>
      sendAgain(context, event.from, voteRequestOf(context)),
    teachAgain: ({ context, event }: Arguments) => sendAgain(context, event.from, lessonOf(context.group)),
    countYes,
    countNo,
    decide,
    sendDecision,
    countAck,
    resendDecision,
    replyUncertain,
  },
  delays,
}).createMachine({
  id: 'leader',
  context: ({ input }) => ({ ...input, attempts: 0, requests: NO_REQUESTS }),
  initial: 'init',
  states: {
    init: {
      always: [
        { guard: 'hasCommitted', target: 'committing' },
        { guard: 'isRecovered', target: 'aborting' },
        { target: 'voting', actions: 'recordBegin' },
      ],
    },
    voting: {
      initial: 'asking',
      states: {
        asking: { entry: 'requestVotes', after: { retryMs: { target: 'asking', reenter: true } } },
      },
      always: [
        { guard: 'canCommit', target: 'committing' },
        { guard: 'cannotCommit', target: 'aborting' },
      ],
      on: {
        'VOTE-YES': { guard: 'isParticipant', actions: 'countYes' },
        'VOTE-NO': { guard: 'isParticipant', target: 'aborting', actions: 'countNo' },
        probeReply: { guard: 'isVoteLost', actions: 'requestVoteAgain' },
        asked: { actions: 'replyUncertain' },
      },
      // A missing vote counts as no.
      after: { voteTimeoutMs: 'aborting' },
    },
    /** At least one transaction of the group commits. */
    committing: {
      entry: 'decide',
      initial: 'telling',
      states: {
        telling: { entry: 'sendDecision', after: { retryMs: { target: 'telling', reenter: true } } },
      },
      always: { guard: 'isOver', target: 'ended' },
      // A repeated vote suggests that the decision message was lost, so the coordinator resends it.
      on: {
        ACK: { actions: 'countAck' },
        probeReply: { guard: 'isLessonLost', actions: 'teachAgain' },
        'VOTE-YES': { actions: 'resendDecision' },
        asked: { actions: 'resendDecision' },
      },
    },
    /** All transactions of the group abort. */
    aborting: {
      entry: 'decide',
      initial: 'telling',
      states: {
        telling: { entry: 'sendDecision', after: { retryMs: { target: 'telling', reenter: true } } },
      },
      always: { guard: 'isOver', target: 'ended' },
      on: {
        ACK: { actions: 'countAck' },
        'VOTE-NO': { actions: 'countAck' },
        'VOTE-YES': { actions: 'resendDecision' },
        asked: { actions: 'resendDecision' },
      },
    },
    ended: { type: 'final' },
  },
  output: ({ context }) => context.group.id,
});

function recordBegin({ context: { settings, journal, group } }: OnlyContext): Effect[] {
  return writesBegin(settings.presume) ? [persist(...journal.append(recordOf('BEGIN', group)))] : [];
}

function requestVotes({ context }: OnlyContext): Effect[] {
  const { participants, votes } = context.group;
  const missing = participants.filter((node) => !votes.yes.has(node));
  return requestVotesFrom(context, missing);
}

/** Sends the vote request to the given participants. `extraFields` are added to the message. */
export function requestVotesFrom(
  context: GroupCoordinatorContext,
  nodes: readonly string[],
  extraFields: Pick<VoteReq, 'ballot'> = {},
): Effect[] {
  const { groups } = context;
  context.attempts += 1;
  if (context.attempts === 1) groups.sentMark = groups.mark;
  const message: VoteReq = { ...voteRequestOf(context), ...extraFields };
  return nodes.map((node) => sendTransactions(context, participantOn(node), message));
}

export function voteRequestOf({ group, groups }: GroupCoordinatorContext): VoteReq {
  const { id, participants, transactions } = group;
  return { type: 'VOTE-REQ', group: id, participants, transactions, mark: groups.mark };
}

/** Sends the first attempt of a message with the group's transactions. Later attempts may be probes. */
function sendTransactions(context: GroupCoordinatorContext, to: Address, message: VoteReq | Learn): Effect {
  const { attempts, requests, group } = context;
  return attempts === 1
    ? send(to, message)
    : repeatOrProbe(requests, to, message, group.transactions.byteLength);
}

function countYes({ context, event }: Arguments): void {
  assertEvent(event, 'VOTE-YES');
  countVote(context.group.votes, nodeOf(event.from), event.refused);
}

/**
 * Counts a no vote. The vote also serves as an acknowledgement, because the participant has already aborted.
 */
function countNo({ context, event }: Arguments): void {
  assertEvent(event, 'VOTE-NO');
  noteRefusals(context.group.votes.refused, event.refused);
  context.group.acknowledged.add(nodeOf(event.from));
}

/**
 * Returns the decision that the votes imply. A transaction commits only if all participants voted yes on it
 * (Bernstein, Hadzilacos and Goodman, section 7.3, condition AC3). A missing vote aborts the group.
 */
function decisionFromVotes(group: CoordinatedGroup): Decision {
  return hasAllVotes(group) ? decisionOf(group.votes, group.count) : ABORTED;
}

/** Makes the decision, unless it was recovered from the journal, and announces it. */
function decide({ context }: OnlyContext): Effect[] {
  const { group, recovered } = context;
  group.decision = recovered?.decision ?? decisionFromVotes(group);
  const writes = recovered?.decision === undefined ? recordDecision(context, group.decision) : [];
  return [...(writes.length > 0 ? [persist(...writes)] : []), ...announceDecision(context)];
}

/**
 * Returns the journal writes that record a decision. The coordinator logs a commit before it sends COMMIT
 * (Bernstein, Hadzilacos and Goodman, section 7.4).
 */
function recordDecision(
  { settings, journal, group }: GroupCoordinatorContext,
  decision: Decision,
): JournalWrite[] {
  const { commits, refused } = decision;
  if (writesDecision(settings.presume, decision))
    return journal.append(recordOf(commits ? 'COMMIT' : 'ABORT', group, refused));
  // With presumed commit, removing the BEGIN record commits the group.
  return commits ? journal.remove(group.id) : [];
}

/**
 * Reports the decision to the clients and to the coordinator actor. The clients come first, so that no other
 * client reads the writes before the committing clients know the outcome.
 */
export function announceDecision(
  context: GroupCoordinatorContext,
  extraFields?: Pick<Outcomes, 'nextSlot'>,
): Effect[] {
  const { node, group } = context;
  context.attempts = 0;
  return [
    ...notifyClients(group.members, (index) => outcomeIn(group, index), extraFields),
    send<Decided>(addressOf(node, 'coordinator'), { type: 'decided', group: group.id }),
  ];
}

/**
 * Sends the decision to the participants that have not acknowledged it, and to the joining node if there is
 * one.
 */
export function sendDecision({ context }: OnlyContext): Effect[] {
  const { group } = context;
  context.attempts += 1;
  const message = messageOf(context);
  const learner = learnerOf(group);
  const isSettled = context.attempts > 1 && isAcknowledgedByAll(context);
  return [
    ...(isSettled ? [] : group.participants)
      .filter((node) => !group.acknowledged.has(node))
      .map((node) => send(participantOn(node), message)),
    ...(learner === undefined ? [] : [sendTransactions(context, learner, lessonOf(group))]),
  ];
}

/** Returns the address of the joining node, if it has yet to acknowledge the group. */
function learnerOf(group: CoordinatedGroup): Address | undefined {
  const { learner } = group;
  return learner !== undefined && awaitsLearner(group, learner)
    ? addressOf(learner.node, 'newcomer')
    : undefined;
}

function lessonOf({ id, transactions, decision = ABORTED }: CoordinatedGroup): Learn {
  return { type: 'learn', group: id, transactions, refused: decision.refused };
}

function countAck({ context, event }: Arguments): void {
  const node = nodeOf(event.from);
  if (isParticipant(context, event.from) || node === context.group.learner?.node)
    context.group.acknowledged.add(node);
}

export function resendDecision({ context, event }: SharedArguments): Effect {
  const to = event.type === 'asked' ? event.asker : participantOn(nodeOf(event.from));
  return send(to, messageOf(context));
}

export function replyUncertain({ context, event }: SharedArguments): Effect {
  assertEvent(event, 'asked');
  return send<Uncertain>(event.asker, { type: 'UNCERTAIN', group: context.group.id });
}

function messageOf({ group, groups }: GroupCoordinatorContext) {
  return decisionMessage(group.id, group.decision ?? ABORTED, groups.mark);
}

function isOver(context: GroupCoordinatorContext): boolean {
  const { group } = context;
  return (
    isAcknowledgedByAll(context) && (group.learner === undefined || !awaitsLearner(group, group.learner))
  );
}

function isAcknowledgedByAll({ settings, group }: GroupCoordinatorContext): boolean {
  if (!isAcknowledged(settings.presume, group.decision ?? ABORTED)) return true;
  return group.participants.every((node) => group.acknowledged.has(node));
}

function hasAllVotes({ participants, votes }: CoordinatedGroup): boolean {
  return participants.every((node) => votes.yes.has(node));
}

function isParticipant({ group }: GroupCoordinatorContext, from: Address): boolean {
  return group.participants.includes(nodeOf(from));
}

export function participantOn(node: string): Address {
  return addressOf(node, 'participant');
}
