import { minimize } from '../../../support/delta-debugging.ts';
import type { RecordedStrike } from '../../../traces/experiment-record.ts';
import type { FaultName } from '../faults/index.ts';
import type { Failure } from '../swarm/examine.ts';
import type { WholeSchedule } from './mutation.ts';
import { completed, type Examined, type Schedule } from './schedule.ts';

export interface ShrinkOptions {
  readonly examine: (schedule: Schedule) => Promise<Examined>;
  /** The maximum number of runs. */
  readonly runsMax: number;
  readonly signal?: AbortSignal;
}

/** A schedule and the failure that it causes. */
export interface Failing {
  readonly schedule: WholeSchedule;
  readonly failure: Failure;
}

/**
 * Minimizes a failing schedule. Removes as many fault injections as possible while the same invariant is
 * still violated, and then tries to disable each fault entirely.
 */
export async function shrink(
  failing: Failing,
  { examine, runsMax, signal }: ShrinkOptions,
): Promise<Failing> {
  let smallest = failing;
  let runs = 0;
  /** Tries a change to the schedule, and keeps it if the same failure still occurs. */
  const stillFails = async (recorded: Partial<WholeSchedule['recorded']>): Promise<boolean> => {
    if (runs >= runsMax || signal?.aborted === true) return false;
    runs += 1;
    const schedule = { ...smallest.schedule, recorded: { ...smallest.schedule.recorded, ...recorded } };
    const { failure } = await examine(schedule);
    if (failure === undefined || !isSame(failure, failing.failure)) return false;
    // Keep the candidate, because the schedule that `examine` returns is cut short by the failure.
    smallest = { schedule, failure };
    return true;
  };

  const { storm, faults } = failing.schedule.recorded;
  if (storm.calm === undefined) await stillFails(completed(failing.schedule).recorded);
  await minimize(storm.strikes, async (current, first, count) => {
    const strikes = without(current, first, count);
    const fails = await stillFails({ storm: { ...smallest.schedule.recorded.storm, strikes } });
    return fails ? strikes : undefined;
  });
  for (const name of Object.keys(faults) as FaultName[]) {
    const { [name]: _removed, ...others } = smallest.schedule.recorded.faults;
    await stillFails({ faults: others });
  }
  return smallest;
}

/** Removes a range of injections. The following injections keep their times. */
function without(strikes: readonly RecordedStrike[], first: number, count: number): RecordedStrike[] {
  const waitMs = strikes.slice(first, first + count).reduce((sum, strike) => sum + strike.waitMs, 0);
  const rest = strikes.slice(first + count);
  const [next] = rest;
  if (next !== undefined) rest[0] = { ...next, waitMs: next.waitMs + waitMs };
  return [...strikes.slice(0, first), ...rest];
}

/**
 * Returns whether two failures violate the same invariant. Unexpected errors must also have the same message,
 * ignoring numbers.
 */
function isSame(failure: Failure, other: Failure): boolean {
  if (failure.invariant !== other.invariant) return false;
  return failure.invariant !== 'error' || normalizedMessage(failure) === normalizedMessage(other);
}

function normalizedMessage({ message }: Failure): string {
  return message.split('\n', 1)[0]!.replace(/\d+/g, '#');
}
