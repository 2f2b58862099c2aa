import type { JournalWrite } from '../../../../../actors/storage/journal.ts';
import { type ActorRecord, actorWrite, dueKey, type FoundRecord } from '../../../data/actor-record.ts';
import { put, putOrRemove, remove, TABLES } from '../../../data/records.ts';
import { type ActorKey, WATCHER, type Watcher } from '../../../messages/addresses.ts';
import { OPERATION } from '../../../messages/operations.ts';

const NOTHING = new Uint8Array(0);

/** Tracks what the journal holds for one actor, so that a commit rewrites only the parts that have changed. */
export class StoredRecords {
  #snapshot: ActorRecord['snapshot'];
  #dueMs: number | undefined;
  #claimsNote: string | undefined;
  #failedOperation: ActorRecord['failedOperation'];
  #heldResponses: ActorRecord['heldResponses'];
  #watchers: number;
  /** The number of watchers in the journal that are still valid. */
  #currentWatchers: number;
  /** The indexes below `#currentWatchers` at which the journal holds a watcher that was removed. */
  #replacedWatchers: Set<number> | undefined;

  constructor(found: FoundRecord | undefined) {
    this.#snapshot = found?.record.snapshot;
    this.#dueMs = found?.record.dueMs;
    this.#failedOperation = found?.record.failedOperation;
    this.#heldResponses = found?.record.heldResponses;
    this.#watchers = this.#currentWatchers = found?.storedWatchers ?? 0;
  }

  noteWatchersCleared(): void {
    this.#currentWatchers = 0;
  }

  /** Notes that the last watcher has taken the index of a removed one. */
  noteWatcherReplaced(index: number, watcherCount: number): void {
    this.#currentWatchers = Math.min(this.#currentWatchers, watcherCount);
    this.#replacedWatchers ??= new Set();
    this.#replacedWatchers.add(index);
  }

  /** Adds the writes that bring the journal up to date. Returns whether records of a snapshot may have been deleted. */
  collect(
    key: ActorKey,
    record: ActorRecord | undefined,
    claimsNote: string | undefined,
    writes: JournalWrite[],
    referrers: number,
  ): boolean {
    const snapshot = record?.snapshot;
    const replaced = this.#snapshot === snapshot ? undefined : this.#snapshot;
    replaced?.delete(key, writes);
    const isCompacted = snapshot?.collect(key, writes, referrers) === true;
    this.#snapshot = snapshot;
    writes.push(record === undefined ? remove([TABLES.actor, ...key]) : actorWrite(key, record));
    this.#collectDueTime(key, record?.dueMs, claimsNote, writes);
    this.#collectWatchers(key, record?.watchers ?? [], writes);
    this.#collectFailure(key, record, writes);
    return isCompacted || replaced !== undefined;
  }

  #collectDueTime(
    key: ActorKey,
    dueMs: number | undefined,
    claimsNote: string | undefined,
    writes: JournalWrite[],
  ): void {
    const hasMoved = dueMs !== this.#dueMs;
    if (hasMoved && this.#dueMs !== undefined) writes.push(remove(dueKey({ dueMs: this.#dueMs, key })));
    if (dueMs !== undefined && (hasMoved || claimsNote !== this.#claimsNote)) {
      const position = dueKey({ dueMs, key });
      writes.push(claimsNote === undefined ? { key: position, value: NOTHING } : put(position, claimsNote));
    }
    this.#dueMs = dueMs;
    this.#claimsNote = claimsNote;
  }

  #collectWatchers(key: ActorKey, watchers: readonly Watcher[], writes: JournalWrite[]): void {
    if (this.#replacedWatchers !== undefined) {
      for (const index of this.#replacedWatchers)
        if (index < this.#currentWatchers)
          writes.push(put([TABLES.watcher, ...key, index], watchers[index]!, WATCHER));
      this.#replacedWatchers = undefined;
    }
    const end = Math.max(watchers.length, this.#watchers);
    for (let index = this.#currentWatchers; index < end; index++)
      writes.push(putOrRemove([TABLES.watcher, ...key, index], watchers[index], WATCHER));
    this.#watchers = this.#currentWatchers = watchers.length;
  }

  #collectFailure(key: ActorKey, record: ActorRecord | undefined, writes: JournalWrite[]): void {
    const failedOperation = record?.failedOperation;
    const heldResponses = record?.heldResponses;
    if (failedOperation !== this.#failedOperation)
      writes.push(putOrRemove([TABLES.failedOperation, ...key], failedOperation, OPERATION));
    for (let index = Math.max(heldResponses?.length ?? 0, this.#heldResponses?.length ?? 0); index-- > 0;)
      if (heldResponses?.[index] !== this.#heldResponses?.[index])
        writes.push(putOrRemove([TABLES.heldResponse, ...key, index], heldResponses?.[index], OPERATION));
    this.#failedOperation = failedOperation;
    this.#heldResponses = heldResponses;
  }
}
