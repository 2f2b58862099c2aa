import type { Clock } from '../../../../../actors/core/world.ts';
import { isSynodError, type SynodError } from '../../../../../actors/support/errors.ts';
import type { Database, Fence, Loaded } from '../../fleet/database.ts';
import { type Batch, ShardJournal } from '../../fleet/journal/shard-journal.ts';
import { Requester } from '../../fleet/requester.ts';
import { PostgresError, STATEMENT_TIMEOUT } from '../errors.ts';

/**
 * A commit takes no further transactions once it has reached a size. That size shrinks when the server cancels a commit,
 * and grows again with each commit that reaches it.
 */
const COMMIT_BYTES = { min: 1, max: 16 * 1024 * 1024, shrinkage: 4, growth: 1.25 };

/** A load takes no further journals once it has this many ranges, because its response is handled in one piece. */
const LOAD_RANGES_MAX = 8192;

/** After more rejections than this, a shard has a problem, and pauses for a multiple of the time that they take. */
const REJECTIONS_MAX = 1;
const PAUSE = { msMin: 100, factor: 2 };

interface Rejection {
  readonly kind: 'commit' | 'load';
  readonly count: number;
  readonly error: SynodError;
  isPaused: boolean;
}

type Selector = (journal: ShardJournal) => boolean;

export const LATE_COMMIT =
  'a commit has timed out, and was stored afterwards. The database or its standby may be overloaded';

export interface SharedCommitsListener {
  committed(fence: Fence, hasWritten: boolean): void;
  /** Called when the database has rejected the fence of an open journal. */
  fenced(shard: number, cause: string): void;
  /** Called when a load of an open journal has met a record that cannot be read. */
  damaged(shard: number, error: SynodError): void;
  /** Called when a journal has a request to send. */
  wake(): void;
}

/**
 * Sends the commits of all shards of a member in one request, and likewise their loads. The two kinds take turns on
 * one requester, so a load returns exactly the records of the last acknowledged commit.
 */
export class SharedCommits {
  readonly requester: Requester;
  /** Whether a probe has failed since the last commit was sent. A later success then shows a real change. */
  hasProbeFailed = false;
  readonly #member: string;
  readonly #database: Database;
  readonly #clock: Clock;
  readonly #listener: SharedCommitsListener;
  readonly #open = new Set<ShardJournal>();
  /** The journals that may have a request, in the order in which they began to wait. */
  readonly #waiting = new Set<ShardJournal>();
  /**
   * The commits that were sent but not acknowledged. Each is repeated unchanged unless it was too large, and never settled
   * by a read: the original may still land, or may be visible before it is replicated.
   */
  readonly #unsettled = new Map<ShardJournal, Batch>();
  /** The journals whose request the server has rejected. Each goes alone, so that one locked row stops no other shard. */
  readonly #rejected = new Map<ShardJournal, Rejection>();
  #isAloneNext = false;
  #isLoadNext = false;
  #isProbeDue = false;
  #bytesMax = COMMIT_BYTES.max;

  constructor(member: string, database: Database, clock: Clock, listener: SharedCommitsListener) {
    this.#member = member;
    this.#database = database;
    this.#clock = clock;
    this.requester = new Requester(clock, listener.wake);
    this.#listener = listener;
  }

