import { estimateBytes } from '../../../actors/encoding/plain-data.ts';
import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { WritePace } from '../../shared/write-pace.ts';
import type { DotPair, ReadResults } from '../client-messages.ts';
import { skipContents } from '../encoding/operations.ts';
import { RunReader, RunWriter } from '../encoding/run.ts';
import { VarintReader } from '../encoding/varint.ts';
import type { SyncEnd } from '../messages.ts';
import { type Context, isCollectable, limitedContext, NO_CONTEXT } from '../versions/causality.ts';
import type { Origin } from '../versions/origin.ts';
import { PAST_RANGES_MAX, type Session } from '../versions/session.ts';
import {
  counterOf,
  covers,
  mergeClocks,
  NO_CLOCK,
  type VectorClock,
  withCounter,
  withoutOrigin,
} from '../versions/vector-clock.ts';
import { VersionStore } from '../versions/version-store.ts';
import { NO_RANGES, type Ranges, WriteSet } from '../versions/write-set.ts';
import {
  corrupt,
  deleteLogRecord,
  deleteRedoRecord,
  hasLostStore,
  logRecord,
  type Redo,
  type ServerRecords,
  selfRecord,
  stateRecord,
} from './records.ts';
import { ServerJournal } from './server-journal.ts';
import { type LoggedRun, WriteLog } from './write-log.ts';

/** Maximum number of store transactions in flight. */
const TRANSACTIONS_MAX = 64;

/** The share of the journal that changes may fill. The rest is for the last turn's changes, and for the overhead of records. */
const JOURNAL_SHARE = 0.25;

export interface ServerStateOptions {
  readonly origin: Origin;
  readonly records: ServerRecords;
  readonly store: JournalView;
  readonly writeLogBytesMax: number;
  /** A run of local writes is closed when it reaches this size in bytes. */
  readonly runBytesMax: number;
  readonly cacheBytesMax?: number;
  readonly journalBytesMax?: number | undefined;
}

/**
 * The state of a server: its versions, the writes that it holds, and its write log. Changes are applied in
 * memory first. {@link write} and {@link takeRedo} return data for the journal, which the caller must persist
 * immediately. {@link packTaken} returns records for the store, which may be written later.
 */
