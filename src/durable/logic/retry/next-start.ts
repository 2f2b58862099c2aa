/* Decides which waiter of a limit starts next, and in which process. */
import type { Route } from '../../messages/limiter-messages.ts';

/** A loan costs more than a local start, so a process prefers its own jobs unless another has waited this much longer. */
const OWN_JOBS_LEAD_MS = 5000;
/** Each loan sends heartbeats, so even a process without a limit borrows only while it runs fewer attempts. */
const BORROWING_MAX = 1000;

/** Set the fields of the route only if all waiters have the same limits, including a total. */
export interface Waiter extends Route {
  readonly priority?: number | undefined;
  /** Orders the tickets of one priority. Equal ones keep the order of their arrival. */
  readonly sinceMs?: number | undefined;
  /** Set by the semaphore if it grants the permit for another process than the waiter's. */
  borrower?: string | undefined;
}

/** A process that may run the jobs of others. */
export interface Borrower extends Pick<Route, 'processMax'> {
  readonly process: string;
  /** Higher for code that has been deployed later. */
  readonly rank: number;
  /** The names of its jobs in this queue. */
  readonly jobs: readonly string[];
}

/** What a queue allows each process. */
export interface ProcessRules {
  /** The limit of a process that has chosen none. */
  readonly perProcessMax?: number | undefined;
  /** Whether an operator has set that number, which then also lowers the chosen limits. */
  readonly isPerProcessSet?: boolean;
  readonly borrowers?: readonly Borrower[];
}

/** A waiter, and the position of its key in the rotation. */
export interface Position {
  readonly ticket: Waiter;
  readonly turn: number;
}

export function comparePositions(a: Position, b: Position): number {
  return (
    priorityOf(a.ticket) - priorityOf(b.ticket) || a.turn - b.turn || a.ticket.sinceMs! - b.ticket.sinceMs!
  );
}

/** Returns a name that is equal for the waiters that can run in the same processes. */
export function lineOf({ process, processMax, job, unfit }: Route): string | undefined {
  if (job === undefined && processMax === undefined) return process;
  return `${process} ${processMax} ${unfit} ${job}`;
}

export function limitOfProcess({ processMax }: Route, rules: ProcessRules): number {
  const { perProcessMax = Number.POSITIVE_INFINITY, isPerProcessSet } = rules;
  if (processMax === undefined) return perProcessMax;
  return isPerProcessSet ? Math.min(processMax, perProcessMax) : processMax;
}

export function mayBorrow({ process, processMax, jobs }: Borrower, { job, unfit }: Route): boolean {
  if (job === undefined || processMax === 0) return false;
  return jobs.includes(job) && !unfit?.includes(process);
}

/**
 * Returns the first candidate that can start, with its borrower if its own process has no room.
 * @param candidates The first waiter of each line.
 */
export function nextStart<Candidate extends Position>(
  candidates: readonly Candidate[],
  rules: ProcessRules,
  runningIn: (process: string | undefined) => number,
): (Candidate & Pick<Waiter, 'borrower'>) | undefined {
  const sorted = candidates.toSorted(comparePositions);
  const hasRoom = (route: Route): boolean => runningIn(route.process) < limitOfProcess(route, rules);
  const isWilling = (borrower: Borrower, ticket: Waiter): boolean => {
    const { process } = borrower;
    if (!hasRoom(borrower) || runningIn(process) >= BORROWING_MAX) return false;
    if (!mayBorrow(borrower, ticket)) return false;
    const own = sorted.find((other) => other.ticket.process === process);
    return own === undefined || precedesOwn(ticket, own.ticket);
  };
  for (const candidate of sorted) {
    if (hasRoom(candidate.ticket)) return candidate;
    const [borrower] = (rules.borrowers ?? [])
      .filter((other) => isWilling(other, candidate.ticket))
      .sort((a, b) => b.rank - a.rank || runningIn(a.process) - runningIn(b.process));
    if (borrower !== undefined) return { ...candidate, borrower: borrower.process };
  }
  return undefined;
}

/** Returns whether a process should borrow a job that is ahead of its own next attempt. */
function precedesOwn(job: Waiter, own: Waiter): boolean {
  // Such a job needs a loan sooner or later, so letting it wait would save nothing.
  if (job.processMax === 0) return true;
  return priorityOf(job) < priorityOf(own) || job.sinceMs! + OWN_JOBS_LEAD_MS <= own.sinceMs!;
}

function priorityOf({ priority = 0 }: Waiter): number {
  return priority;
}
