import type { Database, Fence, Loaded } from '../database.ts';
import type { Lane } from './lane.ts';
import { type Batch, ShardJournal } from './shard-journal.ts';

/** A commit takes no further transactions once it has this size. */
const COMMIT_BYTES_MAX = 16 * 1024 * 1024;

export interface SharedCommitsListener {
  committed(fence: Fence): void;
  /** Called when the database has rejected the fence of an open journal. */
  fenced(shard: number): void;
  /** Called when a journal has a request to send. */
  wake(): void;
}

/**
 * Sends the commits of all shards of a member in one request, and likewise their loads. The two kinds take turns on
 * one lane, so a load returns exactly the records of the last acknowledged commit.
 */
export class SharedCommits {
  readonly lane: Lane;
  readonly #database: Database;
  readonly #listener: SharedCommitsListener;
  readonly #open = new Set<ShardJournal>();
  /** The journals that may have a request, in the order in which they began to wait. */
  readonly #waiting = new Set<ShardJournal>();
  /**
   * The commit that was sent but not acknowledged. It is repeated unchanged, and never settled by a read: the original
   * may still land, or may be visible before it is replicated.
   */
  readonly #unsettled = new Map<ShardJournal, Batch>();
  #isLoadNext = false;

  constructor(database: Database, lane: Lane, listener: SharedCommitsListener) {
    this.#database = database;
    this.lane = lane;
    this.#listener = listener;
  }

  open(fence: Fence): ShardJournal {
    const opened = new ShardJournal(fence, (journal) => {
      this.#waiting.add(journal);
      this.#listener.wake();
    });
    this.#open.add(opened);
    return opened;
  }

  /** Drops the requests of a journal. One that is in flight may still land, until the shard has a new token. */
  close(journal: ShardJournal): void {
    for (const journals of [this.#open, this.#waiting, this.#unsettled]) journals.delete(journal);
  }

  /** Sends the next request, if the lane is free. */
  advance(): void {
    if (!this.lane.isFree) return;
    if (this.#unsettled.size === 0) {
      if (this.#isLoadNext && this.#load()) return;
      this.#takeBatches();
    }
    if (this.#unsettled.size > 0) this.#commit();
    else if (!this.#load()) this.lane.noteIdle();
  }

  #takeBatches(): void {
    let bytesLeft = COMMIT_BYTES_MAX;
    for (const journal of [...this.#waiting]) {
      if (bytesLeft <= 0) return;
      if (journal.hasQueued) {
        const batch = journal.takeBatch(bytesLeft);
        this.#unsettled.set(journal, batch);
        bytesLeft -= batch.bytes;
      }
      this.#waiting.delete(journal);
      if (journal.hasQueued || journal.pendingLoad !== undefined) this.#waiting.add(journal);
    }
  }

  #commit(): void {
    this.#isLoadNext = true;
    const settle = (fenced: readonly number[]): void => {
      for (const [journal, batch] of this.#unsettled) {
        this.#unsettled.delete(journal);
        if (fenced.includes(batch.shard)) {
          this.#listener.fenced(batch.shard);
          continue;
        }
        journal.noteCommitted(batch);
        this.#listener.committed(journal.fence);
      }
    };
    this.#database.commit([...this.#unsettled.values()], this.lane.begin(settle));
  }

  /** Returns whether there was anything to load. */
  #load(): boolean {
    const journals = [...this.#waiting].filter(({ pendingLoad }) => pendingLoad !== undefined);
    if (journals.length === 0) return false;
    this.#isLoadNext = false;
    const settle = (results: readonly Loaded[]): void => {
      for (const [index, journal] of journals.entries()) {
        const loaded = results[index];
        if (!this.#open.has(journal)) continue;
        if (loaded === undefined) this.#listener.fenced(journal.fence.shard);
        else journal.noteLoaded(loaded);
      }
    };
    const loads = journals.map(({ pendingLoad }) => pendingLoad!);
    this.#database.load(loads, this.lane.begin(settle));
    return true;
  }
}
