import { addressOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send, spawn } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { transactionId } from '../../shared/transaction-id.ts';
import type { Outcome } from '../client-messages.ts';
import type { Asked, End } from '../messages.ts';
import { type Decision, decisionMessage, presumed } from '../presumption.ts';
import type { Group } from '../transaction.ts';
import { packGroup } from '../transaction-bytes.ts';
import {
  type Arguments,
  type CoordinatorContext,
  type OnlyContext,
  requestGroups,
} from './coordinator-context.ts';
import type { GroupCoordinatorInput } from './group-coordinator.ts';
import type { CoordinatedGroup } from './open-groups.ts';
import { notifyClients, noVotes, outcomeIn } from './outcomes.ts';
import type { RequestedTransaction } from './sessions.ts';
import type { ValidatorInput } from './validator.ts';

/** Maximum number of groups in the voting phase when group commit is disabled. */
const SINGLES_IN_FLIGHT_MAX = 1024;

/** The coordinator's actions that batch transactions into groups and spawn an actor for each group. */
export const actions = {
  beginGroups({ context }: OnlyContext): Effect[] {
    context.beginRequested = false;
    if (context.isPaused) return [];
    const effects: Effect[] = [];
    while (
      context.lockedTransactions.length > 0 &&
      context.voting < inFlightMax(context) &&
      context.groups.mayBegin(context.participants.length)
    ) {
      if (context.participants.length === 0) effects.push(...abortWaiting(context));
      else if (context.groups.hasRoom(context.settings)) effects.push(beginGroup(context));
      else break;
    }
    if (context.participants.length === 0) effects.push(...abortUnvalidated(context));
    while (context.unvalidated.length > 0) effects.push(beginValidation(context));
    return effects;
  },

  abortWaiting: ({ context }: OnlyContext): Effect[] => abortWaiting(context),

  noteDecided({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'decided');
    const group = context.groups.get(event.group)!;
    if (group.members.length === 0) return [];
    context.voting -= 1;
    noteOutcomes(context, group.members, (index) => outcomeIn(group, index));
    // Releasing the locks now is safe: messages that depend on it are sent only after the decision is
    // flushed.
    for (const member of group.members) context.lockedTransactions.push(...context.locks.release(member));
    return requestGroups(context);
  },

  noteDone({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'done');
    const { output } = event;
    if (typeof output === 'number') {
      context.journal.removeLazily(output);
      context.groups.end(output);
      return requestGroups(context);
    }
    const { number, outcomes } = output;
    const members = context.validations.get(number) ?? [];
    context.validations.delete(number);
    noteOutcomes(context, members, (index) => outcomes[index]!);
    return [];
  },

  /**
   * Forwards a decision request to the group's actor. If there is no such actor, the group has ended, and the
   * coordinator responds with the presumed decision.
   */
  answerDecisionReq({ context, event }: Arguments): Effect {
    assertEvent(event, 'DECISION-REQ');
    const { node, groups, settings } = context;
    const { group, from: asker } = event;
    if (groups.get(group) !== undefined) {
      return send<Asked>(addressOf(node, 'leader', String(group)), { type: 'asked', asker });
    }
    return send(asker, decisionMessage(group, presumed(settings.presume), groups.mark));
  },

  answerEndReq({ context, event }: Arguments): Effect {
    assertEvent(event, 'END-REQ');
    return send<End>(event.from, { type: 'END', mark: context.groups.mark });
  },

  /**
   * Removes obsolete journal records, and sends the low-water mark to the participants so that they remove
   * theirs.
   */
  tidy({ context }: OnlyContext): Effect[] {
    const { journal, groups, participants } = context;
    const effects: Effect[] = [];
    if (journal.hasLazy) effects.push(persist(...journal.takeLazy()));
    const { mark } = groups;
    if (mark <= groups.sentMark) return effects;
    groups.sentMark = mark;
    const message: End = { type: 'END', mark };
    return [...effects, ...participants.map((node) => send(addressOf(node, 'participant'), message))];
  },
};

export const guards = {
  isUntidy: ({ context: { journal, groups } }: OnlyContext) =>
    journal.hasLazy || groups.mark > groups.sentMark,
  lacksRoom: ({ context }: OnlyContext) => lacksRoom(context),
  hasRoom: ({ context }: OnlyContext) => !lacksRoom(context),
};

/**
 * Returns whether transactions wait for participants to end an open group. A joining node does not count, because it
 * either acknowledges its groups or is abandoned.
 */
