import { type Address, addressOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { recordOf } from '../journal.ts';
import type { AbortGroup, Ack, DecisionReq, Refusals, Uncertain, VoteNo, VoteYes } from '../messages.ts';
import { ABORTED, isAcknowledged, presumed } from '../presumption.ts';
import {
  type Arguments,
  type GroupParticipantContext,
  grant,
  type OnlyContext,
} from './participant-state.ts';

// Actions for the voting phase.

/**
 * Requests the group's locks. After a restart this runs before any other lock request, so the groups in doubt
 * get their locks back.
 */
export function lock({ context: { state, group } }: OnlyContext): void {
  state.locks.request(group.holder);
}

/** Clears the injected faults, because each applies to a single vote. */
export function clearFaults({ context: { state } }: OnlyContext): void {
  state.faults.votesNo = false;
  state.faults.delayMs = undefined;
}

export function vote({ context }: OnlyContext): void {
  const { group, state, votesNo } = context;
  const refused: Refusals[number][] = [];
  group.contents.forEach((transaction, index) => {
    const reason = votesNo ? 'vote' : state.store.refusalOf(transaction);
    if (reason !== undefined) refused.push([index, reason]);
  });
  group.vote = refused;
}

/**
 * Records the yes vote, with the group's writes and participants. A participant logs its yes vote before it
 * sends the vote (Bernstein, Hadzilacos and Goodman, section 7.4).
 */
export function recordReady({ context: { state, group } }: OnlyContext): Effect {
  const refused = indexesOf(group.vote ?? []);
  const { transactions } = group;
  return persist(...state.journal.append({ ...recordOf('READY', group, refused), transactions }));
}

export function voteYes({ context }: OnlyContext): Effect {
  const { group } = context;
  const refused = group.vote ?? [];
  return send<VoteYes>(leaderOf(context), { type: 'VOTE-YES', group: group.id, refused });
}

export function voteNo({ context }: OnlyContext): Effect {
  const { group } = context;
  const refused = group.vote ?? group.contents.map((_, index) => [index, 'vote'] as const);
  return send<VoteNo>(leaderOf(context), { type: 'VOTE-NO', group: group.id, refused });
}

// Actions for the decision phase.

export function noteCommit({ context, event }: Arguments): void {
  assertEvent(event, 'COMMIT');
  context.decision = { commits: true, refused: event.refused };
}

export function noteAbort({ context }: OnlyContext): void {
  context.decision = ABORTED;
}

export function notePresumed({ context }: OnlyContext): void {
  context.decision = presumed(context.state.settings.presume);
}

export function recordCommit({ context }: OnlyContext): Effect[] {
  const { state, group, decision = ABORTED } = context;
  const record = recordOf('COMMIT', group, decision.refused);
  if (isAcknowledged(state.settings.presume, decision)) return [persist(...state.journal.append(record))];
  state.journal.appendLazily(record);
  return [];
}

/**
 * Removes the READY record, and records the abort if aborts are acknowledged. Nothing needs to be undone,
 * because the store holds only committed data.
 */
export function recordAbort({ context }: OnlyContext): Effect[] {
  const { state, group } = context;
  state.journal.removeLazily(group.id);
  if (!isAcknowledged(state.settings.presume, ABORTED)) return [];
  return [persist(...state.journal.append(recordOf('ABORT', group)))];
}

/**
 * Records a promise never to vote yes. The write is forced under every presumption, because other
 * participants may abort on the strength of this promise before the coordinator decides.
 */
export function recordPromisedAbort({ context: { state, group } }: OnlyContext): Effect {
  return persist(...state.journal.append(recordOf('ABORT', group)));
}

export function acknowledge({ context }: OnlyContext): Effect[] {
  const { state, group, decision = ABORTED } = context;
  if (!isAcknowledged(state.settings.presume, decision)) return [];
  return [send<Ack>(leaderOf(context), { type: 'ACK', group: group.id })];
}

export function apply({ context: { state, group, decision = ABORTED } }: OnlyContext): void {
  state.store.applyGroup(group.id, group.contents, decision);
}

export function removeRecords({ context: { state, group } }: OnlyContext): void {
  state.journal.removeLazily(group.id);
}

export function release({ context: { state, group } }: OnlyContext): Effect[] {
  return grant(state.locks.release(group.holder));
}

// Actions for the termination protocol.

/**
 * Requests the decision from the coordinator and, from the second round on, from the other participants too.
 * This is the initiator's side of the cooperative termination protocol (Bernstein, Hadzilacos and Goodman,
 * section 7.4).
 */
export function requestDecision({ context: { state, group } }: OnlyContext): Effect[] {
  group.rounds += 1;
  const { node, coordinator } = state;
  const message: DecisionReq = { type: 'DECISION-REQ', group: group.id };
  const others = group.rounds === 1 ? [] : group.participants.filter((other) => other !== node);
  return [
    send(addressOf(coordinator, 'coordinator'), message),
    ...others.map((other) => send(addressOf(other, 'participant'), message)),
  ];
}

export function resetRounds({ context: { group } }: OnlyContext): void {
  group.rounds = 0;
}

export function replyAborted({ context: { state, group }, event }: Arguments): Effect {
  assertEvent(event, 'asked');
  return send<AbortGroup>(event.asker, { type: 'ABORT', group: group.id, mark: state.mark });
}

export function replyUncertain({ context: { group }, event }: Arguments): Effect {
  assertEvent(event, 'asked');
  return send<Uncertain>(event.asker, { type: 'UNCERTAIN', group: group.id });
}

function indexesOf(refusals: Refusals): number[] {
  return refusals.map(([index]) => index);
}

function leaderOf({ state, group }: GroupParticipantContext): Address {
  return addressOf(state.coordinator, 'leader', String(group.id));
}
