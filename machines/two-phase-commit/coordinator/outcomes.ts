import { type Effect, send } from '../../../actors/core/effects.ts';
import { NO_VERSION, type TransactionId } from '../../shared/transaction-id.ts';
import type { AbortReason, Outcome, Outcomes } from '../client-messages.ts';
import type { Refusals } from '../messages.ts';
import { ABORTED, type Decision } from '../presumption.ts';
import type { CoordinatedGroup, Votes } from './open-groups.ts';
import type { RequestedTransaction, Session } from './sessions.ts';

/**
 * Returns the outcome of the transaction at `index` in a group. `reasons` maps the index of each rejected
 * transaction to its abort reason.
 */
export function outcomeOf(
  { number, exclusive, writes = exclusive.length > 0 }: RequestedTransaction,
  id: TransactionId,
  index: number,
  { commits }: Decision,
  reasons: ReadonlyMap<number, AbortReason>,
): Outcome {
  const reason = reasons.get(index);
  // An abort without a reason means that a vote did not arrive in time.
  if (!commits || reason !== undefined) return [number, 'aborted', reason ?? 'timeout'];
  return [number, 'committed', writes ? id : NO_VERSION];
}

/** Returns the outcome of the transaction at `index` in a decided group. */
export function outcomeIn(
  { id, members, decision = ABORTED, votes }: CoordinatedGroup,
  index: number,
): Outcome {
  return outcomeOf(members[index]!, id + index, index, decision, votes.refused);
}

/** Sends outcomes to clients, in one message per session. `extraFields` are added to each message. */
export function notifyClients(
  members: readonly RequestedTransaction[],
  outcome: (index: number) => Outcome,
  extraFields: Pick<Outcomes, 'nextSlot'> = {},
): Effect[] {
  const bySession = new Map<Session, Outcome[]>();
  members.forEach(({ session }, index) => {
    const outcomes = bySession.get(session);
    if (outcomes === undefined) bySession.set(session, [outcome(index)]);
    else outcomes.push(outcome(index));
  });
  return Array.from(bySession, ([{ client, id: session }, outcomes]) =>
    send<Outcomes>(client, { type: 'outcomes', session, outcomes, ...extraFields }),
  );
}

export function noVotes(): Votes {
  return { yes: new Set(), refused: new Map() };
}

export function countVote({ yes, refused }: Votes, node: string, refusals: Refusals): void {
  if (yes.has(node)) return;
  yes.add(node);
  noteRefusals(refused, refusals);
}

/** Adds a participant's rejections to `refused`, keeping the first reason for each transaction. */
export function noteRefusals(refused: Map<number, AbortReason>, refusals: Refusals): void {
  for (const [index, reason] of refusals) if (!refused.has(index)) refused.set(index, reason);
}

/**
 * Returns the decision after all participants have voted. A transaction aborts if any participant rejects it.
 */
export function decisionOf({ refused }: Votes, count: number): Decision {
  if (refused.size >= count) return ABORTED;
  return { commits: true, refused: [...refused.keys()].sort((a, b) => a - b) };
}
