import type { SynodError } from '../../../../../actors/support/errors.ts';
import type { Database, Fence, Loaded } from '../database.ts';
import { STATEMENT_TIMEOUT } from '../errors.ts';
import type { Lane } from './lane.ts';
import { type Batch, ShardJournal } from './shard-journal.ts';

/**
 * A commit takes no further transactions once it has reached a size. That size shrinks when the server cancels a commit,
 * and grows again with each commit that reaches it.
 */
const COMMIT_BYTES = { min: 1, max: 16 * 1024 * 1024, shrinkage: 4, growth: 1.25 };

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
  /** Whether a probe has failed since the last commit was sent. A later success then shows a real change. */
  hasProbeFailed = false;
  readonly #member: string;
  readonly #database: Database;
  readonly #listener: SharedCommitsListener;
  readonly #open = new Set<ShardJournal>();
  /** The journals that may have a request, in the order in which they began to wait. */
  readonly #waiting = new Set<ShardJournal>();
  /**
   * The commit that was sent but not acknowledged. It is repeated unchanged unless it was too large, and never settled
   * by a read: the original may still land, or may be visible before it is replicated.
   */
  readonly #unsettled = new Map<ShardJournal, Batch>();
  #isLoadNext = false;
  #isProbeDue = false;
  #bytesMax = COMMIT_BYTES.max;

  constructor(member: string, database: Database, lane: Lane, listener: SharedCommitsListener) {
    this.#member = member;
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

  /** Finds out whether commits would work, unless there is one to send. */
  probe(): void {
    this.#isProbeDue = true;
    this.#listener.wake();
  }

  /** Sends the next request, if the lane is free. */
  advance(): void {
    if (!this.lane.isFree) return;
    if (this.#unsettled.size === 0) {
      if (this.#isLoadNext && this.#load()) return;
      this.#takeBatches();
    }
    if (this.#unsettled.size > 0) this.#commit();
    else if (!this.#load() && (this.#isProbeDue || this.lane.hasFailed)) this.#probe();
  }

  #probe(): void {
    this.#isProbeDue = false;
    const failed = (): void => {
      this.hasProbeFailed = true;
    };
    this.#database.probe(
      this.#member,
      this.lane.begin(() => {}, failed),
    );
  }

  #takeBatches(): void {
    let bytesLeft = this.#bytesMax;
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
    this.hasProbeFailed = false;
    const batches = [...this.#unsettled.values()];
    const bytes = batches.reduce((sum, batch) => sum + batch.bytes, 0);
    const shrink = ({ code }: SynodError): void => {
      if (code !== STATEMENT_TIMEOUT) return;
      this.#bytesMax = Math.max(Math.min(bytes, this.#bytesMax) / COMMIT_BYTES.shrinkage, COMMIT_BYTES.min);
      for (const [journal, batch] of this.#unsettled) journal.abandon(batch);
      this.#unsettled.clear();
    };
    const settle = (fenced: readonly number[]): void => {
      if (bytes >= this.#bytesMax)
        this.#bytesMax = Math.min(COMMIT_BYTES.growth * this.#bytesMax, COMMIT_BYTES.max);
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
    this.#database.commit(batches, this.lane.begin(settle, shrink));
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
