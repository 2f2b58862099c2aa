import type { Clock } from '../../actors/core/world.ts';
import { isSynodError } from '../../actors/support/errors.ts';

const RETRY_MS_MIN = 25;
const RETRY_MS_MAX = 500;

/** Returns whether the cluster may still be running an older version than the caller's. */
export function hasPrevious(application: object): boolean {
  return 'previous' in application && application.previous !== undefined;
}

/**
 * Repeats a call while the version in force does not know it, because a rolling deploy may still switch to a version that
 * does. A rejected attempt has no effect. The client waits, rather than the leader, because a held operation would also hold
 * all later operations of its session.
 *
 * @param attempt Makes the call with the time that remains, and rejects if the signal is aborted.
 * @throws the last rejection, if too little time remains for another attempt.
 */
export async function awaitingSwitch<Result>(
  clock: Clock,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
  attempt: (timeoutMs: number) => Promise<Result>,
): Promise<Result> {
  const deadlineMs = clock.now() + timeoutMs;
  let remainingMs = timeoutMs;
  for (let retryMs = RETRY_MS_MIN; ; retryMs = Math.min(2 * retryMs, RETRY_MS_MAX)) {
    try {
      return await attempt(remainingMs);
    } catch (error) {
      if (!isSynodError(error) || error.code !== 'SYNOD_UNKNOWN_OPERATION') throw error;
      // An attempt that timed out would leave the caller in doubt about its outcome.
      if (deadlineMs - clock.now() < 2 * retryMs) throw error;
    }
    await pauseUnlessAborted(clock, retryMs, signal);
    remainingMs = Math.max(0, deadlineMs - clock.now());
  }
}

function pauseUnlessAborted(clock: Clock, ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const cancel = clock.after(signal?.aborted ? 0 : ms, end);
    signal?.addEventListener('abort', end);
  });
}
