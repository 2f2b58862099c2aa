import type {
  Journal,
  JournalKey,
  JournalRequest,
  JournalView,
  OnDemand,
} from '../../../../actors/storage/journal.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import { ReadCheck } from './read-check.ts';

/** How many records of a range are loaded at first, and by which factor that number grows if it is too small. */
const RANGE = { countMax: 256, growth: 4 };
/** Once a load has this many requests, further probes wait for the next. */
const REQUESTS_MAX = 4096;

export type ShardJournal = JournalView & Pick<Journal, 'settled' | 'onDemand'>;

interface Waiting {
  readonly probe: () => unknown;
  readonly run: () => void;
  readonly mayRun: (() => boolean) | undefined;
  readonly isAdmitted: (() => boolean) | undefined;
}

/**
 * Lets work wait for the records that it reads, if the journal loads them {@link OnDemand on demand}.
 *
 * Work is preceded by a *probe*: a function without side effects that makes the same reads. During a probe, a record
 * that is not present appears not to exist, and is noted. The end of the turn loads all noted records together, and
 * the turn after that load repeats the probes. A probe whose reads depend on earlier ones may take several loads.
 *
 * With any other journal, no work waits, and probes are called only for a {@link ReadCheck}.
 */
export class Reads {
  /** The view through which the shard must make all its reads. */
  readonly journal: ShardJournal;
  readonly #source: JournalView;
  readonly #onDemand: OnDemand | undefined;
  readonly #wake: () => void;
  readonly #check: ReadCheck | undefined;
  readonly #queues = new Map<unknown, Queue<Waiting>>();
  #waitingCount = 0;
  /** All that this turn has probed. Present records are requested too, so that the load does not evict them. */
  #requests: JournalRequest[] = [];
  #misses = 0;
  /** Set during a probe. */
  #countMax: number | undefined;
  #isLoading = false;

  /** @param wake Requests a turn. */
  constructor(journal: ShardJournal, wake: () => void, isChecked = false) {
    this.#source = journal;
    this.#onDemand = journal.onDemand;
    this.#wake = wake;
    const view: ShardJournal =
      journal.onDemand === undefined
        ? journal
        : {
            get: (key) => (this.#countMax === undefined ? journal.get(key) : this.#probeKey(key)),
            range: (prefix, from) =>
              this.#countMax === undefined
                ? journal.range(prefix, from)
                : this.#probeRange(prefix, from, this.#countMax),
          };
    const check = isChecked ? new ReadCheck(() => this.#countMax !== undefined) : undefined;
    this.#check = check;
    this.journal = check
      ? { ...check.watch(view), ...(view.settled && { settled: check.watch(view.settled) }) }
      : view;
  }

  /** Whether a load is in flight. A turn follows when it ends. */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** The number of calls of {@link when} that have not run yet. */
  get waitingCount(): number {
    return this.#waitingCount;
  }

  /**
   * Returns whether the reads of a probe can be made in this turn. If not, the caller must ask again in each turn.
   * @param countMax The number of records that the probe is expected to read from each range.
   */
  isReady(probe: () => unknown, countMax: number = RANGE.countMax): boolean {
    if ((this.#onDemand ?? this.#check) === undefined) return true;
    const misses = this.#misses;
    if (misses > 0 && this.#requests.length >= REQUESTS_MAX) return false;
    this.#countMax = countMax;
    probe();
    this.#countMax = undefined;
    return this.#misses === misses;
  }

  /**
   * Calls `run` as soon as the reads of a probe can be made, and earlier calls with the same `queue` have run.
   * @param mayRun A further condition, which may make the reads of the probe. It is checked again in each turn.
   * @param isAdmitted Like `mayRun`, but while it returns false, no records are loaded for the queue.
   */
  when(
    queue: unknown,
    probe: () => unknown,
    run: () => void,
    mayRun?: () => boolean,
    isAdmitted?: () => boolean,
  ): void {
    const work = { probe, run, mayRun, isAdmitted };
    const isFirst = this.#waitingCount === 0 || !this.#queues.has(queue);
    if (isFirst && isAdmitted?.() !== false && this.#isDue(work)) {
      run();
      return;
    }
    if (!this.#queues.has(queue)) this.#queues.set(queue, new Queue());
    this.#queues.get(queue)!.push(work);
    this.#waitingCount += 1;
  }

  /**
   * Yields the items of a generator that reads a range. Ends with undefined if the caller must continue in a later turn,
   * which then follows.
   * @param countMax Limits the items of one turn, because each load for other work repeats their range.
   */
  *scan<Item>(
    items: IterableIterator<Item>,
    countMax: number,
    requestTurn: () => void,
  ): IterableIterator<Item | undefined> {
    const isProbed = (this.#onDemand ?? this.#check) !== undefined;
    let next: IteratorResult<Item>;
    const advance = (): void => {
      next = items.next();
    };
    try {
      for (let count = 0; count < countMax; count++) {
        if (!isProbed) advance();
        else if (!this.isReady(advance, countMax + 1)) return yield undefined;
        if (next!.done) return;
        yield next!.value;
      }
      requestTurn();
      yield undefined;
    } finally {
      items.return?.();
    }
  }

  /** Runs the work that no longer has to wait, and probes the rest for the next load. Called on every turn. */
  resume(): void {
    if (this.#waitingCount === 0 || this.#isLoading) return;
    for (const [name, queue] of this.#queues) {
      const work = queue.at(0)!;
      if (work.isAdmitted?.() === false) continue;
      if (!this.#isDue(work)) {
        for (const { probe } of queue.slice(1)) this.isReady(probe);
        continue;
      }
      queue.shift();
      this.#waitingCount -= 1;
      // The queues take turns: this loop reaches the queue again after all others.
      this.#queues.delete(name);
      if (queue.length > 0) this.#queues.set(name, queue);
      work.run();
    }
  }

  /** Starts one load for all that this turn has missed, unless a load is in flight. Called last in every turn. */
  load(): void {
    if (this.#requests.length === 0) return;
    const requests = this.#requests;
    const isDue = this.#misses > 0 && !this.#isLoading;
    this.#requests = [];
    this.#misses = 0;
    if (!isDue) return;
    this.#isLoading = true;
    this.#onDemand!.load(requests, () => {
      this.#isLoading = false;
      this.#wake();
    });
  }

  /** The records that this turn has probed may be gone in the next. */
  endTurn(): void {
    this.#check?.endTurn();
  }

  #isDue({ probe, mayRun }: Waiting): boolean {
    return this.isReady(probe) && (mayRun?.() ?? true);
  }

  #probeKey(key: JournalKey): Uint8Array | undefined {
    this.#requests.push({ key });
    if (this.#onDemand!.has(key)) return this.#source.get(key);
    this.#misses += 1;
    return undefined;
  }

  *#probeRange(
    prefix: JournalKey,
    from: JournalKey | undefined,
    countMax: number,
  ): ReturnType<JournalView['range']> {
    const request = { prefix, from, countMax };
    const present = this.#onDemand!.countPresent(prefix, from);
    this.#requests.push(request);
    let count = 0;
    for (const record of present === 0 ? [] : this.#source.range(prefix, from)) {
      yield record;
      if (++count === request.countMax) request.countMax *= RANGE.growth;
      if (count === present) break;
    }
    if (count === present) this.#misses += 1;
  }
}
