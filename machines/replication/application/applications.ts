import { LISTED, SHOWN } from '../../../actors/core/inspection/inspection.ts';
import { unpack } from '../../../actors/encoding/codec.ts';
import { detachBinaries } from '../../../actors/encoding/plain-data.ts';
import { withAmbient } from '../../../actors/platform/ambient.ts';
import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { packedBytesOver, RESULT_BYTES_MAX } from '../../shared/limits.ts';
import { FailedOperation, failureOf, type Refusal, textOf, tooLargeResult } from '../../shared/refusal.ts';
import type { ChangeDigest } from '../agreement/change-digest.ts';
import { ReplicaDigests } from '../agreement/replica-digests.ts';
import { DisputedOperationError, UnknownApplicationError } from '../errors.ts';
import type { ScannedChunk } from '../sessions/command.ts';
import type { KeyClaim } from '../sessions/key-claim.ts';
import { DISCARDED } from '../sessions/session-table.ts';
import type { DeferredRange, StateHeader } from '../state-records.ts';
import { ApplicationVersions, lineageOf, type Version } from '../versions/application-versions.ts';
import { VersionMissingError } from '../versions/errors.ts';
import { ChangeFeeds, type WatchedKeys } from '../watches/change-feeds.ts';
import { ENTRIES, type EntriesQuery, pageOf, queriedApplication } from '../watches/entry-pages.ts';
import type { Application, ReadableState } from './application.ts';
import { ApplicationStore } from './application-store.ts';
import { isBuiltIn } from './built-in.ts';
import { DeferredOperations } from './deferred-operations.ts';
import { DirectAccess } from './direct-access.ts';
import { IdempotencyKeys } from './idempotency-keys.ts';
import { APPLICATION_NAME, DISPUTED, IN_FORCE, KnownApplications } from './known-applications.ts';
import { OperationAmbient, type SlotOrigin } from './operation-ambient.ts';

const UNKNOWN: Refusal = { refused: 'SYNOD_UNKNOWN_APPLICATION' };

/** An application with its data. */
interface LoadedApplication {
  /** The code of the version in force, or the newest code if the node lacks that version. */
  readonly application: Application;
  readonly store: ApplicationStore;
  readonly digest: ChangeDigest;
  readonly direct: DirectAccess | undefined;
  readonly watched: WatchedKeys;
  /** Undefined for a built-in application, which reads no clock. */
  readonly ambient: OperationAmbient | undefined;
  /**
   * The position of the application's last operation that did not throw. `state.position` derives from
   * it, so a change of what counts would make a node that replays an operation differ from one that has saved it.
   */
  version: number;
}

/** The applications of a replicated state, with their data. */
export class Applications {
  readonly #journal: JournalView;
  readonly #applications: readonly Application[];
  readonly #running = new Map<string, LoadedApplication>();
  readonly digests: ReplicaDigests;
  readonly known: KnownApplications;
  readonly code: ApplicationVersions;
  readonly feeds = new ChangeFeeds();
  #deferred: DeferredOperations;
  #keys: IdempotencyKeys;
  /** The slot up to which the deferred operations of an application are discarded. */
  readonly #discardedUntil: ReadonlyMap<string, number>;
  /** The application whose deferred operations are replayed next. */
  #replaying: string | undefined;
  readonly #absent = new Set<string>();
  /** The stored versions of applications that this replica does not have. */
  #otherVersions: StateHeader['versions'] = [];
  /** The stores whose records are being encoded for the current transaction. */
  #taking: ApplicationStore[] = [];

