import type { AnyActorRef } from 'xstate';

/**
 * Returns the number of the current attempt, starting at 1, or 1 if the promise is not wrapped in `withRetry`.
 * Call it before the first `await`: the code of an attempt that has timed out would see the next number.
 *
 * @param self The `self` argument of the promise.
 *
 * @example
 * const ping = withRetry(
 *   fromPromise(async ({ self, signal }) => {
 *     const url = attemptOf(self) > 3 ? 'https://backup.example.com' : 'https://primary.example.com';
 *     return (await fetch(url, { signal })).status;
 *   }),
 * );
 */
export function attemptOf(self: AnyActorRef): number {
  return self.getSnapshot().retry?.attempt ?? 1;
}
