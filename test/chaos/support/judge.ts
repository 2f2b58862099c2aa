import type { Findings } from '../../../src/tools/checks/index.ts';
import { Violation } from '../../../src/tools/simulation/violation.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';

/** Time limit for checking a history. */
export const LIMITS = { clock: performance, timeLimitMs: WAIT_MS_MAX };

/**
 * Asserts that a history check passed.
 * @throws Violation with a diagram of each anomaly, or with the reason why the check was inconclusive.
 */
export function assertOk(invariant: string, { verdict, violations, reason }: Findings): void {
  if (verdict === 'ok') return;
  throw new Violation(
    invariant,
    violations.map(({ drawing }) => `\n${drawing}`).join('\n') || `${verdict}: ${reason}`,
  );
}
