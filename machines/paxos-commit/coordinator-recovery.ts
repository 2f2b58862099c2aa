import { type Effect, spawn, stop } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import type { Pvalue, Slot } from '../paxos/ballot.ts';
import type { CommanderInput } from '../paxos/leader/commander.ts';
import { keyOf } from '../paxos/leader/elections.ts';
import type { ReservedIds } from '../paxos/leader/scout.ts';
import { NO_OP } from '../replication/sessions/batch.ts';
import type { TransactionId } from '../shared/transaction-id.ts';
import { requestGroups } from '../two-phase-commit/coordinator/coordinator-context.ts';
import { abortWaiting } from '../two-phase-commit/coordinator/groups.ts';
import { drawSessionOffset } from '../two-phase-commit/coordinator/sessions.ts';
import {
  type Arguments,
  type CoordinatorContext,
  hasRoomFor,
  NOTHING_TO_RECOVER,
  newLeadership,
  type OnlyContext,
} from './coordinator-context.ts';
import { type IdRange, incarnationOfBallot, nextIds } from './ids.ts';
import { abort, conclude, keepOutcomes } from './inherited-groups.ts';
import { HANDED_OUT_MAX } from './slotted-groups.ts';
import { type RecoveredGroup, recoveredGroups } from './vote.ts';

/** Maximum number of slots that are recovered concurrently. */
const CONCURRENT_RECOVERIES_MAX = 64;

/**
 * Recovery at the start of a ballot. The leader re-proposes the votes that acceptors accepted in earlier
 * ballots. In every other slot that an earlier ballot may have assigned to a participant, it proposes a
 * no-op, so that no vote can be chosen there later. Once all these slots are chosen, each earlier group
 * either has all its votes or has aborted.
 */
export const actions = {
  /**
   * Plans the recovery after phase 1: the accepted vote for each slot that has one, and a no-op for the rest.
   * The no-op plays the part of the Aborted value that a new leader proposes in an instance without a vote
   * (Gray and Lamport, section 4.2).
   */
  adopt({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'done');
    const { output } = event;
    if (typeof output === 'number' || !('kind' in output) || output.kind !== 'adopted') return [];
    const { accepted, floor, keptFrom, ids } = output;
    // Another node has led in the meantime, and may have reported this leader's transactions as aborted.
    const isDeposed = context.isLeading && ids.idsBelow !== context.groups.ids.below;
    const effects = isDeposed ? abandon(context) : [];
    context.floor = Math.max(context.floor, floor);
    const slots = slotsToRecover(context, accepted);
    context.recovery = {
      ended: endedGroups(accepted, keptFrom, context.floor),
      endedFrom: keptFrom,
      values: new Map(slots.map((slot) => [slot, accepted.get(slot)?.batch ?? NO_OP])),
      waiting: slots,
      open: new Set(),
      nextSlot: lastHandedOut(context.floor, accepted) + 1,
      ids: idsOf(context, ids),
      concluded: new Set(),
    };
    return effects;
  },

  proposeRecovered({ context }: OnlyContext): Effect[] {
    const { node, nodes, ballot, settings, recovery } = context;
    const { waiting, open, values, ids } = recovery;
    const effects: Effect[] = [];
    while (waiting.length > 0 && open.size < CONCURRENT_RECOVERIES_MAX && hasRoomFor(context, waiting[0])) {
      const slot = waiting.shift()!;
      open.add(slot);
      const pvalue: Pvalue = { ballot, slot, batch: values.get(slot)! };
      const input: CommanderInput = { node, nodes, pvalue, retryMs: settings.retryMs, idsBelow: ids.below };
      effects.push(spawn('commander', keyOf(ballot, slot), input));
    }
    return effects;
  },

  noteChosen({ context, event }: Arguments): void {
    assertEvent(event, 'done');
    const { output } = event;
    if (typeof output === 'number' || !('kind' in output) || output.kind !== 'decided') return;
    context.recovery.open.delete(output.slot);
  },

  stopCommanders({ context }: OnlyContext): Effect[] {
    return [...context.recovery.open].map((slot) => stop('commander', keyOf(context.ballot, slot)));
  },

  /**
   * Starts leading once all earlier slots are chosen. Decides the open groups from those slots, then starts
   * new groups.
   */
  becomeLeader({ context }: OnlyContext): Effect[] {
    const { ballot, recovery } = context;
    if (!context.isLeading) beginLeadership(context);
    const { groups } = context;
    const effects = concludeBelow(context, Number.POSITIVE_INFINITY);
    groups.beginBallot(ballot, recovery.nextSlot, recovery.ids);
    groups.isIncomplete = false;
    context.recovery = NOTHING_TO_RECOVER;
    context.beginRequested = false;
    return [...effects, ...requestGroups(context)];
  },

  /**
   * Gives up leadership and aborts the transactions that are waiting for a group. The next leader completes
   * the groups that this leader started, and responds to their clients.
   */
  stepDown: ({ context }: OnlyContext): Effect[] => (context.isLeading ? abandon(context) : []),
};

export const guards = {
  isRecovered: ({ context: { recovery } }: OnlyContext) =>
    recovery.waiting.length === 0 && recovery.open.size === 0,
  isAdopted: ({ context, event }: Arguments) =>
    isOutcome(event, 'adopted') && keyOf(event.output.ballot) === keyOf(context.ballot),
  isChosen: ({ event }: Arguments) => isOutcome(event, 'decided'),
};

