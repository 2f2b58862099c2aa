import type { Address } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import type { RefusedMessage } from '../../../actors/core/node.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import type {
  CoordinatorStatus,
  JournalPage,
  Missing,
  Opened,
  Outcome,
  Outcomes,
} from '../client-messages.ts';
import { BadTransactionError } from '../errors.ts';
import { journalPage } from '../journal-page.ts';
import { keysOf } from '../locks.ts';
import type { Transaction } from '../transaction.ts';
import { decodeTransaction } from '../transaction-bytes.ts';
import { type Arguments, type CoordinatorContext, requestGroups } from './coordinator-context.ts';
import type { RequestedTransaction, Session } from './sessions.ts';

/**
 * The coordinator's client-facing actions. They admit each transaction once, and resend its outcome on a
 * retry.
 */
export const actions = {
  openSession({ context, event }: Arguments): Effect {
    assertEvent(event, 'open');
    const { id: session } = context.sessions.open(event.from);
    const { incarnation } = context;
    return send<Opened>(event.from, { type: 'opened', nonce: event.nonce, session, incarnation });
  },

  admitTransactions({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'commit');
    const { session: id, first, below, transactions, inquiry, from } = event;
    const session = context.sessions.use(id, from, below);
    if (session === undefined) {
      const outcomes = transactions.map((_, index): Outcome => [first + index, 'unknown']);
      return [sendOutcomes(from, id, outcomes)];
    }
    const outcomes: Outcome[] = [];
    const missing: number[] = [];
    let hasRoom = true;
    transactions.forEach((bytes, index) => {
      const number = first + index;
      if (number < session.below || !hasRoom) return;
      hasRoom = session.outcomes.has(number) || hasRoomFor(context, session, number);
      if (!hasRoom) return;
      const isMissing = inquiry !== undefined && !session.outcomes.has(number);
      const known = isMissing ? undefined : admit(context, session, number, bytes);
      if (isMissing) missing.push(number);
      if (known !== undefined) outcomes.push(known);
    });
    return [
      ...(outcomes.length > 0 ? [sendOutcomes(from, id, outcomes)] : []),
      ...(missing.length > 0
        ? [send<Missing>(from, { type: 'missing', session: id, inquiry: inquiry!, numbers: missing })]
        : []),
      ...(hasRoom ? [] : [send<RefusedMessage>(from, { type: 'refused' })]),
      ...requestGroups(context),
    ];
  },

  report({ context, event }: Arguments): Effect {
    assertEvent(event, 'status');
    const { incarnation, participants, learner, groups, pending, journal } = context;
    return send<CoordinatorStatus>(event.from, {
      type: 'coordinatorStatus',
      id: event.id,
      incarnation,
      followers: participants,
      learner: learner?.node,
      open: groups.describe(),
      pending,
      records: journal.size,
      mark: groups.mark,
      isTidy: !journal.hasLazy && groups.mark <= groups.sentMark,
    });
  },

  showJournal({ context, event }: Arguments): Effect {
    assertEvent(event, 'journal');
    return send<JournalPage>(event.from, journalPage(context.journal, event, context.settings.pageBytesMax));
  },
};

function sendOutcomes(client: Address, session: number, outcomes: readonly Outcome[]): Effect {
  return send<Outcomes>(client, { type: 'outcomes', session, outcomes });
}

/** Admits a transaction if it is new. Returns its outcome if that is already known. */
function admit(
  context: CoordinatorContext,
  session: Session,
  number: number,
  bytes: Uint8Array,
): Outcome | undefined {
  const { outcomes } = session;
  if (outcomes.has(number)) return outcomes.get(number);
  const transaction = tryDecode(bytes);
  if (transaction === undefined) {
    const outcome: Outcome = [number, 'aborted', 'malformed'];
    outcomes.set(number, outcome);
    return outcome;
  }
  outcomes.set(number, undefined);
  const { shared, exclusive } = keysOf(transaction);
  enqueue(context, { session, number, bytes, shared, exclusive, missing: 0 });
  return undefined;
}

function enqueue(context: CoordinatorContext, transaction: RequestedTransaction): void {
  context.pending += 1;
  context.pendingBytes += transaction.bytes.length;
  if (context.settings.readOnlyVotes && transaction.exclusive.length === 0) {
    context.unvalidated.push(transaction);
  } else if (context.locks.request(transaction)) {
    context.lockedTransactions.push(transaction);
  } else {
    // The transaction may wait for a long time. Copy its bytes so that it does not keep the whole frame in
    // memory.
    transaction.bytes = new Uint8Array(transaction.bytes);
  }
}

function tryDecode(bytes: Uint8Array): Transaction | undefined {
  try {
    return decodeTransaction(bytes);
  } catch (error) {
    if (error instanceof BadTransactionError) return undefined;
    throw error;
  }
}

/**
 * Returns whether a new transaction may be admitted. Its own size does not count, or a stream of small
 * transactions would keep a large one out forever.
 */
function hasRoomFor(
  { pending, pendingBytes, settings }: CoordinatorContext,
  { outcomes, below }: Session,
  number: number,
): boolean {
  if (pending >= settings.pendingTransactionsMax || pendingBytes >= settings.pendingBytesMax) return false;
  // The client confirms outcomes in order, so only its oldest transaction can free a full session.
  return number === below || outcomes.size < settings.sessionTransactionsMax;
}
