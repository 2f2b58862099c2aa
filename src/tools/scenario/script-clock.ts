import type { Clock } from '../../../actors/core/world.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import type { Environment } from './grammar.ts';

/** Returns the clock of a script's cluster. */
export function clockOf({ simulator }: Environment): Clock {
  return simulator?.world?.clock ?? realClock;
}

/** Waits on that clock. Rejects as soon as the script is aborted. */
export function sleepIn(environment: Environment, ms: number): Promise<void> {
  const { signal } = environment;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = (): void => {
      cancel();
      reject(signal.reason);
    };
    const cancel = clockOf(environment).after(ms, () => {
      signal.removeEventListener('abort', abort);
      resolve();
    });
    signal.addEventListener('abort', abort, { once: true });
  });
}

/** Waits for work, but for at most `ms` on that clock. */
export function waitAtMost(environment: Environment, ms: number, work: Promise<unknown>): Promise<unknown> {
  return new Promise((resolve, reject) => {
    environment.signal.throwIfAborted();
    void work.then(resolve, reject).finally(clockOf(environment).after(ms, () => resolve(undefined)));
  });
}