/**
 * Returns the ids for the new ballot. A leader keeps its reserved range if enough ids remain and no other
 * leader has reserved ids since.
 */
function idsOf(
  { isLeading, groups, settings, ballot, nodes }: CoordinatorContext,
  reserved: ReservedIds,
): IdRange {
  const isLast = isLeading && reserved.areAllReserved && reserved.idsBelow === groups.ids.below;
  if (isLast && !groups.lackIds) return groups.ids;
  return nextIds(reserved, ballot, nodes, settings.groupTransactionsMax);
}

function abandon(context: CoordinatorContext): Effect[] {
  const { groups, validations, settings } = context;
  const effects = [
    ...abortAllWaiting(context),
    ...Array.from(groups.values(), ({ id }) => stop('leader', String(id))),
    ...Array.from(validations.keys(), (number) => stop('validator', String(number))),
  ];
  context.previousSessions = context.sessions;
  Object.assign(context, newLeadership(0, context.ballot, settings), { isLeading: false });
  return effects;
}

/**
 * Decides the open groups whose slots are all below `slot`. The recovery must have chosen a value in each of
 * those slots.
 */
export function concludeBelow(context: CoordinatorContext, slot: Slot): Effect[] {
  const { groups, recovery } = context;
  const recovered = recoveredGroups(recovery.values);
  const found = new Set(recovered.map(({ group }) => group));
  const effects: Effect[] = [];
  const isDue = (id: TransactionId, firstSlot: Slot, slots: number) =>
    firstSlot + slots <= slot && !recovery.concluded.has(id);
  for (const group of groups.values()) {
    const { id, decision, participants } = group;
    if (decision !== undefined || found.has(id)) continue;
    if (!isDue(id, groups.instancesOf(id).firstSlot, participants.length)) continue;
    // No vote was chosen for the group, and none can be chosen any more.
    recovery.concluded.add(id);
    effects.push(abort(context, group));
  }
  for (const group of recovered) {
    const known = groups.get(group.group);
    // If this leader started the group and no longer tracks it, the group has ended.
    const isOpen = known === undefined ? group.group >= groups.next : known.decision === undefined;
    if (!isOpen || !isDue(group.group, group.firstSlot, group.participants.length)) continue;
    recovery.concluded.add(group.group);
    effects.push(conclude(context, group));
  }
  return effects;
}

/** Resets the context to the initial state of a leader, with a new incarnation. */
export function beginLeadership(context: CoordinatorContext): void {
  const { ballot, nodes, settings, recovery, random } = context;
  const incarnation = incarnationOfBallot(ballot, nodes);
  Object.assign(context, newLeadership(incarnation, ballot, settings, drawSessionOffset(random)));
  context.recalledFrom = recovery.endedFrom;
  for (const group of recovery.ended.values()) keepOutcomes(context, group);
}

/**
 * Aborts every transaction that is not in a group, including those that are waiting for an open group's
 * locks.
 */
function abortAllWaiting(context: CoordinatorContext): Effect[] {
  const { groups, lockedTransactions, locks } = context;
  for (const { decision, members } of groups.values()) {
    if (decision === undefined)
      for (const member of members) lockedTransactions.push(...locks.release(member));
  }
  const effects: Effect[] = [];
  while (lockedTransactions.length > 0) effects.push(...abortWaiting(context));
  return effects;
}

/** Returns the groups below the floor whose votes the acceptors still retain in full. */
function endedGroups(
  accepted: ReadonlyMap<Slot, Pvalue>,
  keptFrom: Slot,
  floor: Slot,
): ReadonlyMap<TransactionId, RecoveredGroup> {
  const chosen = [...accepted.values()].filter(({ slot }) => slot >= keptFrom && slot < floor);
  const groups = recoveredGroups(new Map(chosen.map(({ slot, batch }) => [slot, batch])));
  return new Map(
    groups.filter(({ firstSlot }) => firstSlot >= keptFrom).map((group) => [group.group, group]),
  );
}

/**
 * Returns the last slot that an earlier ballot could have assigned to a participant. See `HANDED_OUT_MAX`.
 */
function lastHandedOut(floor: Slot, accepted: ReadonlyMap<Slot, Pvalue>): Slot {
  let last = floor - 1;
  for (const slot of accepted.keys()) last = Math.max(last, slot);
  return last + HANDED_OUT_MAX;
}

/**
 * Returns the slots to recover, in order. Skips slots that are known to be chosen, because they are below the
 * floor or were chosen in an earlier ballot of this leader.
 */
function slotsToRecover(
  { isLeading, groups, floor }: CoordinatorContext,
  accepted: ReadonlyMap<Slot, Pvalue>,
): Slot[] {
  const slots = isLeading ? groups.undecidedSlots().filter((slot) => slot >= floor) : [];
  const last = lastHandedOut(floor, accepted);
  for (let slot = isLeading ? Math.max(groups.nextSlot, floor) : floor; slot <= last; slot++)
    slots.push(slot);
  return slots;
}

type Outcome = Extract<Arguments['event'], { type: 'done' }>['output'] & { readonly kind: string };

function isOutcome<Kind extends Outcome['kind']>(
  event: Arguments['event'],
  kind: Kind,
): event is Extract<Arguments['event'], { type: 'done' }> & { output: Extract<Outcome, { kind: Kind }> } {
  if (event.type !== 'done') return false;
  const { output } = event;
  return typeof output !== 'number' && 'kind' in output && output.kind === kind;
}
