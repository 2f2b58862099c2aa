import type { Outcome } from './client-messages.ts';
import type { OperationRange } from './command.ts';

/**
 * For each session, consecutive operations that this leader has proposed in its current term and has not applied yet.
 *
 * Each of them will get a response, so a copy would only add to the load. A range is removed as soon as its response is
 * sent, because that response may be lost. Omitting operations is always safe: their copies then enter the log, and
 * the session table recognizes them.
 */
export type ProposedOperations = Map<number, OperationRange>;

/** Returns the number up to which the operations from `first` on are proposed. That is `first` if it is not proposed. */
export function proposedEnd(proposed: ProposedOperations, session: number, first: number): number {
  const range = proposed.get(session);
  return range !== undefined && range.first <= first ? Math.max(range.end, first) : first;
}

export function noteProposed(proposed: ProposedOperations, session: number, chunk: OperationRange): void {
  const range = proposed.get(session);
  // A chunk before the range may fill a gap that the range has met, so the client must be able to repeat the range.
  if (range === undefined || chunk.first < range.first) proposed.set(session, chunk);
  else if (chunk.first <= range.end) proposed.set(session, { first: range.first, end: chunk.end });
}

/** Removes the operations from `first` on, because the leader had no room for them. */
export function noteRefused(proposed: ProposedOperations, session: number, first: number): void {
  const range = proposed.get(session);
  if (range === undefined || first >= range.end) return;
  if (first <= range.first) proposed.delete(session);
  else proposed.set(session, { first: range.first, end: first });
}

export function noteOutcome(proposed: ProposedOperations, outcome: Outcome): void {
  if (!('session' in outcome)) return;
  const range = proposed.get(outcome.session);
  if (range === undefined) return;
  const end = outcome.kind === 'results' ? outcome.first + outcome.results.length : range.end;
  if (end >= range.end) proposed.delete(outcome.session);
  else if (end > range.first) proposed.set(outcome.session, { first: end, end: range.end });
}
