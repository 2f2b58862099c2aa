import { checkOption, having, milliseconds, optionsOf, required } from '../../../actors/support/options.ts';
import type { History, Operation } from './history.ts';

/** The verdict of a check. `unknown` means that a time or memory limit was reached first, or that no operation has succeeded. */
export type HistoryVerdict = 'ok' | 'violated' | 'unknown';

/** A part of a history that violates the checked property. */
export interface Anomaly {
  /** The anomaly's name in the literature, such as `G1c`, `aborted read` or `read your writes`. */
  readonly name: string;
  /** The operations that demonstrate the anomaly. */
  readonly operations: readonly Operation[];
  /** A multi-line description of the operations and of why they violate the property. */
  readonly drawing: string;
}

/** The result of a check. */
export interface Findings<Found extends Anomaly = Anomaly> {
  readonly verdict: HistoryVerdict;
  readonly violations: readonly Found[];
  /** If the verdict is `unknown`, its cause: `the time limit`, `the limit on memory` or `no operation succeeded`. */
  readonly reason?: string;
}

/** The time limit of a check. A check that reaches it before it finds a violation has the verdict `unknown`. */
export interface CheckLimits {
  readonly clock: { now(): number };
  /** The maximum duration of the check in milliseconds, as measured by `clock`. */
  readonly timeLimitMs: number;
}

export const LIMITS = optionsOf<CheckLimits>({
  clock: required(having('a clock, which has `now()`,', 'now')),
  timeLimitMs: required(milliseconds(0, Number.POSITIVE_INFINITY)),
});

/** Returns true once the time limit is reached. */
export type Deadline = () => boolean;

export function deadlineOf(limits: CheckLimits | undefined): Deadline {
  checkOption(LIMITS, limits, 'limits');
  if (limits === undefined) return () => false;
  const { clock, timeLimitMs } = limits;
  const end = clock.now() + timeLimitMs;
  return () => clock.now() > end;
}

/**
 * Returns a deadline that also expires after `calls` checks, so that the result does not depend on the speed
 * of the machine.
 */
export function atMost(calls: number, deadline: Deadline): Deadline {
  let left = calls;
  return () => --left < 0 || deadline();
}

export const OUT_OF_TIME = 'the time limit';
export const OUT_OF_MEMORY = 'the limit on memory';
export const EARLIER_CLIENTS = 'operations outside the history';
export const NOTHING_SUCCEEDED = 'no operation succeeded';

/** Every system can produce a history in which no operation has succeeded, so such a history does not pass. */
export function unlessNothingSucceeded<Found extends Anomaly>(
  history: Pick<History, 'operations'>,
  findings: Findings<Found>,
): Findings<Found> {
  if (findings.verdict === 'violated' || history.operations.some(({ outcome }) => outcome === 'ok'))
    return findings;
  return { verdict: 'unknown', violations: [], reason: NOTHING_SUCCEEDED };
}