  /**
   * Call {@link load} before use.
   * @throws TypeError if a name is invalid or duplicated.
   */
  constructor(
    journal: JournalView,
    applications: readonly Application[],
    discardedUntil: Readonly<Record<string, number>> = {},
    replayWithVersion?: Readonly<Record<string, string>>,
  ) {
    this.code = new ApplicationVersions(applications, replayWithVersion);
    this.#journal = journal;
    this.digests = new ReplicaDigests(applications, () => this.isReplaying);
    this.known = new KnownApplications(
      applications.map(({ name }) => name),
      applications.filter((application) => !isBuiltIn(application)).map(({ name }) => name),
      applications
        .filter((application) => lineageOf(application).some(({ usesTime }) => usesTime))
        .map(({ name }) => name),
    );
    this.#deferred = new DeferredOperations(journal, 0);
    this.#keys = new IdempotencyKeys(journal, 0);
    this.#discardedUntil = new Map(Object.entries(discardedUntil));
    this.#applications = applications;
    if (new Set(applications.map(({ name }) => name)).size < applications.length)
      throw new TypeError('two applications have the same name');
    for (const { name } of applications) {
      if (!APPLICATION_NAME.test(name)) throw new TypeError(`"${name}" is not a valid application name`);
    }
  }

  get [SHOWN](): unknown {
    return Object.fromEntries(Array.from(this.#running, ([name, { store }]) => [name, store]));
  }

  /** Each key begins with the name of its application and a space, which sorts before every character of a name. */
  *[LISTED](from: string): Iterable<readonly [string, unknown]> {
    const [first = ''] = from.split(' ', 1);
    for (const name of [...this.#running.keys()].filter((other) => other >= first).sort()) {
      const start = name === first ? from.slice(name.length + 1) : '';
      for (const [key, value] of this.#running.get(name)!.store.scan('', start))
        yield [`${name} ${key}`, value];
    }
  }

  /** The number of operations that each application has applied. */
  get versions(): StateHeader['versions'] {
    const versions = Array.from(this.#running, ([name, { version }]) => [name, version] as const);
    return [...this.#otherVersions, ...versions.filter(([, version]) => version > 0)];
  }

  /** The queues of deferred operations. */
  get deferred(): DeferredRange[] {
    return this.#deferred.ranges;
  }

  /** The applications for which an operation was deferred since this replica started. */
  get absent(): string[] {
    return [...this.#absent];
  }

  /** Whether {@link replayNext} has work left. Until then, the data of an application may be outdated. */
  get isReplaying(): boolean {
    return this.#replaying !== undefined;
  }

  /** The application whose operations {@link replayNext} replays. */
  get replaying(): string | undefined {
    return this.#replaying;
  }

  /** Returns whether the application's deferred operations begin at or before `slot`, with one that is not to be discarded. */
  hasDeferred(application: string, slot: number): boolean {
    const first = this.#deferred.firstSlot(application);
    return first !== undefined && first <= slot && !this.#isDiscarded(application, first);
  }

  /** The approximate size of the changes that are not part of a transaction yet. */
  get dirtyBytes(): number {
    let bytes = this.#deferred.store?.dirtyBytes ?? 0;
    bytes += this.#keys.store?.dirtyBytes ?? 0;
    for (const { store } of this.#running.values()) bytes += store.dirtyBytes;
    return bytes;
  }

  /** Switches to the generation of records that the header refers to. */
  load({ generation, versions, applied, digests, deferred, inForce }: StateHeader): void {
    // The feeds lack the writes that a snapshot has brought.
    for (const feed of this.feeds.all) this.feeds.drop(feed);
    this.code.load(inForce);
    this.digests.start(applied, digests);
    const known = new Map(versions);
    for (const application of this.#applications) {
      const { name } = application;
      const store = new ApplicationStore(this.#journal, generation, name);
      const version = known.get(name) ?? 0;
      const digest = this.digests.of(name);
      const watched = this.feeds.keysOf(name);
      const direct = DirectAccess.of(application, store.records, digest, watched);
      const ambient = isBuiltIn(application) ? undefined : new OperationAmbient(name);
      this.#running.set(name, { application, store, digest, direct, watched, ambient, version });
    }
    this.#useVersionsInForce();
    this.#otherVersions = versions.filter(([name]) => !this.#running.has(name));
    this.#taking = [];
    this.#deferred = new DeferredOperations(this.#journal, generation, deferred);
    this.#keys = new IdempotencyKeys(this.#journal, generation);
    this.#replaying = this.#nextToReplay();
  }

  /**
   * Returns a view of the application's data. Do not retain it, because installing a snapshot replaces it.
   */
  reader(application: string): ReadableState {
    return this.#require(application).store.reader;
  }

  version(application: string): number {
    return this.#running.get(application)?.version ?? 0;
  }

  /** @throws UnknownApplicationError, or any error that the application throws. */
  query(application: string, query: unknown): unknown {
    if (application === IN_FORCE) return this.code.inForce(this.#require(String(query)).application.name);
    const known = this.#require(queriedApplication(application));
    if (application.endsWith(ENTRIES))
      return pageOf(known.store.reader, known.version, query as EntriesQuery);
    return known.application.query(detachBinaries(query), known.store.reader);
  }

  /**
   * Applies an operation and returns its result. An operation that throws has no effect, and returns a
   * failure on every replica. It must not crash the replica: the operation is in every log, so it would crash
   * all replicas again after each restart.
   *
   * An operation of an application that this replica lacks is deferred, so its result is unknown.
   * @param isLegacy Whether 0.5.0 or an earlier release may have applied the operation.
   */
  apply(origin: SlotOrigin, isLegacy: boolean, name: string, operation: unknown, claim?: KeyClaim): unknown {
    const running = this.#running.get(name);
    if (running === undefined) return this.#defer(origin, isLegacy, name, operation, claim);
    if (claim !== undefined) return this.#applyOnce(origin, isLegacy, name, operation, claim);
    return this.#run(running, origin, isLegacy, operation, undefined);
  }

  #run(
    running: LoadedApplication,
    origin: SlotOrigin,
    isLegacy: boolean,
    operation: unknown,
    elapsedMs: number | undefined,
  ): unknown {
    const { application, store, digest, watched, ambient } = running;
    const restoreFloor = floorOf(application, origin);
    const position = Math.max(running.version, restoreFloor) + 1;
    const run = (): unknown =>
      store.operations.run(
        application,
        detachBinaries(operation),
        digest,
        position,
        watched,
        elapsedMs,
        restoreFloor,
      );
    let result: unknown;
    try {
      result =
        ambient === undefined || origin.stamp === undefined ? run() : withAmbient(ambient.next(origin), run);
      running.version = position;
    } catch (error) {
      result = failureOf(application.name, error, 'SYNOD_OPERATION_FAILED');
    }
    // Rethrow a journal read error even if the application caught it.
    if (store.failure !== undefined) throw store.failure.error;
    const bytes = packedBytesOver(RESULT_BYTES_MAX, result);
    if (bytes !== undefined) result = tooLargeResult(bytes);
    if (result instanceof FailedOperation) digest.noteFailure(result, isLegacy);
    else digest.noteResult(result);
    return result;
  }

  /** Performs the switches of versions that the slot contains. */
  endSlot(slot: number): void {
    if (this.code.endSlot(slot)) this.#useVersionsInForce();
  }

  /**
   * Applies or discards the deferred operations that one application has in one slot, and returns their number.
   * @throws VersionMissingError
   */
  replayNext(): number {
    const name = this.#replaying;
    if (name === undefined) throw new Error('no deferred operation is left to replay');
    const slot = this.#deferred.firstSlot(name)!;
    const operations = this.#deferred.take(name, slot);
    if (!this.#isDiscarded(name, slot)) {
      for (const [, operation, version, claim, stamp, restoreFloor = 0] of operations) {
        this.#use(this.#codeForDeferred(name, version));
        this.apply({ slot, stamp, restoreFloor }, version === undefined, name, unpack(operation), claim);
      }
      this.digests.of(name).endSlot(slot);
    }
    this.#replaying = this.#nextToReplay();
    if (!this.isReplaying) this.#useVersionsInForce();
    return operations.length;
  }

  /**
   * Calls {@link DirectAccess.putFrom} if the application supports direct puts. Each such put has the result
   * `true`.
   */
  putFrom(origin: SlotOrigin, chunk: ScannedChunk, first: number): number {
    const running = this.#running.get(chunk.application);
    if (running?.direct === undefined) return first;
    const end = running.direct.putFrom(chunk, first);
    if (end > first) running.version = Math.max(running.version, origin.restoreFloor) + end - first;
    return end;
  }

  /**
   * Returns the application's fast path, if any. Do not retain it, because installing a snapshot replaces it.
   */
  directAccess(application: string): DirectAccess | undefined {
    return this.#running.get(application)?.direct;
  }

  /** Begins a transaction with the unwritten records of all applications. */
  beginTaking(transaction: number): void {
    this.#taking = this.#stores();
    for (const store of this.#taking) store.records.beginTaking(transaction);
  }

  /**
   * Encodes up to about `bytesMax` of the transaction's records, and appends the completed writes to
   * `writes`. Returns true when no records remain.
   */
  packTaken(writes: JournalWrite[], bytesMax: number): boolean {
    for (let bytes = 0; this.#taking.length > 0;) {
      const part = this.#taking[0]!.records.packTaken(bytesMax - bytes);
      if (part.write !== undefined) writes.push(part.write);
      if (!part.isDone) return false;
      this.#taking.shift();
      bytes += part.bytes;
    }
    return true;
  }

  /** Records that all transactions up to this one are on disk. */
  persisted(transaction: number): void {
    for (const store of this.#stores()) store.records.persisted(transaction);
  }

  #useVersionsInForce(): void {
    for (const newest of this.#applications) {
      const { name } = newest;
      const version = this.code.inForce(name);
      this.#use(
        version === null ? this.code.adoptingCode(name) : (this.code.codeFor(name, version) ?? newest),
      );
    }
  }

  /** @throws VersionMissingError */
  #codeForDeferred(name: string, version: Version | undefined): Application {
    if (version === undefined) return this.code.adoptingCode(name);
    const code = this.code.codeFor(name, version);
    if (code !== undefined) return code;
    throw new VersionMissingError(name, version, this.code.statusOf(name).available, 'deferred');
  }

  #use(application: Application): void {
    const running = this.#running.get(application.name)!;
    if (running.application === application) return;
    const direct = DirectAccess.of(application, running.store.records, running.digest, running.watched);
    this.#running.set(application.name, { ...running, application, direct });
  }

  #stores(): ApplicationStore[] {
    const stores = Array.from(this.#running.values(), ({ store }) => store);
    return [...stores, this.#deferred.store, this.#keys.store].filter((store) => store !== undefined);
  }

  /** A method of its own, because a closure in {@link apply} would cost every operation an allocation. */
  #applyOnce(
    origin: SlotOrigin,
    isLegacy: boolean,
    name: string,
    operation: unknown,
    claim: KeyClaim,
  ): unknown {
    const running = this.#running.get(name)!;
    return this.#keys.applyOnce(name, origin.slot, claim, (nowMs) =>
      this.#run(running, origin, isLegacy, operation, running.application.usesTime ? nowMs : undefined),
    );
  }

  #defer(
    origin: SlotOrigin,
    isLegacy: boolean,
    name: string,
    operation: unknown,
    claim?: KeyClaim,
  ): Refusal | FailedOperation {
    if (name === DISPUTED) {
      const { code, message } = new DisputedOperationError(textOf(operation));
      return new FailedOperation(code, message);
    }
    // The leader gives an operation an invalid name to reject it.
    if (!APPLICATION_NAME.test(name) || this.#isDiscarded(name, origin.slot)) return UNKNOWN;
    this.#deferred.add(name, origin, operation, isLegacy ? undefined : this.code.inForce(name), claim);
    this.#absent.add(name);
    return DISCARDED;
  }

  #isDiscarded(name: string, slot: number): boolean {
    return slot <= (this.#discardedUntil.get(name) ?? 0);
  }

  #nextToReplay(): string | undefined {
    return this.deferred
      .map(([name]) => name)
      .find((name) => this.#running.has(name) || this.#isDiscarded(name, this.#deferred.firstSlot(name)!));
  }

  #require(application: string): LoadedApplication {
    const running = this.#running.get(application);
    if (running === undefined) throw new UnknownApplicationError(application, [...this.#running.keys()]);
    return running;
  }
}

/** The position of a program's operation numbers its journal, and no user sees it. */
function floorOf({ program }: Application, { restoreFloor }: SlotOrigin): number {
  return program === undefined ? restoreFloor : 0;
}
