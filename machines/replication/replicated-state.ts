import { SHOWN } from '../../actors/core/inspection/inspection.ts';
import type { ProgramContext } from '../../actors/core/program.ts';
import { unpack } from '../../actors/encoding/codec.ts';
import { estimateBytes } from '../../actors/encoding/plain-data.ts';
import type { Journal, JournalWrite } from '../../actors/storage/journal.ts';
import { listResults } from '../shared/refusal.ts';
import { Agreement } from './agreement/agreement.ts';
import type { ReplicaDigests } from './agreement/replica-digests.ts';
import type { Application, ReadableState } from './application/application.ts';
import { Applications } from './application/applications.ts';
import type { DirectAccess } from './application/direct-access.ts';
import type { KnownApplications } from './application/known-applications.ts';
import type { SlotOrigin } from './application/operation-ambient.ts';
import { BadChunkError } from './errors.ts';
import { FORMAT, formatOf } from './primary/journal-operations.ts';
import { bytesOf } from './sessions/batch.ts';
import type { Outcome } from './sessions/client-messages.ts';
import {
  type Chunk,
  type ChunkNumbers,
  decodeChunk,
  decodeIfOperations,
  isLegacySession,
  scanChunk,
  stampOfSlot,
} from './sessions/command.ts';
import { DISCARDED, resultOf, SessionTable } from './sessions/session-table.ts';
import type { ReplicaSettings } from './settings.ts';
import { arrivingRecords } from './snapshots/make-room.ts';
import { type SnapshotChunk, type SnapshotCursor, SnapshotSource } from './snapshots/snapshot.ts';
import { clearGeneration, generationsIn, SnapshotInstall } from './snapshots/snapshot-install.ts';
import {
  decodeHeader,
  EMPTY_HEADER,
  encodeHeader,
  HEADER_KEY,
  type Restored,
  sessionKey,
  sessionPrefix,
} from './state-records.ts';
import type { ApplicationVersions } from './versions/application-versions.ts';
import { CodeCheck } from './versions/code-check.ts';
import { ReplayCheck } from './versions/replay-check.ts';
import type { ChangeFeeds } from './watches/change-feeds.ts';

/** Maximum number of store transactions being written concurrently. */
export const TRANSACTIONS_MAX = 256;

/** The approximate maximum size of the results of one slot. Further results are reported as discarded. */
const SLOT_RESULT_BYTES_MAX = 256 * 1024 * 1024;

/** Leaves room for the positions above it among the safe integers, even if a leader's date is centuries ahead. */
const RESTORE_FLOOR_MAX = 2 ** 53 - 2 ** 50;

/**
 * The state machine of a replicated log: applications, client sessions and the applied index. Changes are
 * made in memory and written behind, in transactions that include the applied index. The same slots produce
 * the same state and outcomes on every replica.
 *
 * The caller must write the transactions in the order in which they are returned.
 */
export class ReplicatedState {
  /** Whether this replica's data agrees with that of the others. It is local to the node, and not replicated. */
  readonly agreement: Agreement;
  readonly #journal: Journal;
  readonly #applications: Applications;
  /** The applications that have a program, and may therefore raise the format of this node's data. */
  readonly #programs: readonly string[];
  readonly #raiseFormat: ProgramContext['raiseFormat'];
  readonly replayCheck: ReplayCheck;
  readonly codeCheck: CodeCheck;
  #restored: Restored | undefined;
  #sessions = new SessionTable();
  #generation = 0;
  /** The highest generation that has been used since the start, or that was on disk then. */
  #lastGeneration = 0;
  #applied = 0;
  #anchor: unknown = null;
  #durable = 0;
  #untakenBytes = 0;
  /** The size of the results of the current slot. */
  #resultBytes = 0;
  /** The transactions being written, oldest first. */
  #flushing: { readonly transaction: number; readonly applied: number; readonly logBytes: number }[] = [];
  #lastTransaction = 0;
  /** The transaction being encoded. */
  #taking: { readonly writes: JournalWrite[]; readonly header: Uint8Array } | undefined;
  /** Generations of records to delete, left over from before a snapshot or from an aborted installation. */
  readonly #outdated = new Set<number>();
  #install: SnapshotInstall | undefined;
  #switching = false;
  /** Whether a replay has made changes that are not part of a transaction yet. */
  #hasReplayed = false;
  /** The last transaction with changes of a replay. */
  #replayTransaction = 0;

