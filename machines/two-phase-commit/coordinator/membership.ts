import { addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import type { AskToJoin, Challenge, Invite, Teach, Welcome } from '../messages.ts';
import {
  type Arguments,
  type CoordinatorContext,
  type OnlyContext,
  requestGroups,
} from './coordinator-context.ts';
import { participantsRecord } from './records.ts';

/**
 * The coordinator's membership actions. New nodes, and nodes that have lost their journal, join one at a time
 * while the cluster runs. A joining node first receives the store and all new commits without voting. It
 * becomes a participant once it has caught up and no group is open.
 */
export const actions = {
  /**
   * Asks the node to repeat its request with a token, because the request may be a stale, delayed message.
   */
  challenge({ context, event }: Arguments): Effect {
    assertEvent(event, ['askToJoin', 'learning', 'joined']);
    const node = nodeOf(event.from);
    const token = context.challenges.get(node) ?? context.groups.takeIds(1);
    context.challenges.set(node, token);
    const nonce = event.type === 'askToJoin' ? { nonce: event.nonce } : {};
    return send<Challenge>(event.from, { type: 'challenge', token, ...nonce });
  },

  /** Removes a participant that has lost its journal. It no longer votes, and no group waits for it. */
  removeParticipant({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'askToJoin');
    const node = nodeOf(event.from);
    if (!context.participants.includes(node)) return [];
    context.participants = context.participants.filter((other) => other !== node);
    context.groups.stopWaitingFor(node);
    return [persist(participantsRecord(context.participants))];
  },

  teach({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'askToJoin');
    const { from, nonce, token } = event;
    const node = nodeOf(from);
    context.challenges.delete(node);
    const effects = endAttempt(context);
    const attempt = context.groups.takeIds(1);
    const request = { token, nonce };
    context.learner = { node, attempt, request, isActive: true, admissibleFrom: 0 };
    return [...effects, ...sendTeach(context)];
  },

  /**
   * Resends the response to a join request, which may have been lost. A new attempt would discard the node's
   * progress.
   */
  teachAgain({ context }: OnlyContext): Effect[] {
    return sendTeach(context);
  },

  pauseGroups({ context }: OnlyContext): void {
    context.isPaused = true;
  },

  /**
   * Resumes new groups because the open groups are taking too long to end. The joining node keeps the data
   * that it has received.
   */
  resumeGroups({ context }: OnlyContext): Effect[] {
    const { learner, groups } = context;
    if (learner !== undefined) learner.admissibleFrom = groups.next;
    context.isPaused = false;
    return requestGroups(context);
  },

  invite({ context }: OnlyContext): Effect[] {
    const { learner, groups } = context;
    if (learner === undefined) return [];
    const { node, attempt } = learner;
    const message: Invite = { type: 'invite', attempt, first: groups.mark };
    return [send(addressOf(node, 'newcomer'), message)];
  },

  addParticipant({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'joined');
    const followers = [...context.participants, nodeOf(event.from)];
    context.participants = followers.sort(byNumber);
    return [
      persist(participantsRecord(context.participants)),
      send<Welcome>(event.from, { type: 'welcome', attempt: event.attempt }),
      ...endAttempt(context),
    ];
  },

  abandonLearner({ context }: OnlyContext): Effect[] {
    return endAttempt(context);
  },

  /** Resends `welcome` to a node that is already a participant. */
  welcome({ event }: Arguments): Effect {
    assertEvent(event, 'joined');
    return send<Welcome>(event.from, { type: 'welcome', attempt: event.attempt });
  },
};

export const guards = {
  /** True if the sender has responded to its challenge and no other node is joining. */
  mayLearn: ({ context, event }: Arguments) =>
    meetsChallenge(context, event) &&
    (context.learner === undefined || context.learner.node === nodeOf(event.from)),
  meetsChallenge: ({ context, event }: Arguments) => meetsChallenge(context, event),
  isLearner: ({ context, event }: Arguments) => isLearner(context, event),
  isReadyLearner: ({ context, event }: Arguments) =>
    isLearner(context, event) &&
    event.type === 'learning' &&
    event.hasCaughtUp &&
    context.groups.mark >= context.learner!.admissibleFrom,
  /** True if the join request duplicates the request that started the current attempt. */
  isAskedAgain: ({ context: { learner }, event }: Arguments) =>
    event.type === 'askToJoin' &&
    learner?.node === nodeOf(event.from) &&
    learner.request.nonce === event.nonce &&
    learner.request.token >= event.token,
  /** True if the message predates the current attempt, or was sent before the node became a participant. */
  isLate: ({ context: { learner, participants }, event }: Arguments) =>
    (event.type === 'learning' && participants.includes(nodeOf(event.from))) ||
    ('attempt' in event && learner?.node === nodeOf(event.from) && event.attempt < learner.attempt),
  isDrained: ({ context: { groups } }: OnlyContext) => groups.size === 0,
  isFollower: ({ context, event }: Arguments) =>
    event.type === 'joined' && context.participants.includes(nodeOf(event.from)),
};

function meetsChallenge(
  { challenges }: CoordinatorContext,
  event: Arguments['event'],
): event is Received<AskToJoin> {
  return event.type === 'askToJoin' && challenges.get(nodeOf(event.from)) === event.token;
}

function isLearner({ learner }: CoordinatorContext, event: Arguments['event']): boolean {
  return 'attempt' in event && learner !== undefined && event.attempt === learner.attempt;
}

function sendTeach({ learner, participants }: CoordinatorContext): Effect[] {
  if (learner === undefined) return [];
  const { node, attempt, request } = learner;
  const message: Teach = { type: 'teach', nonce: request.nonce, attempt, sources: participants };
  return [send(addressOf(node, 'newcomer'), message)];
}

function endAttempt(context: CoordinatorContext): Effect[] {
  if (context.learner !== undefined) context.learner.isActive = false;
  context.learner = undefined;
  context.isPaused = false;
  return requestGroups(context);
}

function byNumber(a: string, b: string): number {
  return Number(a) - Number(b) || (a < b ? -1 : 1);
}