export class ServerState {
  readonly origin: Origin;
  /** The writes that this server has applied, or whose successors it has. The others compare their writes with this set. */
  readonly held: WriteSet;
  /** The held writes, and those of unfinished transfers. These have too many gaps to be worth a place in every receipt. */
  readonly applied: WriteSet;
  /** All members have acknowledged the local writes up to this counter. */
  acknowledged: number;
  readonly versions: VersionStore;
  readonly log: WriteLog;
  readonly pace = new WritePace();
  readonly #runBytesMax: number;
  /**
   * The merged `order` clocks of all versions ever applied here. Local writes are ordered after this clock.
   * That makes the order transitive: a clock that covers a write also covers all predecessors of that write.
   */
  #seen: VectorClock;
  /** Covers every tombstone that this server has removed, or that a comparison has replaced. `held` covers the floor. */
  #floor: VectorClock;
  /**
   * The part of the floor that may be concurrent with a stored put. Such a tombstone may have removed a put that would
   * win, so it may explain any value that a session reads.
   */
  #contested: VectorClock;
  /** What another server held when this one started without data, until {@link endCatchUp}. */
  #toCatchUp: VectorClock = NO_CLOCK;
  /** For each origin, the number of tombstones that the last {@link collect} kept for a missing write of that origin. */
  readonly #stuck = new Map<Origin, number>();
  /** The writes of other servers that {@link takeRedo} has not returned yet. */
  #unjournaled = new WriteSet();
  #counter: number;
  readonly #journal: ServerJournal;
  readonly #unstoredBytesMax: number;
  /** The part of the journal's `addedBytes` that is in the store. */
  #storedBytes = 0;
  #isDirty: boolean;
  /** The number of store transactions, including those in flight. */
  #written: number;
  #transaction = 0;
  /** The state record that ends the transaction being packed. */
  #packing: JournalWrite | undefined;
  #flushing: {
    readonly transaction: number;
    readonly written: number;
    readonly counter: number;
    readonly redo: number;
    readonly bytes: number;
  }[] = [];
  readonly #writer = new RunWriter();

  /** @throws SynodError `SYNOD_CORRUPT_RECORD` if a record is invalid. */
  constructor(options: ServerStateOptions) {
    const { origin, records, store } = options;
    this.origin = origin;
    this.#runBytesMax = options.runBytesMax;
    this.#unstoredBytesMax = (options.journalBytesMax ?? Number.POSITIVE_INFINITY) * JOURNAL_SHARE;
    const { stored } = records;
    this.held = new WriteSet(stored?.held);
    this.applied = new WriteSet(stored?.held);
    this.applied.addRanges(stored?.unsure ?? NO_RANGES);
    this.#seen = stored?.seen ?? NO_CLOCK;
    this.#floor = stored?.floor ?? NO_CLOCK;
    this.#contested = stored?.contested ?? NO_CLOCK;
    this.versions = new VersionStore(store, options.cacheBytesMax);
    // A state record without `unsure` does not list the writes of unfinished transfers.
    const { origins, counters } = this.versions.index.notIn(this.applied);
    for (const [index, dotOrigin] of origins.entries()) this.applied.add(dotOrigin, counters[index]!);
    this.log = new WriteLog(options.writeLogBytesMax);
    this.#written = Math.max(records.written, stored?.written ?? 0);
    this.#isDirty = records.log.length + records.redo.length > 0;
    const isSameOrigin = records.origin === undefined || records.origin === origin;
    this.#journal = new ServerJournal(records, isSameOrigin);
    if (isSameOrigin) {
      for (const { first, run } of records.log) this.#replayLog(first, run);
      for (const { number, parts } of records.redo)
        orCorrupt(`redo ${number}`, () => {
          for (const part of parts) this.#redo(part);
        });
    } else {
      this.#carryOver(records);
    }
    this.#counter = this.held.upTo(origin);
    // If the state record lacks `acknowledged`, the journal keeps exactly the writes that are not acknowledged.
    const acknowledged = stored?.acknowledged ?? (records.log[0]?.first ?? this.#counter + 1) - 1;
    this.acknowledged = (stored?.origin ?? origin) === origin ? Math.min(acknowledged, this.#counter) : 0;
  }

  get [PRIVATE_STATE](): unknown {
    return [
      [
        this.#seen,
        this.#floor,
        this.#contested,
        this.#toCatchUp,
        this.#stuck,
        this.#unjournaled,
        this.#counter,
        this.#isDirty,
      ],
      [this.#journal, this.#written, this.#flushing.map(({ bytes: _, ...flush }) => flush)],
    ];
  }

  get floor(): VectorClock {
    return this.#floor;
  }

  /** The clock that local writes are ordered after. */
  get seen(): VectorClock {
    return this.#seen;
  }

  /** The counter of the last local write. */
  get counter(): number {
    return this.#counter;
  }

  /** Whether there are changes that {@link takeRedo} has not returned yet. */
  get hasRedo(): boolean {
    return this.#journal.hasRedo;
  }

  /** Whether there are changes that are not part of a store transaction yet. */
  get isDirty(): boolean {
    return this.#isDirty;
  }

  /** Whether the server must accept no further changes until earlier ones are in the store. */
  get isJournalFull(): boolean {
    return this.#journal.addedBytes - this.#storedBytes > this.#unstoredBytesMax;
  }

  get isTaking(): boolean {
    return this.#packing !== undefined;
  }

  get mayTake(): boolean {
    return this.#flushing.length < TRANSACTIONS_MAX;
  }

  /**
   * Applies client writes in order. The caller must have validated their encoded operations. Returns the runs
   * to persist and send, and for each client a session that covers its writes.
   */
  write(writes: readonly { readonly operations: Uint8Array; readonly session: Session }[]): {
    readonly runs: readonly LoggedRun[];
    readonly sessions: readonly Session[];
  } {
    const runs: LoggedRun[] = [];
    const closeRun = () => {
      if (this.#writer.count === 0) return;
      const logged = {
        first: this.#counter - this.#writer.count + 1,
        last: this.#counter,
        run: this.#writer.take(),
      };
      this.#apply(logged.run, true);
      this.log.add(logged);
      this.#journal.noteLog(logged);
      runs.push(logged);
    };
    let context = NO_CONTEXT;
    const sessions = writes.map(({ operations, session }) => {
      if (operations.byteLength === 0) return session;
      this.#seen = mergeClocks(this.#seen, session.order);
      const order = withoutOrigin(this.#seen, this.origin);
      const isLimited = this.#isLimited(session, order);
      // A limit must cover what the key's earlier versions supersede, and those may still be in the writer.
      if (isLimited && context.limit.length === 0) closeRun();
      if (!isLimited) context = reuse(context, { order, limit: NO_CLOCK });
      const held = isLimited ? this.held.clock : NO_CLOCK;
      const first = this.#counter + 1;
      const reader = new VarintReader(operations);
      while (reader.hasMore) {
        const start = reader.position;
        const keyStart = reader.skip(reader.next());
        if (isLimited) {
          const siblings = this.versions.siblingsOf(
            reader.bytes.toString(undefined, keyStart, reader.position),
          );
          context = reuse(context, limitedContext(this.origin, order, held, siblings));
        }
        skipContents(reader);
        this.#counter += 1;
        this.#writer.add(this.origin, this.#counter, context, reader.bytes, start, reader.position);
        if (this.#writer.size >= this.#runBytesMax) closeRun();
      }
      this.#seen = withCounter(this.#seen, this.origin, this.#counter);
      return { order: this.#seen, past: [[this.origin, first, this.#counter]] };
    });
    closeRun();
    this.#isDirty ||= runs.length > 0;
    return { runs, sessions };
  }

  /**
   * Reads keys for a session, until their values exceed `bytesMax`. Returns at least one value, and the session after
   * the reads. `isJournaled` is false if the results depend on writes that {@link takeRedo} has not returned yet.
   */
  read(
    keys: readonly string[],
    before: Ranges,
    bytesMax: number,
  ): ReadResults & { readonly isJournaled: boolean } {
    const values: unknown[] = [];
    const puts: DotPair[][] = [];
    const past = new WriteSet(before);
    let order = NO_CLOCK;
    let bytes = 0;
    for (const key of keys) {
      const shown = this.versions.read(key);
      bytes += estimateBytes(shown.value);
      if (bytes > bytesMax && values.length > 0) break;
      values.push(shown.value);
      puts.push(shown.puts.map(({ origin, counter }) => [origin, counter]));
      order = mergeClocks(order, shown.order);
      for (const { origin, counter } of shown.dependencies) past.add(origin, counter);
    }
    past.fillGaps(PAST_RANGES_MAX, this.applied);
    // Any of the removed tombstones may be the reason why a key has no value.
    const floor = values.includes(undefined) ? this.#floor : this.#contested;
    // The session's next writes must win over the puts that those tombstones have superseded.
    const session = { order: floor.length === 0 ? order : this.#seen, past: past.ranges };
    past.addClock(floor);
    const isJournaled = this.#unjournaled.isEmpty || this.#unjournaled.meet(past).isEmpty;
    return {
      values,
      puts,
      session,
      applied: this.applied.clock,
      floor,
      contested: this.#contested,
      isJournaled,
    };
  }

  /** Returns the journal records for runs of local writes. */
  logRecords(runs: readonly LoggedRun[]): JournalWrite[] {
    return runs.map(({ first, run }) => logRecord(first, run));
  }

  /**
   * Applies another server's writes, which count as held from now on. The run must have passed
   * `checkRun`.
   */
  applyEntries(run: Uint8Array): void {
    this.#change(['entries', run]);
  }

  /** Applies versions from a transfer. They do not count as held until the transfer completes. */
  applyVersions(run: Uint8Array): void {
    this.#change(['versions', run]);
  }

  /**
   * Completes a transfer, after which this server holds every write that the source held. Returns whether it has
   * deleted any version.
   *
   * @param named The writes whose versions the source has sent or named. In a comparison, the source's other writes
   * were superseded or deleted there.
   */
  completeSync({ held, seen, floor }: SyncEnd, named: WriteSet): boolean {
    const dropped = new WriteSet();
    if (floor !== undefined) {
      const theirs = new WriteSet(held);
      const { origins, counters } = this.versions.index.notIn(named);
      for (const [index, origin] of origins.entries())
        if (theirs.has(origin, counters[index]!)) dropped.add(origin, counters[index]!);
    }
    this.endCatchUp();
    this.#change(['held', held, seen, dropped.ranges, floor ?? NO_CLOCK]);
    return !dropped.isEmpty;
  }

  /** Counts the writes of unfinished transfers as held, except those that a later transfer can complete. */
  holdAppliedExcept(available: WriteSet): void {
    const rest = this.applied.minus(this.held).minus(available);
    if (!rest.isEmpty) this.#change(['held', rest.ranges, NO_CLOCK, NO_RANGES, NO_CLOCK]);
  }

  /**
   * Orders all future local writes after `seen`. Until this server has fetched `held`, its writes also supersede the
   * versions that it lacks.
   */
  follow(seen: VectorClock, held: VectorClock): void {
    this.#toCatchUp = mergeClocks(this.#toCatchUp, held);
    this.#change(['held', NO_RANGES, seen, NO_RANGES, NO_CLOCK]);
  }

  /** Notes that this server has fetched what it can, even if that is less than {@link follow} has announced. */
  endCatchUp(): void {
    this.#toCatchUp = NO_CLOCK;
  }

  /** Returns the journal records for the changes received from other servers since the last call. */
  takeRedo(): JournalWrite[] {
    this.#unjournaled = new WriteSet();
    return this.#journal.takeRedo();
  }

  /**
   * Removes the tombstones that `upTo` covers. Returns the number of tombstones that a higher clock would not remove
   * either, because their key `isPinned` or they supersede a write that this server lacks.
   */
  collect(upTo: VectorClock, isPinned: (key: string) => boolean): number {
    let uncollectable = 0;
    this.#stuck.clear();
    for (const tombstone of this.versions.eachTombstone()) {
      const { origin, counter, key, superseded } = tombstone;
      if (!isCollectable(tombstone, superseded, this.held)) {
        uncollectable += 1;
        this.#countStuck(superseded);
      } else if (isPinned(key)) {
        uncollectable += 1;
      } else if (counter <= counterOf(upTo, origin)) {
        this.versions.drop(origin, counter);
        this.#floor = withCounter(this.#floor, origin, counter);
        if (this.versions.hasValue(key)) this.#contested = withCounter(this.#contested, origin, counter);
        this.#isDirty = true;
      }
    }
    return uncollectable;
  }

  /** Returns how many tombstones wait for an origin of which this server also lacks a write in a session's past. */
  stuckBehind(past: Ranges): number {
    let most = 0;
    for (const ranges of past) {
      const count = this.#stuck.get(ranges[0]!) ?? 0;
      if (count > most && !this.applied.includesRanges([ranges])) most = count;
    }
    return Math.min(most, this.versions.tombstones);
  }

  #countStuck(superseded: VectorClock): void {
    for (let at = 0; at < superseded.length; at += 2) {
      const origin = superseded[at]!;
      if (this.held.upTo(origin) < superseded[at + 1]!)
        this.#stuck.set(origin, (this.#stuck.get(origin) ?? 0) + 1);
    }
  }

  /** Starts a store transaction with all unwritten changes. */
  beginTaking(): void {
    const transaction = ++this.#transaction;
    const written = ++this.#written;
    this.versions.records.beginTaking(transaction);
    this.#packing = stateRecord({
      held: this.held.ranges,
      seen: this.#seen,
      origin: this.origin,
      unsure: this.applied.minus(this.held).ranges,
      written,
      floor: this.#floor,
      contested: this.#contested,
      acknowledged: this.acknowledged,
    });
    const { lastRedo: redo, addedBytes: bytes } = this.#journal;
    this.#flushing.push({ transaction, written, counter: this.#counter, redo, bytes });
    this.#isDirty = false;
    this.pace.reset();
  }

  /**
   * Packs about `bytesMax` more bytes of the current transaction. Returns its writes once it is complete,
   * otherwise undefined.
   */
  packTaken(bytesMax = Number.POSITIVE_INFINITY): JournalWrite[] | undefined {
    const state = this.#packing;
    const { isDone, write } = this.versions.records.packTaken(bytesMax);
    if (state === undefined || !isDone) return undefined;
    this.#packing = undefined;
    return write === undefined ? [state] : [write, state];
  }

  /**
   * Marks the oldest store transaction as durable. Returns journal writes that record this and delete
   * obsolete records.
   */
  persisted(): JournalWrite[] {
    const flushed = this.#flushing.shift();
    if (flushed === undefined) return [];
    this.versions.records.persisted(flushed.transaction);
    this.#storedBytes = flushed.bytes;
    return [
      selfRecord(this.origin, true, flushed.written),
      ...this.#journal.deleteBefore(flushed.redo, flushed.counter + 1),
    ];
  }

  /** Applies a change from other servers, and queues it for the journal. */
  #change(part: Redo): void {
    this.#redo(part, this.#unjournaled);
    this.#journal.addRedo(part);
    this.#isDirty = true;
  }

  /** Applies a change from other servers, and adds its writes to `changed`. */
  #redo(part: Redo, changed?: WriteSet): void {
    if (part[0] !== 'held') {
      this.#apply(part[1], part[0] === 'entries', changed);
      return;
    }
    const [, held, seen, dropped, floor] = part;
    for (const writes of [this.held, this.applied, changed]) writes?.addRanges(held);
    this.#seen = mergeClocks(this.#seen, seen);
    this.#floor = mergeClocks(this.#floor, floor);
    this.#contested = mergeClocks(this.#contested, floor);
    for (const [origin, ...bounds] of dropped) {
      for (let at = 0; at < bounds.length; at += 2)
        for (let counter = bounds[at]!; counter <= bounds[at + 1]!; counter++)
          this.versions.drop(origin!, counter);
    }
  }

  /**
   * Returns whether a session's next write needs a {@link limitedContext}. A write must supersede the versions that this
   * server lacks only if its session may know them, or if this server has just started without data.
   */
  #isLimited({ past }: Session, order: VectorClock): boolean {
    if (this.held.covers(order) || !this.held.covers(this.#toCatchUp)) return false;
    return this.applied.includesRanges(past);
  }

  #apply(run: Uint8Array, isHeld: boolean, changed?: WriteSet): void {
    this.versions.prefetch(run);
    const version = new RunReader(run);
    let context: Context | undefined;
    let followsFloor = true;
    let origin: Origin = -1;
    let from = 0;
    let to = -1;
    const recordRange = () => {
      if (to < from) return;
      this.#seen = withCounter(this.#seen, origin, to);
      this.applied.add(origin, from, to);
      changed?.add(origin, from, to);
      if (isHeld) this.held.add(origin, from, to);
    };
    while (version.next()) {
      if (version.context !== context) {
        context = version.context;
        this.#seen = mergeClocks(this.#seen, context.order);
        followsFloor = covers(context.order, withoutOrigin(this.#floor, version.origin));
      }
      if (version.origin !== origin || version.counter !== to + 1) {
        recordRange();
        origin = version.origin;
        from = version.counter;
      }
      to = version.counter;
      // The version of an applied write is stored, was superseded, or was a tombstone that has been removed.
      if (this.applied.has(origin, to)) continue;
      this.versions.apply(version);
      if (!followsFloor && !version.isTombstone) this.#contested = this.#floor;
    }
    recordRange();
  }

  #replayLog(first: number, run: Uint8Array): void {
    let last = first - 1;
    orCorrupt(`log ${first}`, () => {
      for (const version = new RunReader(run); version.next();) last = version.counter;
      this.#apply(run, true);
    });
    this.#journal.noteLog({ first, last, run });
  }

  /**
   * Journals all changes again after the origin has changed, before new records reuse their keys. If the store was lost,
   * the end of a transfer no longer counts, because the store may have had the versions of that transfer.
   */
  #carryOver(records: ServerRecords): void {
    for (const { first, run } of records.log) {
      orCorrupt(`log ${first}`, () => this.applyEntries(run));
      this.#journal.replace(deleteLogRecord(first));
    }
    for (const { number, parts } of records.redo) {
      orCorrupt(`redo ${number}`, () => {
        for (const part of parts) {
          if (part[0] === 'held' && hasLostStore(records)) this.follow(part[2], NO_CLOCK);
          else this.#change(part);
        }
      });
      this.#journal.replace(deleteRedoRecord(number));
    }
  }
}

/**
 * Calls `read`.
 * @throws SynodError `SYNOD_CORRUPT_RECORD`, naming the record, if `read` throws.
 */
function orCorrupt(record: string, read: () => void): void {
  try {
    read();
  } catch (cause) {
    throw corrupt(record, cause);
  }
}

/** Returns `last` if it equals `next`, because versions that share a context object are encoded fastest. */
function reuse(last: Context, next: Context): Context {
  return isSame(next.order, last.order) && isSame(next.limit, last.limit) ? last : next;
}

function isSame(a: VectorClock, b: VectorClock): boolean {
  return a.length === b.length && covers(a, b) && covers(b, a);
}
