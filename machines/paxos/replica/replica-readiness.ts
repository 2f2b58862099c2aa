import { addressOf } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import type { ConfirmRead } from '../../replication/replica-messages.ts';
import type { Arguments, OnlyContext, PaxosReplicaContext } from './replica-context.ts';

/**
 * A restarted node may have lost its store. Other nodes raise their floors on the progress that it reported earlier, and
 * may do so at any later time. So the node is not ready until its store has every slot that was decided before it started.
 */
export const actions = {
  /** Asks the leader for the last slot that may be decided, as for a linearizable read. */
  askDecidedAtStart({ context }: OnlyContext): Effect | undefined {
    const { decidedAtStart, leader, nonce } = context;
    if (decidedAtStart !== undefined || leader === undefined) return undefined;
    return send<ConfirmRead>(addressOf(leader, 'leader'), { type: 'confirmRead', ticket: ticketOf(nonce) });
  },

  noteDecidedAtStart({ context, event }: Arguments): void {
    assertEvent(event, 'readConfirmed');
    context.decidedAtStart ??= event.index;
  },
};

export const guards = {
  isForThisStart: ({ context, event }: Arguments) =>
    event.type === 'readConfirmed' && event.ticket === ticketOf(context.nonce),
};

/** Returns whether the store has every slot that it may have had before this start. */
export function isStoreRestored({ state, decidedAtStart }: PaxosReplicaContext): boolean {
  return decidedAtStart !== undefined && state.durable >= decidedAtStart;
}

/** Returns whether the next write of the store is the one that restores it. */
export function wouldWriteRestoreStore({ state, decidedAtStart }: PaxosReplicaContext): boolean {
  if (decidedAtStart === undefined) return false;
  return state.applied >= decidedAtStart && state.applied - state.untakenSlots < decidedAtStart;
}

function ticketOf(nonce: number): string {
  return `start ${nonce}`;
}
