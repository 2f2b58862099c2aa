import { addressOf } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import type { Collect } from '../paxos/messages.ts';
import { hasRoomFor, NOTHING_TO_RECOVER, type OnlyContext } from './coordinator-context.ts';
import { beginLeadership, concludeBelow } from './coordinator-recovery.ts';
import { packOrigins } from './origins.ts';
import { unacknowledgedBy } from './slotted-groups.ts';
import { encodeVote, recoveredGroups } from './vote.ts';

/**
 * The leader's actions that keep the acceptors from filling up.
 *
 * Acceptors retain a limited number of slots, starting at the first group that has not ended. If a
 * participant is down and does not acknowledge a commit, that group never ends and the acceptors would fill
 * up. There are two remedies.
 *
 * First, the leader carries such a group over: it gets the outcome chosen again in a later slot, as the vote
 * of the missing participant alone, because the others already know the decision. Acceptors can then drop the
 * earlier slots. That single slot is enough to recover the group, so it does not matter whether a later
 * leader finds the slot before it is chosen.
 *
 * Second, acceptors can still be full: several participants may be down, ballots may fail again and again, or
 * `acceptedSlotsMax` may have been lowered. A leader then completes the groups whose slots it has fully recovered
 * before it recovers the rest. This frees slots as soon as all participants are up.
 */
export const actions = {
  carryOver({ context }: OnlyContext): void {
    const { groups, settings } = context;
    const group = groups.toCarry(settings)!;
    const { id, count, votes, members } = group;
    const slot = groups.beginCarrying(group);
    const vote = encodeVote({
      group: id,
      count,
      participants: unacknowledgedBy(group),
      firstSlot: slot,
      origins: packOrigins(members),
      // The transactions that any participant has rejected.
      refused: [...votes.refused],
    });
    context.recovery = {
      ...NOTHING_TO_RECOVER,
      ids: groups.ids,
      values: new Map([[slot, vote]]),
      waiting: [slot],
      open: new Set(),
    };
  },

  endCarrying({ context }: OnlyContext): void {
    context.groups.endCarrying();
    context.recovery = NOTHING_TO_RECOVER;
  },

  concludeFound({ context }: OnlyContext): Effect[] {
    const { recovery } = context;
    const firstUnsettled = recovery.waiting[0]!;
    if (!context.isLeading) beginLeadership(context);
    const { groups } = context;
    groups.isIncomplete = true;
    // The floor must not enter a group. A later leader would miss its first votes, and abort it.
    const spanning = recoveredGroups(recovery.values).find(
      ({ firstSlot, participants }) =>
        firstSlot < firstUnsettled && firstUnsettled < firstSlot + participants.length,
    );
    groups.skipTo(spanning?.firstSlot ?? firstUnsettled);
    return concludeBelow(context, firstUnsettled);
  },

  sendFloor({ context }: OnlyContext): Effect[] {
    context.floor = Math.max(context.floor, context.groups.floor);
    const message: Collect = { type: 'collect', floor: context.floor };
    return context.nodes.map((node) => send(addressOf(node, 'acceptor'), message));
  },
};

export const guards = {
  lackIds: ({ context: { groups } }: OnlyContext) => groups.lackIds,
  mustCarry: ({ context }: OnlyContext) =>
    hasRoomFor(context, context.groups.nextSlot) && context.groups.toCarry(context.settings) !== undefined,
  /** True if the acceptors have no room for the slots that remain to be recovered. */
  areFull: ({ context }: OnlyContext) =>
    context.recovery.open.size === 0 && !hasRoomFor(context, context.recovery.waiting[0]),
  haveRoom: ({ context }: OnlyContext) => hasRoomFor(context, context.recovery.waiting[0]),
};