function lacksRoom({ lockedTransactions, groups, settings }: CoordinatorContext): boolean {
  return lockedTransactions.length > 0 && !groups.hasRoom(settings) && !groups.isWaitingForLearner;
}

function inFlightMax({ settings }: CoordinatorContext): number {
  return settings.groupCommit ? settings.groupsInFlightMax : SINGLES_IN_FLIGHT_MAX;
}

/** Removes and returns the transactions for one group from the front of a queue. */
function takeMembers(
  queue: RequestedTransaction[],
  { groupCommit, groupTransactionsMax, groupBytesMax }: CoordinatorContext['settings'],
): RequestedTransaction[] {
  let count = 0;
  let bytes = 0;
  for (const transaction of queue) {
    bytes += transaction.bytes.length;
    if (count > 0 && (!groupCommit || count >= groupTransactionsMax || bytes > groupBytesMax)) break;
    count += 1;
  }
  return queue.splice(0, count);
}

function beginGroup(context: CoordinatorContext): Effect {
  const { groups, participants } = context;
  const members = takeMembers(context.lockedTransactions, context.settings);
  const group: CoordinatedGroup = {
    id: groups.takeIds(members.length),
    count: members.length,
    participants,
    transactions: packGroup(members.map(({ bytes }) => bytes)),
    members,
    votes: noVotes(),
    decision: undefined,
    acknowledged: new Set(),
    learner: context.learner,
  };
  context.voting += 1;
  return spawnGroupCoordinator(context, group);
}

/** Spawns the actor for a group. `recovered` is set if an earlier incarnation started the group. */
function spawnGroupCoordinator(
  context: CoordinatorContext,
  group: CoordinatedGroup,
  recovered?: GroupCoordinatorInput['recovered'],
): Effect {
  const { node, settings, journal, groups } = context;
  groups.add(group);
  const input: GroupCoordinatorInput = {
    node,
    settings,
    journal,
    groups,
    group,
    ...(recovered === undefined ? {} : { recovered }),
  };
  return spawn('leader', String(group.id), input);
}

/** Resumes a group that an earlier incarnation started. */
export function recoverGroup(
  context: CoordinatorContext,
  group: Omit<Group, 'transactions'>,
  decision: Decision | undefined,
): Effect {
  const coordinated: CoordinatedGroup = {
    ...group,
    transactions: packGroup([]),
    members: [],
    votes: noVotes(),
    decision,
    // A participant that has since been removed lost its journal, so it does not need the decision.
    acknowledged: new Set(group.participants.filter((node) => !context.participants.includes(node))),
    learner: undefined,
  };
  return spawnGroupCoordinator(context, coordinated, { decision });
}

function abortUnvalidated(context: CoordinatorContext): Effect[] {
  const members = context.unvalidated;
  context.unvalidated = [];
  const outcome = (index: number): Outcome => [members[index]!.number, 'aborted', 'timeout'];
  noteOutcomes(context, members, outcome);
  return notifyClients(members, outcome);
}

/** Aborts the first `count` transactions that are waiting for a group. */
export function abortWaiting(
  context: CoordinatorContext,
  count = context.lockedTransactions.length,
): Effect[] {
  const members = context.lockedTransactions.splice(0, count);
  const outcome = (index: number): Outcome => [members[index]!.number, 'aborted', 'timeout'];
  noteOutcomes(context, members, outcome);
  for (const member of members) context.lockedTransactions.push(...context.locks.release(member));
  return notifyClients(members, outcome);
}

function beginValidation(context: CoordinatorContext): Effect {
  const { settings, groups, participants, random, incarnation } = context;
  const members = takeMembers(context.unvalidated, settings);
  context.validationsBegun += 1;
  const number = transactionId(incarnation, context.validationsBegun);
  context.validations.set(number, members);
  const first = random.integer(0, participants.length - 1);
  const input: ValidatorInput = {
    number,
    settings,
    groups,
    participants: [...participants.slice(first), ...participants.slice(0, first)],
    members,
    transactions: packGroup(members.map(({ bytes }) => bytes)),
  };
  return spawn('validator', String(number), input);
}

/** Stores outcomes in their sessions, for clients that retry a commit. */
export function noteOutcomes(
  context: CoordinatorContext,
  members: readonly RequestedTransaction[],
  outcome: (index: number) => Outcome,
): void {
  members.forEach(({ session, number, bytes }, index) => {
    context.pending -= 1;
    context.pendingBytes -= bytes.length;
    if (number >= session.below) session.outcomes.set(number, outcome(index));
  });
}
