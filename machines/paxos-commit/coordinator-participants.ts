import { addressOf, nodeOf } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { compareBallots } from '../paxos/ballot.ts';
import { others } from '../paxos/leader/elections.ts';
import type { StatusRequest } from '../two-phase-commit/client-messages.ts';
import { abortWaiting } from '../two-phase-commit/coordinator/groups.ts';
import type { Arguments, CoordinatorContext, OnlyContext } from './coordinator-context.ts';
import type { HandOver, Reach, Survey } from './messages.ts';

/**
 * After this many probes without a response from every participant, the leader asks the other nodes whether
 * they can reach all participants.
 */
const PROBES_BEFORE_SURVEY = 3;

/** A transaction that is waiting for participants is aborted after this many checks, or one more. */
export const WAITS_MAX = 3;

/**
 * The leader's actions for unreachable participants.
 *
 * Every participant votes on every group. A leader therefore starts groups only after all participants have
 * responded to it, and aborts transactions that have waited too long. If another node can reach all
 * participants, the leader hands over to that node. Otherwise it remains the leader, because no other node
 * could do better.
 */
export const actions = {
  pauseGroups({ context }: OnlyContext): void {
    context.groups.isPaused = true;
    context.reached = new Set();
    context.asked = 0;
    context.waitingCounts = [];
    context.successor = undefined;
  },

  /** Probes the participants that have not responded, with a status request. */
  askParticipants: ({ context }: OnlyContext): Effect[] => askStatus(context),

  askOthers({ context }: OnlyContext): Effect[] {
    context.asked += 1;
    if (context.asked <= PROBES_BEFORE_SURVEY) return [];
    const message: Survey = { type: 'survey', ballot: context.ballot };
    return others(context).map((node) => send(addressOf(node, 'coordinator'), message));
  },

  noteReached({ context, event }: Arguments): void {
    assertEvent(event, 'participantStatus');
    context.reached.add(nodeOf(event.from));
  },

  /**
   * Responds with the participants reached since the previous survey, then probes them again because older
   * responses may be stale.
   */
  answerSurvey({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'survey');
    // A deposed leader that has not noticed it would otherwise restart the survey of its successor each time.
    if (compareBallots(event.ballot, context.highestSeen) < 0) return [];
    const { surveyed, reached } = context;
    const followers =
      surveyed !== undefined && compareBallots(surveyed, event.ballot) === 0 ? [...reached] : [];
    context.surveyed = event.ballot;
    context.reached = new Set();
    return [send<Reach>(event.from, { type: 'reach', followers }), ...askStatus(context)];
  },

  /**
   * Resumes groups and schedules the floor to be sent again, because a node that was unreachable may have
   * missed it.
   */
  resumeGroups({ context: { groups } }: OnlyContext): void {
    groups.isPaused = false;
    groups.sentFloor = 1;
  },

  /** Aborts the transactions that were already waiting {@link WAITS_MAX} checks ago. */
  abortOldest({ context }: OnlyContext): Effect[] {
    const { waitingCounts } = context;
    const due = waitingCounts.length === WAITS_MAX ? waitingCounts[0]! : 0;
    const effects = abortWaiting(context, due);
    const later = waitingCounts.slice(waitingCounts.length === WAITS_MAX ? 1 : 0).map((count) => count - due);
    context.waitingCounts = [...later, context.lockedTransactions.length];
    return effects;
  },

  /**
   * Remembers a better connected node. The leader hands over only after one more probe,
   * because a participant that has just returned may have responded to the other node first.
   */
  noteSuccessor({ context, event }: Arguments): void {
    assertEvent(event, 'reach');
    context.successor = event.from;
  },

  /**
   * Hands leadership to the successor. Aborts the waiting transactions, which clients can then submit to the
   * new leader.
   */
  handOver({ context }: OnlyContext): Effect[] {
    const { ballot, successor } = context;
    return [...abortWaiting(context), send<HandOver>(successor!, { type: 'handOver', ballot })];
  },
};

export const guards = {
  hasReachedAll: ({ context: { participants, reached } }: OnlyContext) =>
    participants.every((node) => reached.has(node)),
  /**
   * True if the sender reaches all participants. A node that does also reaches every leader that is a participant, but may be
   * cut off from the one node that is not. So that node also hands over to a sender that reaches any participant that it lacks.
   */
  reachesMore: ({ context: { node, participants, reached }, event }: Arguments) => {
    if (event.type !== 'reach') return false;
    if (participants.every((other) => event.followers.includes(other))) return true;
    return !participants.includes(node) && event.followers.some((other) => !reached.has(other));
  },
  hasSuccessor: ({ context }: OnlyContext) => context.successor !== undefined,
  /** True if no other node has become leader since the handover message was sent. */
  isSuccessor: ({ context, event }: Arguments) =>
    event.type === 'handOver' && compareBallots(event.ballot, context.highestSeen) === 0,
};

function askStatus({ participants, reached }: CoordinatorContext): Effect[] {
  const message: StatusRequest = { type: 'status', id: 0 };
  return participants
    .filter((node) => !reached.has(node))
    .map((node) => send(addressOf(node, 'participant'), message));
}
