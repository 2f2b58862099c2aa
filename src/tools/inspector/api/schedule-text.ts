import type { JsonSchedule } from './operator.ts';

/** Returns what is wrong with a schedule, for the console and the command line. */
export function scheduleProblemOf({
  blocked,
  lastRun,
  skipped,
  misreading,
}: JsonSchedule): string | undefined {
  if (blocked !== undefined) return blocked.message;
  if (lastRun?.status === 'error') return `the last run has failed: ${lastRun.message}`;
  if (skipped === undefined) return misreading;
  return `skipped ${skipped.count === 1 ? 'once' : `${skipped.count} times`}, because ${skipped.activeRun.id} was still active`;
}
