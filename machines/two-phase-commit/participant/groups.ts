import { type Address, addressOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send, spawn } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { formatId, type TransactionId } from '../../shared/transaction-id.ts';
import { type GroupJournal, type JournalRecord, recordOf } from '../journal.ts';
import { keysOfAll } from '../locks.ts';
import type { Ack, GroupParticipantMessage, Refusals, Uncertain, VoteNo } from '../messages.ts';
import { ABORTED, type Decision, decisionMessage, isAcknowledged, presumed } from '../presumption.ts';
import { unpackGroup } from '../transaction-bytes.ts';
import type { Arguments, ParticipantContext } from './participant-context.ts';
import type { GroupParticipantInput, VotedGroup } from './participant-state.ts';

/**
 * The participant's actions that forward messages to group actors, and respond for groups that have no actor.
 */
export const actions = {
  startGroup({ context, event }: Arguments): Effect {
    assertEvent(event, 'VOTE-REQ');
    const { group: id, participants, transactions } = event;
    // Copy the bytes, because they are a view into a frame.
    return spawnGroupParticipant(context, id, participants, new Uint8Array(transactions), undefined);
  },

  forwardToGroup({ context, event }: Arguments): Effect[] {
    assertEvent(event, ['VOTE-REQ', 'COMMIT', 'ABORT', 'END']);
    return event.group === undefined ? [] : [sendToGroupParticipant(context, event.group, event)];
  },

  /**
   * Responds to a vote request for a group that is already decided. Votes no if the participant has aborted,
   * either by its own vote or by a promise to another participant.
   */
  voteAgain({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'VOTE-REQ');
    const { group } = event;
    const { decision, vote } = context.kept.get(group)!;
    if (decision.commits) return [];
    const refused: Refusals = vote ?? unpackGroup(event.transactions).map((_, index) => [index, 'vote']);
    return [send<VoteNo>(groupCoordinatorOf(context, group), { type: 'VOTE-NO', group, refused })];
  },

  /**
   * Handles a decision for a group that has no actor. The decision is a duplicate, or arrived before the vote
   * request.
   */
  noteDecision({ context, event }: Arguments): Effect[] {
    assertEvent(event, ['COMMIT', 'ABORT']);
    const { group } = event;
    const { kept, state } = context;
    const decision: Decision = event.type === 'COMMIT' ? { commits: true, refused: event.refused } : ABORTED;
    const known = kept.get(group)?.decision;
    if (known !== undefined && known.commits !== decision.commits) {
      // A decision request that arrives after its group has ended gets the presumed decision, whatever the
      // real one was.
      if (decision.commits === presumed(state.settings.presume)?.commits) return [];
      throw new Error(`received ${event.type} for group ${formatId(group)}, which has the opposite decision`);
    }
    const isKnown = known !== undefined || group < state.mark;
    if (!isKnown) kept.set(group, { decision, isDurable: true, vote: undefined });
    if (!isAcknowledged(state.settings.presume, decision)) return [];
    return [
      ...(isKnown ? [] : [recordDecision(context, group, decision)]),
      send<Ack>(groupCoordinatorOf(context, group), { type: 'ACK', group }),
    ];
  },

  /**
   * Responds to another participant's decision request. This is the responder's side of the cooperative
   * termination protocol (Bernstein, Hadzilacos and Goodman, section 7.4): a participant that knows the
   * decision sends it, and a participant that has not voted aborts. An open group's actor responds itself.
   */
  answerDecisionReq({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'DECISION-REQ');
    const { group, from: asker } = event;
    const { kept, groups, state } = context;
    if (groups.has(group)) return [sendToGroupParticipant(context, group, { type: 'asked', asker })];
    const known = kept.get(group)?.decision;
    const reply = (decision: Decision | undefined) =>
      send(asker, decisionMessage(group, decision, state.mark));
    if (known !== undefined && (known.commits || state.journal.hasDecision(group))) return [reply(known)];
    if (known === undefined && group < state.mark) return [reply(presumed(state.settings.presume))];
    // The participant has not voted, or has aborted without a record. The coordinator may still be asking for
    // its vote, so the promise never to vote yes must be durable before the response is sent.
    if (known === undefined) kept.set(group, { decision: ABORTED, isDurable: true, vote: undefined });
    return [recordDecision(context, group, ABORTED), reply(ABORTED)];
  },

  /** Responds UNCERTAIN, because a participant that has lost its journal does not know whether it voted. */
  answerUncertain({ event }: Arguments): Effect {
    assertEvent(event, 'DECISION-REQ');
    return send<Uncertain>(event.from, { type: 'UNCERTAIN', group: event.group });
  },

  /**
   * Advances the low-water mark. Groups below it have ended, so their actors can stop waiting for a decision.
   */
  noteMark({ context, event }: Arguments): Effect[] {
    assertEvent(event, ['VOTE-REQ', 'COMMIT', 'ABORT', 'END']);
    const { state, groups } = context;
    if (event.mark <= state.mark) return [];
    state.mark = event.mark;
    removeEnded(context);
    const effects: Effect[] = [];
    for (const id of groups.keys()) {
      if (id < event.mark)
        effects.push(sendToGroupParticipant(context, id, { type: 'END', mark: event.mark }));
    }
    return effects;
  },

  noteDone({ context, event }: Arguments): void {
    assertEvent(event, 'done');
    const { group, decision, vote, hasWritten } = event.output;
    removeGroup(context, group);
    if (decision === undefined) return;
    context.kept.set(group, { decision, isDurable: !hasWritten, vote });
    if (hasWritten) context.written.push(group);
    else removeEnded(context);
  },
};

