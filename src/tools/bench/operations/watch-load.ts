import type { Coordination, Store } from '../measured-system.ts';
import type { Workload } from '../workload.ts';
import type { KeyPool } from './key-pool.ts';
import type { OperationLoad } from './load.ts';

/** A put whose change has not reached the watcher. */
interface UnseenPut {
  readonly index: number;
  readonly value: string;
  resolve(): void;
  reject(cause: unknown): void;
}

/**
 * Opens one watch on all keys of the workload. An operation starts a put, and ends when the watcher has that change, whether or
 * not the writer has its response.
 */
export async function openWatchLoad(
  { store, coordination }: { readonly store: Store; readonly coordination: Pick<Coordination, 'watch'> },
  workload: Workload,
  pool: KeyPool,
  inFlight: number,
): Promise<OperationLoad> {
  const unseen = new Map<string, UnseenPut>();
  const unanswered = new Set<Promise<unknown>>();
  let failure: { readonly cause: unknown } | undefined;
  const fail = (cause: unknown): void => {
    failure ??= { cause };
    for (const put of unseen.values()) put.reject(cause);
  };
  const watch = await coordination.watch(workload.prefix, {
    changed(key, value) {
      const put = unseen.get(key);
      // A watcher that has fallen behind receives all entries again, including those that are about to change.
      if (put === undefined || put.value !== value) return;
      unseen.delete(key);
      pool.returnWritten(put.index);
      put.resolve();
    },
    failed: fail,
  });
  return {
    inFlight,
    start: () =>
      new Promise<void>((resolve, reject) => {
        if (failure !== undefined) throw failure.cause;
        const index = pool.borrow();
        const key = workload.key(index);
        const value = workload.value(pool.valueNumberOf(index) + 1);
        unseen.set(key, { index, value, resolve, reject });
        const answered: Promise<unknown> = store
          .put(key, value)
          .then(() => unanswered.delete(answered), fail);
        unanswered.add(answered);
      }),
    async close() {
      await Promise.all(unanswered);
      await watch.close();
      if (failure !== undefined) throw failure.cause;
    },
  };
}
