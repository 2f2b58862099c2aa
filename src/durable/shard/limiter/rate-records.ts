import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { put, readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import { RateWindow, type Starts } from '../../logic/retry/rate-window.ts';
import { listOf, PLAIN, tupleOf } from '../../messages/format.ts';
import { parseSemaphore } from '../../messages/migrations/semaphore-names.ts';
import { isQueueSemaphore, queueOfSemaphore } from '../../messages/queues.ts';
import { type ProtocolOptions, throttle } from './protocol.ts';
import type { QueueRecords } from './queue-records.ts';

/** Idle windows are evicted at this interval, so a busy key does not read its record for each attempt. */
const EVICTION_MS = 1000;
/** Bounds the reads and writes of one sweep, so that many keys that expire together do not stall the shard. */
const SWEEP_COUNT_MAX = 250;
const NOTHING = new Uint8Array(0);

interface RateRecord {
  readonly perMs: number;
  readonly starts: readonly Starts[];
  /** The number of permits whose attempts were not known to have started. */
  readonly pending: number;
  /** The time of the record's entry in the `rateDue` table. */
  readonly dueMs: number;
  /**
   * The semaphore that determines the coordinator: the total, or this one if it has none. A record may lack
   * both this and the other periods.
   */
  readonly root?: string | undefined;
  readonly others?: readonly Period[];
}

type Period = Pick<RateRecord, 'perMs' | 'starts'>;

const RATE_RECORD = tupleOf<RateRecord>({
  perMs: PLAIN,
  starts: PLAIN,
  pending: PLAIN,
  dueMs: PLAIN,
  root: PLAIN,
  others: listOf(tupleOf<Period>({ perMs: PLAIN, starts: PLAIN })),
});

/** A sliding window in memory, with the other fields of its record. */
export interface StoredWindow extends RateWindow {
  readonly name: string;
  root: RateRecord['root'];
  pending: number;
  /** Undefined while the window has no record. */
  stored: Pick<RateRecord, 'perMs' | 'dueMs'> | undefined;
  cancelAlarm?: Cancel;
}

/** Returns the earliest time at which a stored window may expire. */
export function firstRateDueMs(journal: JournalView): number | undefined {
  const [first] = journal.range([TABLES.rateDue]);
  return first && Number(first[0][1]);
}

export interface RestoredRate {
  /** Undefined if the record lacks its root, and the name of its semaphore is a hash. */
  readonly root: string | undefined;
  readonly writes: readonly JournalWrite[];
}

/** Converts a record of a backup to the writes for its coordinator. */
export function restoredRate(key: JournalKey, value: Uint8Array): RestoredRate {
  const name = String(key[2]);
  const { dueMs, root = parseSemaphore(name)?.root } = readValue(value, RATE_RECORD)!;
  return {
    root,
    writes: [
      { key, value },
      { key: dueKey(dueMs, name), value: NOTHING },
    ],
  };
}

/** Stores the sliding windows of rates, caches those that are in use, and deletes them when they expire. */
export class RateRecords {
  readonly #options: ProtocolOptions;
  readonly #journal: JournalView;
  readonly #queues: QueueRecords;
  readonly #windows = new Map<string, StoredWindow>();
  readonly #changed = new Set<StoredWindow>();
  /** The windows that are not in use, and those of them that leave memory once the current commit is durable. */
  #idle = new Set<StoredWindow>();
  #leaving: Set<StoredWindow> | undefined;
  readonly #scheduleEviction: () => void;
  /** Only windows in memory have an entry in `rateDue` before this time. Starting here skips tombstones. */
  #fromMs: number;
  #alarmMs = Number.POSITIVE_INFINITY;
  #cancelAlarm: Cancel | undefined;
  /** The latest time at which a permit that an earlier run has stored as pending can have been used. */
  #pendingMs = 0;

  constructor(options: ProtocolOptions, queues: QueueRecords) {
    this.#queues = queues;
    const { journal } = options.reads;
    this.#options = options;
    this.#journal = journal.settled ?? journal;
    this.#scheduleEviction = throttle(options.clock, EVICTION_MS, () => this.#evict());
    this.#fromMs = firstRateDueMs(journal) ?? Number.POSITIVE_INFINITY;
  }

  /** Must be called first, once the coordinator has tickets for all permits of earlier runs that are still unused. */
  begin(): void {
    this.#pendingMs = this.#nowMs;
    this.#setAlarm(this.#fromMs);
  }

  /** Returns the window of a semaphore, or undefined if its record must be loaded first. */
  open(name: string, perMs: number, root?: string): StoredWindow | undefined {
    const known = this.#windows.get(name);
    if (known !== undefined) {
      known.root ??= root;
      known.cancelAlarm?.();
      this.#idle.delete(known);
      this.#leaving?.delete(known);
      return known;
    }
    if (!this.#options.reads.isReady(() => this.#journal.get(recordKey(name)))) return undefined;
    const stored = readValue(this.#journal.get(recordKey(name)), RATE_RECORD);
    const others = stored?.others?.map((other) => new RateWindow(other.perMs, other.starts)) ?? [];
    const parts = { name, root: root ?? stored?.root, others, pending: stored?.pending ?? 0, stored };
    const window: StoredWindow = Object.assign(new RateWindow(stored?.perMs ?? perMs, stored?.starts), parts);
    window.add(this.#pendingMs, window.pending);
    if (window.pending > 0) this.#noteChanged(window);
    window.pending = 0;
    this.#windows.set(name, window);
    return window;
  }

  /** Adds the attempts that have started by now, and sets the number of those that may start at any time. */
  update(window: StoredWindow, starts: number, pending: number): void {
    const { perMs = window.perMs } = window.stored ?? {};
    if (starts === 0 && pending === window.pending && perMs === window.perMs) return;
    window.add(this.#nowMs, starts);
    window.pending = pending;
    this.#noteChanged(window);
  }

  close(window: StoredWindow): void {
    const { origin, clock } = this.#options;
    if (origin !== 0) {
      // An in-memory shard has no record to read again, so it keeps the window until it expires.
      window.cancelAlarm = clock.alarm(window.endMs ?? 0, () => {
        this.#followQueue(window);
        if ((window.endMs ?? 0) > clock.timeMs()) this.close(window);
        else this.#windows.delete(window.name);
      });
      return;
    }
    this.#idle.add(window);
    this.#scheduleEviction();
  }

  collect(writes: Writes): void {
    if (writes !== undefined) for (const window of this.#changed) this.#write(window, writes);
    this.#changed.clear();
  }

  get #nowMs(): number {
    return Math.floor(this.#options.clock.timeMs());
  }

  /** Keeps the starts of an idle window if the period of its queue has become longer. */
  #followQueue(window: StoredWindow): void {
    const { name, root } = window;
    if (!isQueueSemaphore(root)) return;
    const limits = this.#queues.limitsOf(queueOfSemaphore(root));
    window.use((name === root ? limits.total! : limits).rate?.perMs ?? window.perMs);
  }

  #noteChanged(window: StoredWindow): void {
    this.#changed.add(window);
    this.#options.transaction.require();
  }

  #write(window: StoredWindow, writes: JournalWrite[]): void {
    const nowMs = this.#nowMs;
    window.expire(nowMs);
    const { name, perMs, starts, pending, stored, root, others } = window;
    const endMs = pending > 0 ? nowMs + perMs : window.endMs;
    // An entry that is not due yet stays, so that most changes write only one record.
    const isKept = stored !== undefined && stored.dueMs > nowMs && stored.perMs === perMs;
    const dueMs = endMs && (isKept ? stored.dueMs : Math.min(Math.ceil(endMs), Number.MAX_SAFE_INTEGER));
    window.stored = dueMs === undefined ? undefined : { perMs, dueMs };
    if (stored !== undefined && stored.dueMs !== dueMs) writes.push(remove(dueKey(stored.dueMs, name)));
    if (dueMs === undefined) {
      writes.push(remove(recordKey(name)));
      return;
    }
    if (stored?.dueMs !== dueMs) writes.push({ key: dueKey(dueMs, name), value: NOTHING });
    writes.push(put(recordKey(name), { perMs, starts, pending, dueMs, root, others }, RATE_RECORD));
  }

  /** Removes the idle windows from memory once their records can be read. Calls `done` then. */
  #evict(done?: () => void): void {
    const { transaction, records } = this.#options;
    if (this.#leaving !== undefined) {
      transaction.afterDurable(() => this.#evict(done));
      return;
    }
    const leaving = this.#idle;
    this.#leaving = leaving;
    this.#idle = new Set();
    transaction.afterDurable(() => {
      this.#leaving = undefined;
      records.settle();
      for (const { name, stored } of leaving) {
        this.#windows.delete(name);
        if (stored === undefined) continue;
        this.#fromMs = Math.min(this.#fromMs, stored.dueMs);
        this.#setAlarm(stored.dueMs);
      }
      done?.();
    });
  }

  /** Returns the next due windows that are not in memory, and the time of the entry that follows them. */
  #findDue(nowMs: number): { readonly names: string[]; readonly nextMs: number } {
    const names: string[] = [];
    for (const [[, dueMs, , name]] of this.#journal.range([TABLES.rateDue], [TABLES.rateDue, this.#fromMs])) {
      if (Number(dueMs) > nowMs || names.length === SWEEP_COUNT_MAX) return { names, nextMs: Number(dueMs) };
      if (!this.#windows.has(String(name))) names.push(String(name));
    }
    return { names, nextMs: Number.POSITIVE_INFINITY };
  }

  /** Writes some due windows again, which deletes each of them or postpones its entry. */
  #sweep(): void {
    const nowMs = this.#nowMs;
    const probe = (): void => {
      for (const name of this.#findDue(nowMs).names) this.#journal.get(recordKey(name));
    };
    const sweep = (): void => {
      const { names, nextMs } = this.#findDue(nowMs);
      this.#fromMs = nextMs;
      for (const name of names) {
        const window = this.open(name, 0)!;
        this.#followQueue(window);
        this.#noteChanged(window);
        this.#idle.add(window);
      }
      this.#evict(() => {
        this.#alarmMs = Number.POSITIVE_INFINITY;
        this.#setAlarm(this.#fromMs);
      });
    };
    this.#options.reads.when(this, probe, sweep, () => this.#queues.isReady());
  }

  #setAlarm(dueMs: number): void {
    if (dueMs >= this.#alarmMs) return;
    this.#cancelAlarm?.();
    this.#alarmMs = dueMs;
    this.#cancelAlarm = this.#options.clock.alarm(dueMs, () => {
      // No other alarm is set until the sweep has ended.
      this.#alarmMs = Number.NEGATIVE_INFINITY;
      this.#sweep();
    });
  }
}

function recordKey(name: string): JournalKey {
  return [TABLES.rate, '', name];
}

function dueKey(dueMs: number, name: string): JournalKey {
  return [TABLES.rateDue, dueMs, '', name];
}
