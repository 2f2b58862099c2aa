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
  /**
   * True for every snapshot but the first: the watch may have skipped changes. That happens if more than 32 MiB of changes
   * were unread or missed, where a change counts for 100 bytes plus its key and value. It also happens if the client has
   * reached no node for 30 s, if a node's data has turned out to differ, and after a restart of all nodes or a restore.
   * After a restore, the positions can be lower than before.
   */
  readonly hasSkipped: boolean;
}

/** An operation has set a key, even if to the same value. All changes of one operation have its `state.position`. */
export interface WatchPut<Value> {
  readonly type: 'put';
  readonly key: string;
  readonly value: Value;
  readonly position: number;
}

/** An operation has deleted a key, even if it had no value. */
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