export const guards = {
  /** True for a delayed vote request whose group has already ended. */
  isEnded: ({ context, event }: Arguments) =>
    event.type === 'VOTE-REQ' && event.group < context.state.mark && !context.groups.has(event.group),
  isOpen: ({ context, event }: Arguments) =>
    'group' in event && event.group !== undefined && context.groups.has(event.group),
  isDecided: ({ context, event }: Arguments) => event.type === 'VOTE-REQ' && context.kept.has(event.group),
};

/** Spawns the actor for a group. `vote` is the vote that an earlier incarnation recorded, if any. */
export function spawnGroupParticipant(
  context: ParticipantContext,
  id: TransactionId,
  participants: readonly string[],
  transactions: Uint8Array,
  vote: Refusals | undefined,
): Effect {
  const { state } = context;
  const contents = unpackGroup(transactions);
  const key = String(id);
  context.lastTicket += 1;
  const group: VotedGroup = {
    id,
    count: contents.length,
    participants,
    transactions,
    contents,
    holder: {
      ...keysOfAll(contents),
      missing: 0,
      address: addressOf(state.node, 'follower', key),
      ticket: context.lastTicket,
    },
    vote,
    rounds: 0,
  };
  context.groups.set(id, group);
  return spawn('follower', key, { state, group } satisfies GroupParticipantInput);
}

/**
 * Removes a group and drops its references to transactions. Hash tables that a Map has outgrown stay in the
 * old generation with their entries, so the garbage collector would otherwise promote every transaction.
 */
function removeGroup({ groups }: ParticipantContext, id: TransactionId): void {
  const group = groups.get(id);
  if (group === undefined) return;
  groups.delete(id);
  group.contents = [];
  group.holder = { ...group.holder, shared: [], exclusive: [] };
}

/**
 * Removes decisions below the mark whose writes are durable. No node will request them, and they need no
 * redo.
 */
export function removeEnded({ kept, state }: ParticipantContext): void {
  const { journal, mark } = state;
  // Under load, thousands of entries wait for the store. `for ... of` would allocate a pair for each, on
  // every message.
  kept.forEach(({ isDurable }, id) => {
    if (!isDurable || id >= mark) return;
    kept.delete(id);
    journal.raiseMark(mark);
    journal.removeLazily(id);
  });
}

/** Recovers from the journal: redoes committed groups, and spawns actors for the groups in doubt. */
export function recoverGroups(context: ParticipantContext): Effect[] {
  const { state, kept, written } = context;
  const effects: Effect[] = [];
  // Redo in id order, which is the commit order for each key. A redo may overwrite a later value that is
  // already on disk, but that later value is then redone too.
  for (const { ready, decided } of recordedGroups(state.journal)) {
    if (ready !== undefined && decided === undefined) {
      const vote: Refusals = ready.refused.map((index) => [index, 'vote']);
      effects.push(spawnGroupParticipant(context, ready.group, ready.participants, ready.transactions, vote));
    } else if (decided !== undefined) {
      const decision: Decision = { commits: decided.kind === 'COMMIT', refused: decided.refused };
      const isDurable = ready === undefined || !decision.commits;
      kept.set(decided.group, { decision, isDurable, vote: undefined });
      if (isDurable) continue;
      state.store.applyGroup(decided.group, unpackGroup(ready.transactions), decision);
      written.push(decided.group);
    }
  }
  return effects;
}

interface RecordedGroup {
  ready: JournalRecord | undefined;
  decided: JournalRecord | undefined;
}

function recordedGroups(journal: GroupJournal): Iterable<RecordedGroup> {
  const groups = new Map<TransactionId, RecordedGroup>();
  for (const record of journal.iterate()) {
    const group = groups.get(record.group) ?? { ready: undefined, decided: undefined };
    if (record.kind === 'READY') group.ready = record;
    else group.decided = record;
    groups.set(record.group, group);
  }
  return groups.values();
}

function recordDecision(
  { state }: ParticipantContext,
  id: TransactionId,
  { commits, refused }: Decision,
): Effect {
  const record = recordOf(commits ? 'COMMIT' : 'ABORT', { id, count: 0, participants: [] }, refused);
  return persist(...state.journal.append(record));
}

function sendToGroupParticipant(
  { state }: ParticipantContext,
  group: TransactionId,
  message: GroupParticipantMessage,
): Effect {
  return send(addressOf(state.node, 'follower', String(group)), message);
}

function groupCoordinatorOf({ state }: ParticipantContext, group: TransactionId): Address {
  return addressOf(state.coordinator, 'leader', String(group));
}
