import { SHOWN } from '../../../actors/core/inspection/inspection.ts';
import { detachBinaries } from '../../../actors/encoding/plain-data.ts';
import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { packedBytesOver, RESULT_BYTES_MAX } from '../../shared/limits.ts';
import { FailedOperation, failureOf, type Refusal, tooLargeResult } from '../../shared/refusal.ts';
import type { ChangeDigest } from '../change-digest.ts';
import { MissingApplicationError, UnknownApplicationError } from '../errors.ts';
import { applyToJournal } from '../primary/journal-operations.ts';
import { ReplicaDigests } from '../replica-digests.ts';
import type { ScannedChunk } from '../sessions/command.ts';
import type { StateHeader } from '../state-records.ts';
import type { Application, ReadableState } from './application.ts';
import { ApplicationStore } from './application-store.ts';
import { DirectAccess } from './direct-access.ts';
import { APPLICATION_NAME, KnownApplications } from './known-applications.ts';

/** An application with its data. */
interface LoadedApplication {
  readonly application: Application;
  readonly store: ApplicationStore;
  readonly digest: ChangeDigest;
  readonly direct: DirectAccess | undefined;
  /** The number of operations that the application has applied. */
  version: number;
}

/** The applications of a replicated state, with their data. */
export class Applications {
  readonly #journal: JournalView;
  readonly #applications: readonly Application[];
  /** The applications of this replica, and those of other replicas whose journals it has written to. */
  readonly #running = new Map<string, LoadedApplication>();
  #generation = 0;
  readonly digests: ReplicaDigests;
  readonly known: KnownApplications;
  /** The stored versions of the applications that are not running. */
  #otherVersions: StateHeader['versions'] = [];
  /** The stores whose records are being encoded for the current transaction. */
  #taking: ApplicationStore[] = [];

  /**
   * Call {@link load} before use.
   * @throws TypeError if a name is invalid or duplicated.
   */
  constructor(journal: JournalView, applications: readonly Application[]) {
    this.#journal = journal;
    this.digests = new ReplicaDigests(applications);
    this.#applications = applications;
    if (new Set(applications.map(({ name }) => name)).size < applications.length)
      throw new TypeError('two applications have the same name');
    for (const { name } of applications) {
      if (!APPLICATION_NAME.test(name)) throw new TypeError(`"${name}" is not a valid application name`);
    }
    this.known = new KnownApplications(applications.map(({ name }) => name));
  }

  get [SHOWN](): unknown {
    return Object.fromEntries(Array.from(this.#running, ([name, { store }]) => [name, store]));
  }

  /** The number of operations that each application has applied. */
  get versions(): StateHeader['versions'] {
    const versions = Array.from(this.#running, ([name, { version }]) => [name, version] as const);
    return [...this.#otherVersions, ...versions.filter(([, version]) => version > 0)];
  }

  /** The applications that this replica lacks, but whose journals it has written to. */
  get kept(): string[] {
    return [...this.#running.keys()].filter((name) => !this.known.has(name));
  }

  /** The approximate size of the changes that are not part of a transaction yet. */
  get dirtyBytes(): number {
    let bytes = 0;
    for (const { store } of this.#running.values()) bytes += store.dirtyBytes;
    return bytes;
  }

  /** Switches to the generation of records that the header refers to. */
  load({ generation, versions, applied, digests }: StateHeader): void {
    this.digests.start(applied, digests);
    this.#generation = generation;
    this.#otherVersions = versions;
    this.#running.clear();
    for (const application of this.#applications) this.#open(application);
    this.#taking = [];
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
    const known = this.#require(application);
    return known.application.query(detachBinaries(query), known.store.reader);
  }

  /**
   * Applies an operation and returns its result. An operation that throws has no effect, and returns a
   * failure on every replica. It must not crash the replica: the operation is in every log, so it would crash
   * all replicas again after each restart.
   * @throws MissingApplicationError if the operation needs an application that this replica lacks. Other replicas may
   * have applied the operation, so skipping it would lose a write.
   */
  apply(name: string, operation: unknown): unknown {
    if (!this.known.has(name)) {
      if (this.known.isMissing([name, operation])) throw new MissingApplicationError(name);
      if (!APPLICATION_NAME.test(name)) return { refused: 'SYNOD_UNKNOWN_APPLICATION' } satisfies Refusal;
    }
    const running = this.#running.get(name) ?? this.#open(journalKeeperFor(name));
    const { application, store, digest } = running;
    let result: unknown;
    try {
      result = store.operations.run(application, detachBinaries(operation), digest);
      running.version += 1;
    } catch (error) {
      result = failureOf(name, error, 'SYNOD_OPERATION_FAILED');
    }
    // Rethrow a journal read error even if the application caught it.
    if (store.failure !== undefined) throw store.failure.error;
    const bytes = packedBytesOver(RESULT_BYTES_MAX, result);
    if (bytes !== undefined) result = tooLargeResult(bytes);
    // Digest only the code of a failure. Its message may contain a path or depend on the Node.js version.
    digest.noteResult(result instanceof FailedOperation ? { refused: result.code } : result);
    return result;
  }

  /**
   * Calls {@link DirectAccess.putFrom} if the application supports direct puts. Each such put has the result
   * `true`.
   */
  putFrom(chunk: ScannedChunk, first: number): number {
    const running = this.#running.get(chunk.application);
    if (running?.direct === undefined) return first;
    const end = running.direct.putFrom(chunk, first);
    running.version += end - first;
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
    this.#taking = Array.from(this.#running.values(), ({ store }) => store);
    for (const store of this.#taking) store.records.beginTaking(transaction);
  }

  /**
   * Encodes up to about `bytesMax` of the transaction's records, and appends the completed writes to
   * `writes`. Returns true when no records remain.
   */
  packTaken(writes: JournalWrite[], bytesMax: number): boolean {
    for (let bytes = 0; this.#taking.length > 0; ) {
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
    for (const { store } of this.#running.values()) store.records.persisted(transaction);
  }

  #open(application: Application): LoadedApplication {
    const { name } = application;
    const store = new ApplicationStore(this.#journal, this.#generation, name);
    const version = new Map(this.#otherVersions).get(name) ?? 0;
    const digest = this.digests.of(name);
    const direct = DirectAccess.of(application, store.records, digest);
    const running = { application, store, digest, direct, version };
    this.#running.set(name, running);
    this.#otherVersions = this.#otherVersions.filter(([other]) => other !== name);
    return running;
  }

  #require(application: string): LoadedApplication {
    if (this.known.has(application)) return this.#running.get(application)!;
    const names = this.#applications.map(({ name }) => name);
    throw new UnknownApplicationError(application, names);
  }
}

/** Returns an application that keeps the journal of a program, but can neither run the program nor answer queries. */
export function journalKeeperFor(name: string): Application {
  return { name, module: import.meta.url, apply: applyToJournal, query: () => undefined } as Application;
}
