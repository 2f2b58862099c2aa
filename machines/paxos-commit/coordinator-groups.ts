import { addressOf } from '../../actors/core/address.ts';
import { type Effect, send, sendLazily } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import type { Collect } from '../paxos/messages.ts';
import { actions as plain, guards as plainGuards } from '../two-phase-commit/coordinator/groups.ts';
import type { Arguments, CoordinatorContext, OnlyContext } from './coordinator-context.ts';

/**
 * The group actions of two-phase commit, adapted for a coordinator that may lose its leadership at any time.
 */
export const actions = {
  noteDecided({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'decided');
    return context.groups.get(event.group) === undefined ? [] : plain.noteDecided({ context, event });
  },

  noteDone({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'done');
    const { output, from } = event;
    // Ignore the result of a scout or commander from an earlier ballot.
    if (typeof output !== 'number' && 'kind' in output) return [];
    return plain.noteDone({ context, event: { type: 'done', output, from } });
  },

  /**
   * Responds to a decision request, unless the group's id is beyond those that this leader has assigned.
   * Another leader may have assigned that id.
   */
  answerDecisionReq({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'DECISION-REQ');
    return event.group < context.groups.next ? [plain.answerDecisionReq({ context, event })] : [];
  },

  answerEndReq({ context, event }: Arguments): Effect {
    assertEvent(event, 'END-REQ');
    return plain.answerEndReq({ context, event });
  },

  /**
   * Tidies as two-phase commit does, and also sends the floor to the acceptors so that they drop the votes of
   * ended groups.
   */
  tidy({ context }: OnlyContext): Effect[] {
    const effects = plain.tidy({ context });
    const { groups, nodes } = context;
    const { floor } = groups;
    if (floor <= groups.sentFloor) return effects;
    groups.sentFloor = floor;
    context.floor = Math.max(context.floor, floor);
    const message: Collect = { type: 'collect', floor };
    return [...effects, ...nodes.map((node) => sendToAcceptor(node, context.node, message))];
  },
};

export const guards = {
  isUntidy: ({ context }: OnlyContext) =>
    plainGuards.isUntidy({ context }) || context.groups.floor > context.groups.sentFloor,
  lacksRoom: ({ context }: OnlyContext) => lacksRoom(context),
  hasRoom: ({ context }: OnlyContext) => !lacksRoom(context),
};

/** Returns whether transactions wait for an open group to end. */
function lacksRoom({ lockedTransactions, groups, settings, participants }: CoordinatorContext): boolean {
  if (lockedTransactions.length === 0) return false;
  return !groups.hasRoom(settings) || !groups.mayBegin(participants.length);
}

function sendToAcceptor(node: string, self: string, message: Collect): Effect {
  const acceptor = addressOf(node, 'acceptor');
  return node === self ? send(acceptor, message) : sendLazily(acceptor, message);
}
