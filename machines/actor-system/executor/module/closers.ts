import { realClock } from '../../../../actors/platform/real-time.ts';
import { redact } from '../../api/redact.ts';
import { describeFailure } from '../../api/thrown.ts';
import { CloseFailedError } from './errors.ts';

/**
 * Removes and calls the functions that were passed to `onClose`, in reverse order. Each is awaited for at most
 * half of the remaining time, so one that hangs cannot keep the others from running.
 *
 * @throws CloseFailedError if any of them throws, or has not finished after `withinMs`.
 */
export async function closeAll(closers: (() => unknown)[], config: unknown, withinMs: number): Promise<void> {
  const untilMs = realClock.now() + withinMs;
  const failures: string[] = [];
  const unfinished = new Map<number, Promise<unknown>>();
  while (closers.length > 0) {
    const number = closers.length;
    const closing = new Promise((resolve) => resolve(closers.pop()!()))
      .catch((error) => failures.push(redact(describeFailure(error), config)))
      .then(() => unfinished.delete(number));
    unfinished.set(number, closing);
    await waitAtMost(closing, (untilMs - realClock.now()) / 2);
  }
  if (unfinished.size > 0) await waitAtMost(Promise.all(unfinished.values()), untilMs - realClock.now());
  for (const number of unfinished.keys())
    failures.push(`the function of onClose call ${number} did not finish in time (see closeGraceMs)`);
  if (failures.length > 0) throw new CloseFailedError(failures);
}

function waitAtMost(promise: Promise<unknown>, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const cancel = realClock.after(Math.max(0, ms), resolve);
    void promise.then(() => {
      cancel();
      resolve();
    });
  });
}