  /** The error that keeps all shards, or one of them, from making progress. */
  get problem(): SynodError | undefined {
    for (const { count, error } of this.#rejected.values()) if (count > REJECTIONS_MAX) return error;
    return this.requester.problem;
  }

  open(fence: Fence): ShardJournal {
    const opened = new ShardJournal(fence, (journal) => {
      // A run can end within its turn, and the rest of that turn can still make requests. The database rejects fences by
      // shard, so such a request would stop each later run that shares a load with it.
      if (!this.#open.has(journal)) return;
      this.#waiting.add(journal);
      this.#listener.wake();
    });
    this.#open.add(opened);
    return opened;
  }

  /** Drops the present and future requests of a journal. One that is in flight may still land, until the shard has a new token. */
  close(journal: ShardJournal): void {
    for (const journals of [this.#open, this.#waiting, this.#unsettled, this.#rejected])
      journals.delete(journal);
  }

  /** Finds out whether commits would work, unless there is one to send. */
  probe(): void {
    this.#isProbeDue = true;
    this.#listener.wake();
  }

  /** Sends the next request, if the requester is free. */
  advance(): void {
    if (!this.requester.isFree) return;
    const [alone] = [...this.#rejected].find(([, { isPaused }]) => !isPaused) ?? [];
    const sendAlone = (): boolean => alone !== undefined && this.#send((journal) => journal === alone);
    this.#isAloneNext = !this.#isAloneNext;
    if (this.#isAloneNext && sendAlone()) return;
    if (this.#send((journal) => !this.#rejected.has(journal)) || sendAlone()) return;
    if (this.#isProbeDue || (this.requester.hasFailed && this.#rejected.size === 0)) this.#probe();
  }

  /** Returns whether any of the selected journals had a request. */
  #send(selects: Selector): boolean {
    const unsettled = (): ShardJournal[] => [...this.#unsettled.keys()].filter(selects);
    if (unsettled().length === 0) {
      if (this.#isLoadNext && this.#load(selects)) return true;
      this.#takeBatches(selects);
    }
    return this.#commit(unsettled()) || this.#load(selects);
  }

  #probe(): void {
    this.#isProbeDue = false;
    const failed = (): void => {
      this.hasProbeFailed = true;
    };
    this.#database.probe(
      this.#member,
      this.requester.begin(() => {}, failed),
    );
  }

  #takeBatches(selects: Selector): void {
    let bytesLeft = this.#bytesMax;
    for (const journal of [...this.#waiting].filter(selects)) {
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

  #commit(journals: readonly ShardJournal[]): boolean {
    if (journals.length === 0) return false;
    this.#isLoadNext = true;
    this.hasProbeFailed = false;
    const batches = journals.map((journal) => this.#unsettled.get(journal)!);
    const bytes = batches.reduce((sum, batch) => sum + batch.bytes, 0);
    const reject = this.#rejecter(journals, 'commit');
    const failed = (error: SynodError): void => {
      reject(error);
      if (error.code !== STATEMENT_TIMEOUT) return;
      this.#bytesMax = Math.max(Math.min(bytes, this.#bytesMax) / COMMIT_BYTES.shrinkage, COMMIT_BYTES.min);
      for (const [index, journal] of journals.entries())
        if (this.#unsettled.delete(journal)) journal.abandon(batches[index]!);
    };
    const settle = (fenced: readonly number[]): void => {
      if (bytes >= this.#bytesMax)
        this.#bytesMax = Math.min(COMMIT_BYTES.growth * this.#bytesMax, COMMIT_BYTES.max);
      for (const [index, journal] of journals.entries()) {
        const batch = batches[index]!;
        if (!this.#unsettled.delete(journal)) continue;
        if (fenced.includes(batch.shard)) {
          this.#listener.fenced(batch.shard, fenceCauseOf(journal));
          continue;
        }
        if (this.#rejected.get(journal)?.kind === 'commit') this.#rejected.delete(journal);
        journal.noteCommitted(batch);
        this.#listener.committed(journal.fence, batch.bytes > 0);
      }
    };
    this.#database.commit(batches, this.requester.begin(settle, failed));
    return true;
  }

  #load(selects: Selector): boolean {
    const journals: ShardJournal[] = [];
    let rangesLeft = LOAD_RANGES_MAX;
    for (const journal of [...this.#waiting].filter(selects)) {
      const ranges = journal.pendingLoad?.ranges;
      if (ranges === undefined || rangesLeft <= 0) continue;
      journals.push(journal);
      rangesLeft -= ranges.length;
    }
    // The journals that were left out come first next time.
    for (const journal of rangesLeft <= 0 ? journals : [])
      if (this.#waiting.delete(journal)) this.#waiting.add(journal);
    if (journals.length === 0) return false;
    this.#isLoadNext = false;
    const settle = (results: readonly Loaded[]): void => {
      for (const [index, journal] of journals.entries()) {
        const loaded = results[index];
        if (!this.#open.has(journal)) continue;
        if (this.#rejected.get(journal)?.kind === 'load') this.#rejected.delete(journal);
        if (loaded === undefined) this.#listener.fenced(journal.fence.shard, fenceCauseOf(journal));
        else if (isSynodError(loaded)) this.#listener.damaged(journal.fence.shard, loaded);
        else journal.noteLoaded(loaded);
      }
    };
    const loads = journals.map(({ pendingLoad }) => pendingLoad!);
    this.#database.load(loads, this.requester.begin(settle, this.#rejecter(journals, 'load')));
    return true;
  }

  /** Returns the handler for the failure of a request that is sent now. */
  #rejecter(journals: readonly ShardJournal[], kind: Rejection['kind']): (error: SynodError) => void {
    const sentMs = this.#clock.now();
    return (error) => {
      if (!('sqlState' in error)) return;
      for (const journal of journals.filter((one) => this.#open.has(one))) {
        const count = (this.#rejected.get(journal)?.count ?? 0) + 1;
        const named = new PostgresError(
          error.code as `SYNOD_${string}`,
          `${error.message} (shard ${journal.fence.shard})`,
        );
        const rejection = { kind, count, error: named, isPaused: count > REJECTIONS_MAX };
        this.#rejected.delete(journal);
        this.#rejected.set(journal, rejection);
        if (!rejection.isPaused) continue;
        // The requester is busy while a request waits for a lock.
        this.#clock.after(PAUSE.msMin + PAUSE.factor * (this.#clock.now() - sentMs), () => {
          rejection.isPaused = false;
          this.#listener.wake();
        });
      }
    };
  }
}

function fenceCauseOf({ hasAbandoned }: ShardJournal): string {
  return hasAbandoned ? LATE_COMMIT : 'the database rejects the token or the sequence number of each new run';
}
