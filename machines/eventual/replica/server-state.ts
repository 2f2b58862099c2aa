import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { WritePace } from '../../shared/write-pace.ts';
import { skipContents } from '../encoding/operations.ts';
import { RunReader, RunWriter } from '../encoding/run.ts';
import { VarintReader } from '../encoding/varint.ts';
import { type Context, contextOfWrite, NO_CONTEXT } from '../versions/causality.ts';
import type { Origin } from '../versions/origin.ts';
import type { Session } from '../versions/session.ts';
import { covers, mergeClocks, NO_CLOCK, type VectorClock, withCounter } from '../versions/vector-clock.ts';
import { VersionStore } from '../versions/version-store.ts';
import { NO_RANGES, type Ranges, WriteSet } from '../versions/write-set.ts';
import {
  corrupt,
  deleteLogRecord,
  deleteRedoRecord,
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

export interface ServerStateOptions {
  readonly origin: Origin;
  readonly records: ServerRecords;
  readonly store: JournalView;
  /** Whether the store is stale, so that its versions may have been deleted since it was written. */
  readonly isStoreOutdated?: boolean;
  readonly writeLogBytesMax: number;
  /** A run of local writes is closed when it reaches this size in bytes. */
  readonly runBytesMax: number;
  readonly cacheBytesMax?: number;
}

/**
 * The state of a server: its versions, the writes that it holds, and its write log. Changes are applied in
 * memory first. {@link write} and {@link takeRedo} return data for the journal, which the caller must persist
 * immediately. {@link packTaken} returns records for the store, which may be written later.
 */
export class ServerState {
  readonly origin: Origin;
  readonly held: WriteSet;
  /**
   * Writes whose versions came from a stale store or an unfinished transfer, so the writes that supersede
   * them may be missing. They do not count as held until {@link completeSync}.
   */
  #unconfirmed = new WriteSet();
  readonly versions: VersionStore;
  readonly log: WriteLog;
  readonly pace = new WritePace();
  readonly #runBytesMax: number;
  /**
   * The merged `order` clocks of all versions ever applied here. Local writes are ordered after this clock.
   * That makes the order transitive: a clock that covers a write also covers all predecessors of that write.
   */
  #seen: VectorClock;
  #counter: number;
  readonly #journal: ServerJournal;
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
  }[] = [];
  readonly #writer = new RunWriter();

  /** @throws SynodError `SYNOD_CORRUPT_RECORD` if a record is invalid. */
  constructor(options: ServerStateOptions) {
    const { origin, records, store } = options;
    this.origin = origin;
    this.#runBytesMax = options.runBytesMax;
    const stored = new WriteSet(records.stored?.held);
    this.held = options.isStoreOutdated === true ? new WriteSet() : stored;
    this.#seen = records.stored?.seen ?? NO_CLOCK;
    this.versions = new VersionStore(store, options.cacheBytesMax);
    const { origins, counters } = this.versions.index.notIn(stored);
    for (const [index, dotOrigin] of origins.entries()) this.#unconfirmed.add(dotOrigin, counters[index]!);
    this.#unconfirmed.addRanges(records.stored?.unsure ?? NO_RANGES);
    if (options.isStoreOutdated === true) this.#unconfirmed.addAll(stored);
    this.log = new WriteLog(options.writeLogBytesMax);
    this.#written = Math.max(records.written, records.stored?.written ?? 0);
    this.#isDirty = records.log.length + records.redo.length > 0;
    const isSameOrigin = records.origin === undefined || records.origin === origin;
    this.#journal = new ServerJournal(records, isSameOrigin);
    if (isSameOrigin) {
      for (const { first, run } of records.log) this.#replayLog(first, run);
      for (const { number, parts } of records.redo) this.#replayRedo(number, parts);
    } else {
      this.#carryOver(records);
    }
    this.#counter = this.held.upTo(origin);
    this.#unconfirmed = this.#unconfirmed.minus(this.held);
  }

  get [PRIVATE_STATE](): unknown {
    return [
      [this.#unconfirmed, this.#seen, this.#counter, this.#isDirty],
      [this.#journal, this.#written, this.#flushing],
    ];
  }

  /** Whether the server has versions that may have been superseded or deleted elsewhere. */
  get isUncertain(): boolean {
    return !this.#unconfirmed.isEmpty;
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

  get isTaking(): boolean {
    return this.#packing !== undefined;
  }

  get mayTake(): boolean {
    return this.#flushing.length < TRANSACTIONS_MAX;
  }

  /**
   * Applies client writes in order. The caller must have validated their encoded operations. Returns the runs
   * to persist and send, and each client's session after its writes.
   */
  write(writes: readonly { readonly operations: Uint8Array; readonly session: Session }[]): {
    readonly runs: readonly LoggedRun[];
    readonly sessions: readonly Session[];
  } {
    const runs: LoggedRun[] = [];
    const closeRun = () => {
      const last = this.#counter;
      const first = last - this.#writer.count + 1;
      runs.push({ first, last, run: this.#writer.take() });
    };
    let context = NO_CONTEXT;
    const sessions = writes.map(({ operations, session }) => {
      if (operations.byteLength === 0) return session;
      context = this.#contextOf(session, context);
      this.#seen = mergeClocks(this.#seen, session.order);
      const reader = new VarintReader(operations);
      while (reader.hasMore) {
        const start = reader.position;
        reader.skip(reader.next());
        skipContents(reader);
        this.#counter += 1;
        this.#writer.add(this.origin, this.#counter, context, reader.bytes, start, reader.position);
        if (this.#writer.size >= this.#runBytesMax) closeRun();
      }
      this.#seen = withCounter(this.#seen, this.origin, this.#counter);
      return { order: this.#seen, past: withCounter(session.past, this.origin, this.#counter) };
    });
    if (this.#writer.count > 0) closeRun();
    for (const logged of runs) {
      this.#apply(logged.run, true);
      this.log.add(logged);
      this.#journal.noteLog(logged);
    }
    this.#isDirty ||= runs.length > 0;
    return { runs, sessions };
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
    this.#apply(run, true);
    this.#addRedo(['entries', run]);
  }

  /** Applies versions from a transfer. They do not count as held until the transfer completes. */
  applyVersions(run: Uint8Array): void {
    this.#apply(run, false);
    this.#addRedo(['versions', run]);
  }

  /**
   * Completes a transfer, after which this server holds every write that the source held.
   *
   * If the source held a write but did not send its version, the version was superseded or deleted there. It
   * is deleted here too, unless this server already held the write. Unconfirmed versions that the source did
   * not hold count as held from now on.
   *
   * @param ranges The writes that the source held.
   * @param seen The source's `seen` clock.
   * @param received The writes whose versions the source sent.
   * @param isPartial The source may not know of all deletions, so unconfirmed versions stay unconfirmed.
   * @param isFull The source sent all its versions, so versions that this server holds are compared too.
   */
  completeSync(
    ranges: Ranges,
    seen: VectorClock,
    received: WriteSet,
    isPartial = false,
    isFull = false,
  ): void {
    const theirs = new WriteSet(ranges);
    const dropped = new WriteSet();
    const { origins, counters } = this.versions.index.notIn(isFull ? new WriteSet() : this.held);
    for (const [index, origin] of origins.entries()) {
      const counter = counters[index]!;
      if (theirs.has(origin, counter) && !received.has(origin, counter)) dropped.add(origin, counter);
    }
    if (!isPartial) theirs.addAll(this.#unconfirmed);
    this.#markHeld(theirs.ranges, seen, dropped.ranges);
    this.#addRedo(['held', theirs.ranges, seen, dropped.ranges]);
  }

  /**
   * Counts all unconfirmed versions as held. Call this only if no server has more data, so that nothing can
   * have superseded them.
   */
  confirmAll(): void {
    if (!this.isUncertain) return;
    const { ranges } = this.#unconfirmed;
    this.#markHeld(ranges, NO_CLOCK, NO_RANGES);
    this.#addRedo(['held', ranges, NO_CLOCK, NO_RANGES]);
  }

  /** Orders all future local writes after `seen`. */
  follow(seen: VectorClock): void {
    this.#markHeld(NO_RANGES, seen, NO_RANGES);
    this.#addRedo(['held', NO_RANGES, seen, NO_RANGES]);
  }

  /** Returns the journal records for the changes received from other servers since the last call. */
  takeRedo(): JournalWrite[] {
    return this.#journal.takeRedo();
  }

  /** Removes the tombstones that `stable` covers, and returns their count. */
  collect(stable: VectorClock): number {
    const collected = this.versions.collect(stable);
    this.#isDirty ||= collected > 0;
    return collected;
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
      unsure: this.#unconfirmed.ranges,
      written,
    });
    this.#flushing.push({ transaction, written, counter: this.#counter, redo: this.#journal.lastRedo });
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
    const firstKept = Math.min(this.log.first ?? Number.POSITIVE_INFINITY, flushed.counter + 1);
    return [
      selfRecord(this.origin, true, flushed.written),
      ...this.#journal.deleteBefore(flushed.redo, firstKept),
    ];
  }

  #markHeld(held: Ranges, seen: VectorClock, dropped: Ranges): void {
    this.held.addRanges(held);
    if (this.isUncertain) this.#unconfirmed = this.#unconfirmed.minus(this.held);
    this.#seen = mergeClocks(this.#seen, seen);
    for (const [origin, ...bounds] of dropped) {
      for (let at = 0; at < bounds.length; at += 2)
        for (let counter = bounds[at]!; counter <= bounds[at + 1]!; counter++)
          this.versions.drop(origin!, counter);
    }
  }

  #addRedo(part: Redo): void {
    this.#journal.addRedo(part);
    this.#isDirty = true;
  }

  /**
   * Returns the context for a session's next write. Reuses `last` if it is equal, because versions that share
   * a context object are encoded fastest.
   */
  #contextOf(session: Session, last: Context): Context {
    const next = contextOfWrite(session, this.origin, this.#seen);
    return isSame(next.order, last.order) && isSame(next.past, last.past) ? last : next;
  }

  #apply(run: Uint8Array, isHeld: boolean): void {
    this.versions.prefetch(run);
    const version = new RunReader(run);
    let context: Context | undefined;
    let origin: Origin = -1;
    let from = 0;
    let to = -1;
    const recordRange = () => {
      if (to < from) return;
      this.#seen = withCounter(this.#seen, origin, to);
      (isHeld ? this.held : this.#unconfirmed).add(origin, from, to);
    };
    while (version.next()) {
      if (version.context !== context) {
        context = version.context;
        this.#seen = mergeClocks(this.#seen, context.order);
      }
      if (version.origin !== origin || version.counter !== to + 1) {
        recordRange();
        origin = version.origin;
        from = version.counter;
      }
      to = version.counter;
      // Skip a write that is already held: its version is stored, was superseded, or was a tombstone that has
      // been collected.
      if (!this.held.has(origin, to)) this.versions.apply(version);
    }
    recordRange();
  }

  #replayLog(first: number, run: Uint8Array): void {
    let last = first - 1;
    let origin: Origin = -1;
    orCorrupt(`log ${first}`, () => {
      const version = new RunReader(run);
      while (version.next()) {
        last = version.counter;
        origin = version.origin;
      }
      this.#apply(run, true);
    });
    this.#journal.noteLog({ first, last });
    // Writes of an earlier incarnation stay out of the write log. They spread by anti-entropy.
    if (origin === this.origin) this.log.add({ first, last, run });
  }

  /**
   * Reapplies the journal's versions after the store was lost and the origin changed, before new records
   * reuse their keys. The versions do not count as held, because the lost store may have had versions that
   * superseded them.
   */
  #carryOver({ log, redo }: ServerRecords): void {
    for (const { first, run } of log) {
      orCorrupt(`log ${first}`, () => this.applyVersions(run));
      this.#journal.replace(deleteLogRecord(first));
    }
    for (const { number, parts } of redo) {
      orCorrupt(`redo ${number}`, () => {
        for (const part of parts) {
          if (part[0] === 'held') this.follow(part[2]);
          else this.applyVersions(part[1]);
        }
      });
      this.#journal.replace(deleteRedoRecord(number));
    }
  }

  #replayRedo(number: number, parts: readonly Redo[]): void {
    orCorrupt(`redo ${number}`, () => {
      for (const part of parts) {
        if (part[0] === 'held') this.#markHeld(part[1], part[2], part[3]);
        else this.#apply(part[1], part[0] === 'entries');
      }
    });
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

function isSame(a: VectorClock, b: VectorClock): boolean {
  return a.length === b.length && covers(a, b) && covers(b, a);
}