  /**
   * Loads the durable state.
   * @throws CorruptRecordError or TypeError if a record is corrupt.
   */
  constructor(
    journal: Journal,
    applications: readonly Application[],
    raiseFormat?: ProgramContext['raiseFormat'],
    discardDeferredUntil?: ReplicaSettings['discardDeferredUntil'],
    replayWithVersion?: ReplicaSettings['replayWithVersion'],
  ) {
    this.#programs = applications.flatMap(({ name, program }) => (program === undefined ? [] : name));
    this.#raiseFormat = raiseFormat;
    this.#journal = journal;
    this.#applications = new Applications(journal, applications, discardDeferredUntil, replayWithVersion);
    this.replayCheck = new ReplayCheck(this.#applications);
    this.codeCheck = new CodeCheck(applications, this.code);
    this.agreement = new Agreement(applications, this.digests);
    this.#load();
  }

  get [SHOWN](): unknown {
    return { applied: this.#applied, durable: this.#durable, data: this.#applications };
  }

  /** The index of the last applied slot, or 0 if there is none. */
  get applied(): number {
    return this.#applied;
  }

  /** The protocol's metadata for the {@link applied} index, or null if there is none. */
  get anchor(): unknown {
    return this.#anchor;
  }

  /** The last applied index whose state is on disk. */
  get durable(): number {
    return this.#durable;
  }

  /** The approximate size of the writes that {@link takeDirty} would return. */
  get dirtyBytes(): number {
    return this.#sessions.dirtyBytes + this.#applications.dirtyBytes;
  }

  /** The transactions being written, oldest first, each with the size of its slots in the log. */
  get flushing(): readonly { readonly logBytes: number }[] {
    return this.#flushing;
  }

  /** The number of applied slots that are not part of a transaction yet. The log must retain them. */
  get untakenSlots(): number {
    return this.#applied - this.#taken();
  }

  /**
   * The size of the {@link untakenSlots} in the log. {@link dirtyBytes} may be much smaller if keys are
   * overwritten.
   */
  get untakenBytes(): number {
    return this.#untakenBytes;
  }

  /**
   * Applies the next slot, and returns one outcome per chunk, in order. The slot must have no {@link blockerOf}.
   * @param anchor The protocol's metadata for this index. It must be plain data, and is stored and sent with
   * the state.
   * @throws if the journal cannot be read. The node must then stop.
   */
  apply(index: number, chunks: readonly Uint8Array[], anchor: unknown = null): Outcome[] {
    if (index !== this.#applied + 1)
      throw new Error(`cannot apply slot ${index} after slot ${this.#applied}`);
    if (this.#switching) throw new Error(`cannot apply slot ${index} while switching to a snapshot`);
    if (this.isReplaying) throw new Error(`cannot apply slot ${index} before the deferred operations`);
    this.#applied = index;
    this.#anchor = anchor;
    this.#untakenBytes += bytesOf(chunks);
    this.#resultBytes = 0;
    const origin = this.#beginSlot(chunks);
    const outcomes = chunks.map((chunk) => this.#applyChunk(origin, chunk));
    this.#endSlot();
    this.#applications.endSlot(index);
    this.replayCheck.endSlot(index);
    return outcomes;
  }

  /**
   * Returns an application that has an operation in the next slot, and whose version in force this replica lacks, or whose
   * code differs from the one that may have applied the slot before.
   */
  blockerOf(chunks: readonly Uint8Array[]): string | undefined {
    const { missing } = this.code;
    if (missing.length === 0 && this.codeCheck.own.length === 0) return undefined;
    const unconfirmed = this.codeCheck.unconfirmedIn(this.#applied + 1, chunks);
    return [...missing, ...unconfirmed.filter((name) => !this.replayCheck.covers(name))].find((name) =>
      chunks.some((chunk) => this.known.hasAny(chunk, [name]) && !this.#mayAdopt(name, chunk)),
    );
  }

  /** Whether the cluster may have been restored from a backup, and not have logged its floor. That is unknown without data. */
  get mayAwaitFloor(): boolean {
    return this.#applied === 0 || this.#restored?.awaitsFloor === true;
  }

  /** The versions in force, and the code that this replica has for them. */
  get code(): ApplicationVersions {
    return this.#applications.code;
  }

  /** Whether deferred operations must be replayed before the next slot is applied, or a query is answered. */
  get isReplaying(): boolean {
    return this.#applications.isReplaying;
  }

  /** Whether a replay has ended, and its last changes are not part of a transaction yet. */
  get hasUntakenReplay(): boolean {
    return this.#hasReplayed && !this.isReplaying;
  }

  /** Whether a replay is running, or its changes are not on disk yet. */
  get hasUnsavedReplay(): boolean {
    const isFlushing = this.#flushing.some(({ transaction }) => transaction === this.#replayTransaction);
    return this.isReplaying || this.#hasReplayed || isFlushing;
  }

  /** Replays the deferred operations of one slot, and returns their number. The applied index does not change. */
  replayNext(): number {
    const application = this.#applications.replaying!;
    const count = this.#applications.replayNext();
    this.#hasReplayed = true;
    this.#endSlot();
    this.replayCheck.endDeferredSlot(application);
    return count;
  }

  /** The number of deferred operations of each application that has any. */
  get deferred(): [application: string, count: number][] {
    return this.#applications.deferred.map(([application, first, end]) => [application, end - first]);
  }

  /** @throws UnknownApplicationError, or any error that the application throws. */
  query(application: string, query: unknown): unknown {
    return this.#applications.query(application, query);
  }

  /** The writes that clients watch. */
  get feeds(): ChangeFeeds {
    return this.#applications.feeds;
  }

  /** The applications that this replica has. */
  get known(): KnownApplications {
    return this.#applications.known;
  }

  /** The applications for which an operation was deferred since this replica started. */
  get absent(): string[] {
    return this.#applications.absent;
  }

  /** The digests for detecting divergence from other replicas. */
  get digests(): ReplicaDigests {
    return this.#applications.digests;
  }

  /**
   * Returns a view of the application's data. Do not retain it, because installing a snapshot replaces it.
   */
  reader(application: string): ReadableState {
    return this.#applications.reader(application);
  }

  /**
   * Returns the application's fast path, if any. Do not retain it, because installing a snapshot replaces it.
   */
  directAccess(application: string): DirectAccess | undefined {
    return this.#applications.directAccess(application);
  }

  /**
   * Returns the total number of operations that the application has applied. At a given index, it is the same
   * on every replica.
   */
  version(application: string): number {
    return this.#applications.version(application);
  }

  /**
   * Begins a transaction with all unwritten changes and the applied index. Call {@link packTaken} to encode
   * it. Returns false if there are no changes, another transaction is being encoded, or
   * {@link TRANSACTIONS_MAX} are being written.
   */
  beginTaking(): boolean {
    if (!this.mayTake) return false;
    const transaction = ++this.#lastTransaction;
    this.#flushing.push({ transaction, applied: this.#applied, logBytes: this.#untakenBytes });
    this.#untakenBytes = 0;
    if (this.#hasReplayed) this.#replayTransaction = transaction;
    this.#hasReplayed = false;
    const generation = this.#generation;
    const writes: JournalWrite[] = [...this.#outdated].flatMap(clearGeneration);
    this.#outdated.clear();
    writes.push(...this.agreement.takeUnsaved());
    for (const [session, value] of this.#sessions.takeDirty()) {
      writes.push({ key: sessionKey(generation, session), value });
    }
    this.#applications.beginTaking(transaction);
    this.#taking = { writes, header: this.#encodeHeader() };
    return true;
  }

  /**
   * Encodes up to about `bytesMax` of the current transaction. Returns its writes once it is complete, and
   * undefined until then.
   */
  packTaken(bytesMax = Number.POSITIVE_INFINITY): JournalWrite[] | undefined {
    const taking = this.#taking;
    if (taking === undefined || !this.#applications.packTaken(taking.writes, bytesMax)) return undefined;
    this.#taking = undefined;
    // The header goes last, so a reader that sees it also sees all of its records.
    return [...taking.writes, { key: HEADER_KEY, value: taking.header }];
  }

  /** Whether a transaction has begun but is not fully encoded. */
  get isTaking(): boolean {
    return this.#taking !== undefined;
  }

  /** Returns all unwritten changes as one transaction, or undefined if {@link beginTaking} returns false. */
  takeDirty(): JournalWrite[] | undefined {
    return this.beginTaking() ? this.packTaken() : undefined;
  }

  /** Whether there are changes that are not part of a transaction yet. */
  get isDirty(): boolean {
    if (this.agreement.isUnsaved) return true;
    return this.#applied > this.#taken() || this.#outdated.size > 0 || this.#hasReplayed;
  }

  /** Whether another transaction may begin. */
  get mayTake(): boolean {
    if (this.replayCheck.isPending && this.untakenSlots > 0) return false;
    if (this.replayCheck.isCheckingDeferred) return false;
    return this.isDirty && !this.isTaking && this.#flushing.length < TRANSACTIONS_MAX && !this.#switching;
  }

  /** Records that the oldest pending transaction is on disk. */
  persisted(): void {
    const flushed = this.#flushing.shift();
    if (flushed === undefined) throw new Error('persisted() was called with no transaction pending');
    this.#durable = flushed.applied;
    this.#applications.persisted(flushed.transaction);
  }

  /** Opens a snapshot of the current durable state, for a lagging replica. */
  openSnapshot(): SnapshotSource {
    return new SnapshotSource(this.#journal);
  }

  /**
   * Starts to install a snapshot of a later index, aborting any installation in progress. Returns writes, which need a
   * transaction of their own, because the store may have no room for the first piece.
   */
  beginInstall(index: number): JournalWrite[] {
    if (index <= this.#applied)
      throw new Error(`cannot install a snapshot at index ${index}: ${this.#applied} is already applied`);
    this.abortInstall();
    this.#install = new SnapshotInstall(index, this.newGeneration(this.#generation));
    return arrivingRecords(this.#journal, index);
  }

  /**
   * Returns a generation after `current` for a snapshot. No generation is used twice, because the transaction that
   * deletes an abandoned one can reach the disk after the pieces of a later snapshot.
   */
  newGeneration(current: number): number {
    this.#lastGeneration = Math.max(this.#lastGeneration, current) + 1;
    return this.#lastGeneration;
  }

  /** The index of the snapshot that is being installed. */
  get installing(): number | undefined {
    return this.#install?.index;
  }

  /**
   * The cursor of the next piece to request: null for the first piece, or undefined if no piece is needed.
   */
  get installCursor(): SnapshotCursor | null | undefined {
    return this.#install === undefined || this.#install.complete ? undefined : this.#install.next;
  }

  /**
   * Returns the writes for a piece, each of which may be persisted separately. Returns none for a duplicate
   * piece.
   * @throws CorruptSnapshotError if the piece is corrupt or out of order. It can be requested again.
   */
  install(chunk: SnapshotChunk): JournalWrite[] {
    const writes = this.#currentInstall().take(chunk);
    for (const write of writes)
      if ('key' in write && write.key[3] === FORMAT && this.#programs.includes(String(write.key[2])))
        this.#raiseFormat?.(formatOf(unpack(write.value!)));
    return writes;
  }

  /**
   * Returns the transaction that switches to the snapshot. Call this after the last piece, and apply no slot
   * until {@link installed}.
   */
  finishInstall(): JournalWrite[] {
    const install = this.#currentInstall();
    if (install.index <= this.#applied)
      throw new Error('cannot switch to a snapshot that the applied index has already reached');
    const writes = [...this.agreement.resetWrites, ...install.finish()];
    this.#switching = true;
    // Drop the transaction being encoded. The snapshot includes its changes.
    if (this.isTaking) this.#flushing.pop();
    this.#taking = undefined;
    return writes;
  }

  /** Loads the new state, once the transaction from {@link finishInstall} is on disk. */
  installed(): void {
    if (!this.#switching) throw new Error('installed() was called before finishInstall()');
    this.#switching = false;
    this.#install = undefined;
    this.#load();
  }

  /** Aborts the installation, if any. Must not be called after {@link finishInstall}. */
  abortInstall(): void {
    if (this.#switching) throw new Error('cannot abort an installation while switching to its snapshot');
    if (this.#install !== undefined) this.#outdated.add(this.#install.generation);
    this.#install = undefined;
  }

  /** Returns the last slot that is part of a transaction. */
  #taken(): number {
    return this.#flushing.at(-1)?.applied ?? this.#durable;
  }

  /** Returns whether a chunk's operations may adopt a version that was not in force for them. */
  #mayAdopt(application: string, chunk: Uint8Array): boolean {
    if (this.code.inForce(application) !== null) return false;
    if (this.replayCheck.covers(application)) return true;
    const session = decodeIfOperations(chunk)?.session;
    return session === undefined || isLegacySession(session);
  }

  /** Returns whether 0.5.0 or an earlier release may have applied an operation. None of them has seen a switch. */
  #isLegacy(session: number, application: string): boolean {
    return isLegacySession(session) && this.code.inForce(application) === null;
  }

  /** The date is a floor for any cluster that has applied less than a million operations per second. */
  #beginSlot(chunks: readonly Uint8Array[]): SlotOrigin {
    const chunk = stampOfSlot(chunks);
    if (chunk !== undefined && this.#restored?.awaitsFloor) {
      const floor = Math.max(this.#restored.floor, Math.min(1000 * chunk.timeMs, RESTORE_FLOOR_MAX));
      this.#restored = { floor, awaitsFloor: false };
    }
    const stamp = chunk && { timeMs: chunk.timeMs, seed: chunk.seed };
    return { slot: this.#applied, stamp, restoreFloor: this.#restored?.floor ?? 0 };
  }

  #endSlot(): void {
    this.digests.endSlot(this.#applied);
    for (const name of this.#programs) this.#raiseFormat?.(formatOf(this.reader(name).get(FORMAT)));
  }

  #currentInstall(): SnapshotInstall {
    if (this.#install === undefined || this.#switching) throw new Error('no snapshot is being installed');
    return this.#install;
  }

  #applyChunk(origin: SlotOrigin, bytes: Uint8Array): Outcome {
    const scanned = scanChunk(bytes);
    if (scanned !== undefined) {
      const { application, reader, starts } = scanned;
      const isLegacy = this.#isLegacy(scanned.session, application);
      const apply = (position: number) => {
        reader.position = starts[position]!;
        return this.#applications.apply(origin, isLegacy, application, reader.value());
      };
      return this.#applyOperations(scanned, starts.length, apply, (position) =>
        this.#applications.putFrom(origin, scanned, position),
      );
    }
    let chunk: Chunk;
    try {
      chunk = decodeChunk(bytes);
    } catch (error) {
      // The chunk is in every replica's log, so throwing would crash all replicas again after each restart.
      if (error instanceof BadChunkError) return { kind: 'malformed', error: error.message };
      throw error;
    }
    if (chunk.kind === 'operations') {
      const { session, operations } = chunk;
      return this.#applyOperations(chunk, operations.length, (position) => {
        const named = operations[position]!;
        return this.#applications.apply(origin, this.#isLegacy(session, named[0]), ...named);
      });
    }
    if (chunk.kind === 'barrier') return chunk;
    if (chunk.kind === 'stamp') return { kind: 'stamp' };
    if (chunk.kind === 'switch') {
      this.code.noteSwitch(chunk);
      return { kind: 'switch' };
    }
    if (chunk.kind === 'close') {
      this.#sessions.close(chunk.session);
      return { kind: 'closed', session: chunk.session };
    }
    return { kind: 'opened', nonce: chunk.nonce, session: this.#sessions.open(chunk.offset) };
  }

  #applyOperations(
    { session: number, first, acknowledged }: ChunkNumbers,
    count: number,
    apply: (position: number) => unknown,
    putFrom = (position: number) => position,
  ): Outcome {
    const session = this.#sessions.use(number);
    if (session === undefined) return { kind: 'expired', session: number };
    this.#sessions.acknowledge(session, acknowledged);
    if (acknowledged > session.last) return this.#expireSetBack(number);
    const expected = session.last + 1;
    if (first > expected) return { kind: 'gap', session: number, expected };
    const results = new Array<unknown>(count);
    for (let position = 0; position < count; position++) {
      const isRepeated = first + position < expected;
      const end = isRepeated ? position : putFrom(position);
      if (end > position) {
        this.#sessions.keepMany(session, true, end - position);
        this.#resultBytes += (end - position) * estimateBytes(true);
        while (position < end) results[position++] = true;
        if (end === count) break;
      }
      const result = isRepeated ? resultOf(session, first + position) : apply(position);
      if (!isRepeated) this.#sessions.keep(session, result);
      this.#resultBytes += estimateBytes(result);
      results[position] = this.#resultBytes > SLOT_RESULT_BYTES_MAX ? DISCARDED : result;
    }
    return { kind: 'results', session: number, first, ...listResults(results, 'caller') };
  }

  /**
   * Ends a session whose client has results of operations that this state lacks, because the disks were restored from a
   * copy. The client cannot send those operations again.
   */
  #expireSetBack(session: number): Outcome {
    // A session without an offset stays open, because its log entries must keep the effect that they had when first applied.
    if (!isLegacySession(session)) this.#sessions.close(session);
    return { kind: 'expired', session };
  }

  #load(): void {
    const record = this.#journal.get(HEADER_KEY);
    const header = record === undefined ? EMPTY_HEADER : decodeHeader(record);
    this.#generation = header.generation;
    this.#applied = header.applied;
    this.#anchor = header.anchor;
    this.#restored = header.restored;
    this.#durable = header.applied;
    this.#flushing = [];
    this.#untakenBytes = 0;
    this.#hasReplayed = false;
    this.#applications.load(header);
    this.replayCheck.skipTo(header.applied);
    this.agreement.load(this.#journal, header.applied);
    this.#sessions = SessionTable.restore(
      { nextSession: header.nextSession, uses: header.sessionUses },
      this.#storedSessions(),
    );
    this.#findOutdated();
  }

  *#storedSessions(): Iterable<[session: number, record: Uint8Array]> {
    for (const [key, record] of this.#journal.range(sessionPrefix(this.#generation)))
      yield [Number(key[2]), record];
  }

  /** Finds generations of records that a crash left behind. */
  #findOutdated(): void {
    this.#outdated.clear();
    for (const generation of generationsIn(this.#journal)) {
      if (generation !== this.#generation) this.#outdated.add(generation);
      this.#lastGeneration = Math.max(this.#lastGeneration, generation);
    }
  }

  #encodeHeader(): Uint8Array<ArrayBuffer> {
    const { nextSession, uses: sessionUses } = this.#sessions.counters;
    const { deferred } = this.#applications;
    return encodeHeader({
      generation: this.#generation,
      applied: this.#applied,
      nextSession,
      sessionUses,
      versions: this.#applications.versions,
      anchor: this.#anchor,
      digests: this.digests.totals,
      inForce: this.code.stored,
      restored: this.#restored,
      deferred: deferred.length === 0 ? undefined : deferred,
    });
  }
}
