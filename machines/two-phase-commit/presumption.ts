import type { TransactionId } from '../shared/transaction-id.ts';
import type { AbortGroup, CommitGroup, End } from './messages.ts';
import type { Presume } from './settings.ts';

/**
 * The decision on a group. If the group commits, `refused` lists the indexes of the transactions that still
 * abort.
 */
export interface Decision {
  readonly commits: boolean;
  readonly refused: readonly number[];
}

export const ABORTED: Decision = { commits: false, refused: [] };

/*
 * The table shows which records are forced to disk before the next message is sent (!), written lazily (~),
 * or not written (-), and which decisions are acknowledged.
 *
 *              coordinator               participants            acknowledged     without a record
 *              BEGIN  COMMIT  ABORT      READY  COMMIT  ABORT
 *   nothing      !      !       !          !      !       !      both             ended
 *   abort        -      !       -          !      !       -      commits          aborted
 *   commit       !      !       -          !      ~       !      aborts           committed
 *
 * Presumed abort and presumed commit follow Mohan, Lindsay and Obermarck, "Transaction Management in the R*
 * Distributed Database Management System", ACM TODS 11(4), 1986. With presumed nothing, the coordinator
 * records the participants before it requests votes, so that after a crash it knows every participant that
 * may be in doubt (Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems",
 * 1987, section 7.4).
 *
 * With presumed commit, removing BEGIN records the commit. A removal cannot say which transactions of a group
 * were rejected, so a group with rejected transactions is handled as with presumed nothing.
 */

/** Returns whether the coordinator records the participants before it requests votes. */
export function writesBegin(presume: Presume): boolean {
  return presume !== 'abort';
}

/**
 * Returns whether participants acknowledge a decision once it is on their disks. If they do, the coordinator
 * keeps its record until it has every acknowledgement.
 */
export function isAcknowledged(presume: Presume, { commits, refused }: Decision): boolean {
  if (!commits) return presume !== 'abort';
  return presume !== 'commit' || refused.length > 0;
}

/**
 * Returns whether the coordinator writes a decision record. If not, the presence or absence of BEGIN and the
 * presumption imply the decision.
 */
export function writesDecision(presume: Presume, decision: Decision): boolean {
  return isAcknowledged(presume, decision) && (decision.commits || presume === 'nothing');
}

/**
 * Returns the decision for a group that the coordinator has no record of. This is the rule of presumed abort
 * and presumed commit (Mohan, Lindsay and Obermarck, sections 3 and 4). With presumed nothing it returns
 * undefined, because all participants have already acknowledged the decision.
 */
export function presumed(presume: Presume): Decision | undefined {
  switch (presume) {
    case 'abort':
      return ABORTED;
    case 'commit':
      return { commits: true, refused: [] };
    case 'nothing':
      return undefined;
  }
}

/** Returns the message that announces a decision. An undefined decision means that the group has ended. */
export function decisionMessage(
  group: TransactionId,
  decision: Decision | undefined,
  mark: TransactionId,
): CommitGroup | AbortGroup | End {
  if (decision === undefined) return { type: 'END', mark, group };
  const { commits, refused } = decision;
  return commits ? { type: 'COMMIT', group, refused, mark } : { type: 'ABORT', group, mark };
}
