import type { Competitor } from '../measured-system.ts';
import type { OperationLoad } from './load.ts';

const LOCK_NAME = 'lock';

/**
 * Lets the competitors acquire one lock again and again. An operation is one handover: it starts when the holder calls
 * `release`, and ends when the next holder's `acquire` resolves. Only one handover is in flight at a time, so its latency
 * excludes the wait in the lock's queue, which would only reflect the number of competitors.
 */
export async function openLockLoad(competitors: readonly Competitor[]): Promise<OperationLoad> {
  let isRunning = true;
  let failure: { readonly cause: unknown } | undefined;
  let granted = Promise.withResolvers<void>();
  /** Set while a competitor holds the lock. Resolving it makes that competitor release the lock. */
  let holding: PromiseWithResolvers<void> | undefined;

  const compete = async (competitor: Competitor): Promise<void> => {
    while (isRunning) {
      const lock = await competitor.acquire(LOCK_NAME);
      if (holding !== undefined) throw new Error('two competitors hold the lock');
      if (isRunning) {
        holding = Promise.withResolvers();
        granted.resolve();
        await holding.promise;
      }
      await lock.release();
    }
    await competitor.close();
  };
  const release = (): void => {
    holding?.resolve();
    holding = undefined;
  };

  const ended = Promise.all(competitors.map(compete));
  ended.catch((cause: unknown) => {
    failure = { cause };
    granted.reject(cause);
  });
  await granted.promise;
  return {
    inFlight: 1,
    start() {
      if (failure !== undefined) return Promise.reject(failure.cause);
      granted = Promise.withResolvers();
      release();
      return granted.promise;
    },
    async close() {
      isRunning = false;
      release();
      await ended;
    },
  };
}
