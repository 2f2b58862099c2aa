import type { Cancel, Clock } from '../../../actors/core/world.ts';

/** A timer stands still while the computer is suspended, so it must wake up to read the wall clock. */
const POLL_MS = 250;

/**
 * Returns a clock that starts at the time of `clock`, and also counts the time for which the computer is suspended from now on.
 * A monotonic clock may stand still during that time, while the cluster lets the lease expire.
 *
 * The result follows whichever has advanced more, `clock` or the wall clock. So setting the wall clock can end a lease early,
 * which is safe, but does not prolong it.
 */
export function startLeaseClock(clock: Clock): Clock {
  const { dateMs } = clock;
  if (dateMs === undefined) return clock;
  const originMs = dateMs() - clock.now();
  const now = (): number => Math.max(clock.now(), dateMs() - originMs);
  return {
    now,
    soon: (run) => clock.soon(run),
    after(ms, run, ref) {
      const dueMs = now() + ms;
      let cancel: Cancel = clock.after(Math.min(ms, POLL_MS), poll, ref);
      function poll(): void {
        const remainingMs = dueMs - now();
        if (remainingMs <= 0) run();
        else cancel = clock.after(Math.min(remainingMs, POLL_MS), poll, ref);
      }
      return () => cancel();
    },
  };
}
