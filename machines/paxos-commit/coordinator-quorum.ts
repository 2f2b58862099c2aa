import { nodeOf } from '../../actors/core/address.ts';
import { type Effect, sendEarly } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { majorityOf } from '../replication/sessions/batch.ts';
import type { Arguments, OnlyContext } from './coordinator-context.ts';
import type { HeartbeatReply } from './messages.ts';

/**
 * The parallel region in which a leader steps down if no majority responds to its heartbeats. Otherwise, its heartbeats
 * could prevent an election, and its clients would stay although it can only abort their transactions.
 */
export const checkingQuorum = {
  initial: 'awaiting',
  states: {
    awaiting: {
      entry: 'clearRespondents',
      always: { guard: 'hasHeardMajority', target: 'awaiting', reenter: true },
      on: { heartbeatReply: { actions: 'noteRespondent' } },
      after: { quorumMs: { target: '#coordinator.preempted.suspecting', actions: 'backOff' } },
    },
  },
} as const;

export const actions = {
  /** The reply depends on no persistent state, so it does not wait for the flush. */
  answerHeartbeat({ event }: Arguments): Effect {
    assertEvent(event, 'heartbeat');
    return sendEarly<HeartbeatReply>(event.from, { type: 'heartbeatReply' });
  },

  noteRespondent({ context, event }: Arguments): void {
    assertEvent(event, 'heartbeatReply');
    context.respondents.add(nodeOf(event.from));
  },

  clearRespondents({ context }: OnlyContext): void {
    context.respondents = new Set();
  },
};

export const guards = {
  hasHeardMajority: ({ context: { nodes, respondents } }: OnlyContext) =>
    respondents.size + 1 >= majorityOf(nodes.length),
};
