import { minimize } from '../../../support/delta-debugging.ts';
import type { RecordedInjection } from '../../../traces/experiment-record.ts';
import type { FaultName } from '../faults/index.ts';
import type { Failure } from '../swarm/examine.ts';
import { completed, type Examined, isShort, type Schedule, type WholeSchedule } from './schedule.ts';

export interface ShrinkOptions {
  readonly examine: (schedule: Schedule) => Promise<Pick<Examined, 'failure' | 'turns'>>;
  /** The maximum number of runs. */
  readonly runsMax: number;
  readonly signal?: AbortSignal;
}

type Recorded = WholeSchedule['recorded'];

/** A schedule and the failure that it causes. */
export interface Failing {
  readonly schedule: WholeSchedule;
  readonly failure: Failure;
}

/** Without some of its faults, a short run may fail a little later. */
const SLACK_MS = 300;
/** Clients do more in the same time without a fault. A short run that grows beyond this factor is no simpler. */
const GROWTH_MAX = 2;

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
  let turnsMax = Number.POSITIVE_INFINITY;
  /** Tries a change to the schedule, and keeps it if the same failure still occurs. */
  const stillFails = async (recorded: Partial<Recorded>): Promise<boolean> => {
    if (runs >= runsMax || signal?.aborted === true) return false;
    runs += 1;
    const schedule = { ...smallest.schedule, recorded: { ...smallest.schedule.recorded, ...recorded } };
    const { failure, turns = 0 } = await examine(schedule);
    if (failure === undefined || !isSame(failure, failing.failure) || turns > turnsMax) return false;
    if (isShort(schedule)) turnsMax = Math.min(turnsMax, GROWTH_MAX * turns);
    // Keep the candidate, because the schedule that `examine` returns is cut short by the failure.
    smallest = { schedule, failure };
    return true;
  };

  const { storm, faults, short } = failing.schedule.recorded;
  if (short !== undefined) {
    await stillFails({ short: { ...short, endMs: short.endMs + SLACK_MS } });
    await minimize(storm.strikes, async (_current, first, count) => {
      const recorded = withoutRounds(smallest.schedule.recorded, first, count);
      return (await stillFails(recorded)) ? [...recorded.storm.strikes] : undefined;
    });
  } else if (storm.calm === undefined) await stillFails(completed(failing.schedule).recorded);
  await minimize(smallest.schedule.recorded.storm.strikes, async (current, first, count) => {
    const injections = without(current, first, count);
    const fails = await stillFails({ storm: { ...smallest.schedule.recorded.storm, strikes: injections } });
    return fails ? injections : undefined;
  });
  for (const name of Object.keys(faults) as FaultName[]) {
    const { [name]: _removed, ...others } = smallest.schedule.recorded.faults;
    await stillFails({ faults: others });
  }
  return smallest;
}

/** Removes a range of injections. The following injections keep their times. */
function without(
  injections: readonly RecordedInjection[],
  first: number,
  count: number,
): RecordedInjection[] {
  const waitMs = durationOf(injections.slice(first, first + count));
  const rest = injections.slice(first + count);
  const [next] = rest;
  if (next !== undefined) rest[0] = { ...next, waitMs: next.waitMs + waitMs };
  return [...injections.slice(0, first), ...rest];
}

/** Removes a range of injections from a short run, together with the rounds that they begin. */
function withoutRounds(recorded: Recorded, first: number, count: number): Recorded {
  const { storm, short } = recorded;
  const rest = storm.strikes.slice(first + count);
  const [next] = rest;
  if (next !== undefined) rest[0] = { ...next, waitMs: storm.strikes[first]!.waitMs };
  const removedMs = next === undefined ? 0 : durationOf(storm.strikes.slice(first + 1, first + count + 1));
  return {
    ...recorded,
    storm: { ...storm, strikes: [...storm.strikes.slice(0, first), ...rest] },
    short: { ...short!, endMs: Math.max(0, short!.endMs - removedMs) },
  };
}

function durationOf(injections: readonly RecordedInjection[]): number {
  return injections.reduce((sum, { waitMs }) => sum + waitMs, 0);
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
