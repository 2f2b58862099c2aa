/** Options for a watch. */
export interface WatchOptions {
  /** Watches only the given key, instead of all keys that start with it. */
  readonly exact?: boolean;
  /** Aborting it makes the iterator throw `SYNOD_GIVEN_UP`. */
  readonly signal?: AbortSignal | undefined;
}

/** All watched entries. It is the first event of a watch, and replaces everything that the watcher has seen before. */
export interface WatchSnapshot<Value> {
  readonly type: 'snapshot';
  /** In byte order of the keys. */
  readonly entries: Map<string, Value>;
  /** The entries reflect the application's operations up to this position. */
  readonly position: number;
  /** True for every snapshot but the first: the watch may have skipped changes. */
  readonly hasSkipped: boolean;
}

/** An operation has set a key. All changes of one operation have its `state.position`. */
export interface WatchPut<Value> {
  readonly type: 'put';
  readonly key: string;
  readonly value: Value;
  readonly position: number;
}

/** An operation has deleted a key. */
export interface WatchDelete {
  readonly type: 'delete';
  readonly key: string;
  readonly position: number;
}

/** What a watch yields: a snapshot, and then each change. */
export type WatchEvent<Value = unknown> = WatchSnapshot<Value> | WatchPut<Value> | WatchDelete;

/** The events of a watch. It begins with the first call of `next`, and ends with `return`, as when you leave a `for await`. */
export type Watch<Value = unknown> = AsyncGenerator<WatchEvent<Value>, void, undefined>;

/** Returns a watch whose `return` also ends a pending `next`, by aborting the signal that `events` receives. */
export function endable<Value>(
  events: (signal: AbortSignal) => Watch<Value>,
  signal: AbortSignal | undefined,
): Watch<Value> {
  const ended = new AbortController();
  const watch = (async function* (): Watch<Value> {
    try {
      yield* events(signal === undefined ? ended.signal : AbortSignal.any([signal, ended.signal]));
    } catch (error) {
      if (!ended.signal.aborted) throw error;
    } finally {
      ended.abort();
    }
  })();
  const finish = watch.return.bind(watch);
  watch.return = (value) => {
    ended.abort();
    return finish(value);
  };
  return watch;
}
