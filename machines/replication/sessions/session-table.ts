import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { estimateBytes } from '../../../actors/encoding/plain-data.ts';
import { type ListedResults, listResults, type Refusal, unlistResults } from '../../shared/refusal.ts';

/** Maximum number of sessions. Beyond it, the least recently used session is evicted. */
export const SESSIONS_MAX = 65_536;
/** Maximum number of results per session. Beyond it, the older half is discarded, even if unacknowledged. */
export const SESSION_RESULTS_MAX = 65_536;
/**
 * The approximate maximum size of one session's results. Beyond it, the older half is discarded. The latest
 * result is always kept, but only in memory if it is too large for a record.
 */
export const SESSION_RESULT_BYTES_MAX = 4 * 1024 * 1024;
/**
 * The approximate maximum size of all results. Beyond it, the results of the least recently used sessions are
 * discarded.
 */
export const ALL_RESULT_BYTES_MAX = 32 * 1024 * 1024;

/** A client session, which ensures that each operation is applied exactly once and in order. */
export interface Session {
  readonly number: number;
  /** The number of the last applied operation, or 0 if there is none. */
  last: number;
  /** Results up to this number are discarded. */
  discarded: number;
  /**
   * A logical timestamp of the last use. It makes the eviction order the same on all replicas, even after a
   * restart.
   */
  used: number;
  /**
   * The results of operations `discarded + 1` to `last`. A failed operation has a `FailedOperation` as its
   * result.
   */
  readonly results: unknown[];
  /** The approximate size of `results`. */
  resultBytes: number;
}

/** The table's counters, which are part of the replicated state. */
export interface SessionCounters {
  readonly nextSession: number;
  readonly uses: number;
}

/**
 * The sessions of all clients (Raft thesis, section 6.3). The table is deterministic: the same calls produce
 * the same state.
 */
export class SessionTable {
  readonly #sessionsMax: number;
  readonly #resultBytesMax: number;
  /** Ordered from least to most recently used. */
  readonly #sessions = new Map<number, Session>();
  /** The sessions with results, in the same order. */
  readonly #withResults = new Map<number, Session>();
  #resultBytes = 0;
  readonly #dirty = new Set<number>();
  #dirtyBytes = 0;
  #nextSession = 1;
  #uses = 0;

  constructor(sessionsMax = SESSIONS_MAX, resultBytesMax = ALL_RESULT_BYTES_MAX) {
    this.#sessionsMax = sessionsMax;
    this.#resultBytesMax = resultBytesMax;
  }

  /**
   * Restores the table from the output of {@link takeDirty} and {@link counters}.
   * @throws TypeError if a record is corrupt.
   */
  static restore(
    counters: SessionCounters,
    records: Iterable<readonly [session: number, record: Uint8Array]>,
    sessionsMax = SESSIONS_MAX,
    resultBytesMax = ALL_RESULT_BYTES_MAX,
  ): SessionTable {
    const table = new SessionTable(sessionsMax, resultBytesMax);
    table.#nextSession = counters.nextSession;
    table.#uses = counters.uses;
    for (const [number, record] of records) {
      const session = decodeSession(number, record);
      table.#sessions.set(number, session);
      table.#resultBytes += session.resultBytes;
      // Earlier versions may have stored more than fits into memory.
      if (table.#resultBytes > 2 * resultBytesMax) table.#arrange();
    }
    table.#arrange();
    return table;
  }

  get size(): number {
    return this.#sessions.size;
  }

  get counters(): SessionCounters {
    return { nextSession: this.#nextSession, uses: this.#uses };
  }

  /** The approximate size of the records that {@link takeDirty} would return. */
  get dirtyBytes(): number {
    return this.#dirtyBytes;
  }

  /** The approximate size of all results. */
  get resultBytes(): number {
    return this.#resultBytes;
  }

  /** Opens a session and returns its number, which is the counter plus `offset`. May evict another session. */
  open(offset = 0): number {
    let number = this.#nextSession + offset;
    while (this.#sessions.has(number)) number += 1;
    this.#nextSession += 1;
    this.#uses += 1;
    this.#sessions.set(number, {
      number,
      last: 0,
      discarded: 0,
      used: this.#uses,
      results: [],
      resultBytes: 0,
    });
    this.#touch(number);
    const [oldest] = this.#sessions.keys();
    if (this.#sessions.size > this.#sessionsMax) this.close(oldest!);
    return number;
  }

  /**
   * Returns a session and marks it as the most recently used. Returns undefined if it never existed or is
   * closed.
   */
  use(number: number): Session | undefined {
    const session = this.#sessions.get(number);
    if (session === undefined) return undefined;
    this.#uses += 1;
    session.used = this.#uses;
    this.#sessions.delete(number);
    this.#sessions.set(number, session);
    if (this.#withResults.delete(number)) this.#withResults.set(number, session);
    this.#touch(number);
    return session;
  }

  /** Closes a session if it exists. Its further operations are not applied. */
  close(number: number): void {
    const session = this.#sessions.get(number);
    if (session === undefined) return;
    this.#discard(session, session.results.length);
    this.#sessions.delete(number);
    this.#touch(number);
  }

  /** Discards the results up to `acknowledged`, which the client has received. */
  acknowledge(session: Session, acknowledged: number): void {
    this.#discard(session, Math.min(acknowledged, session.last) - session.discarded);
  }

  /**
   * Advances a session to `last`, if its operations up to that number were answered without being recorded.
   */
  skipTo(session: Session, last: number): void {
    if (last <= session.last) return;
    this.#discard(session, session.results.length);
    session.last = last;
    session.discarded = last;
  }

  /** Stores the result of operation `last + 1`, which was just applied. Call {@link use} first. */
  keep(session: Session, result: unknown): void {
    const bytes = estimateBytes(result);
    session.last += 1;
    session.results.push(result);
    session.resultBytes += bytes;
    if (session.results.length === 1) this.#withResults.set(session.number, session);
    this.#resultBytes += bytes;
    this.#dirtyBytes += bytes;
    const { results } = session;
    while (
      results.length > SESSION_RESULTS_MAX ||
      (results.length > 1 && session.resultBytes > SESSION_RESULT_BYTES_MAX)
    ) {
      this.#discard(session, Math.ceil(results.length / 2));
    }
    if (this.#resultBytes > this.#resultBytesMax) this.#boundResults(session);
  }

  /** Stores the same result for the next `count` operations. `count` must be at least 1. */
  keepMany(session: Session, result: unknown, count: number): void {
    const { results } = session;
    const bytes = count * estimateBytes(result);
    const hasRoom =
      results.length + count <= SESSION_RESULTS_MAX &&
      session.resultBytes + bytes <= SESSION_RESULT_BYTES_MAX &&
      this.#resultBytes + bytes <= this.#resultBytesMax;
    if (!hasRoom) {
      for (let kept = 0; kept < count; kept++) this.keep(session, result);
      return;
    }
    for (let kept = 0; kept < count; kept++) results.push(result);
    session.last += count;
    session.resultBytes += bytes;
    this.#withResults.set(session.number, session);
    this.#resultBytes += bytes;
    this.#dirtyBytes += bytes;
  }

  /**
   * Returns the records of the sessions that changed since the last call. The record of a closed session is
   * undefined.
   * @param withheld For some sessions, the number of latest operations to leave to a later call.
   */
  takeDirty(withheld?: ReadonlyMap<number, number>): [session: number, record: Uint8Array | undefined][] {
    const taken = Array.from(this.#dirty, (number): [number, Uint8Array | undefined] => {
      const session = this.#sessions.get(number);
      return [number, session && encodeSession(withoutLatest(session, withheld?.get(number) ?? 0))];
    });
    this.#dirty.clear();
    this.#dirtyBytes = 0;
    for (const number of withheld?.keys() ?? []) this.#touch(number);
    return taken;
  }

  #touch(number: number): void {
    this.#dirty.add(number);
    this.#dirtyBytes += 32;
  }

  #discard(session: Session, count: number): void {
    if (count <= 0) return;
    session.discarded += count;
    const discarded = session.results.splice(0, count);
    const bytes = session.results.length === 0 ? session.resultBytes : sizeOf(discarded);
    session.resultBytes -= bytes;
    this.#resultBytes -= bytes;
    if (session.results.length === 0) this.#withResults.delete(session.number);
  }

  /**
   * Discards results until their total size is within the limit. Spares `latest`, whose client is still
   * waiting.
   */
  #boundResults(latest?: Session): void {
    for (const session of this.#withResults.values()) {
      if (this.#resultBytes <= this.#resultBytesMax || session === latest) return;
      this.#discard(session, session.results.length);
      this.#touch(session.number);
    }
  }

  /** Sorts sessions that were read from disk by their last use. */
  #arrange(): void {
    const sessions = [...this.#sessions.values()].sort((a, b) => a.used - b.used);
    this.#sessions.clear();
    this.#withResults.clear();
    for (const session of sessions) {
      this.#sessions.set(session.number, session);
      if (session.results.length > 0) this.#withResults.set(session.number, session);
    }
    this.#boundResults();
  }
}

/** The error code that replaces a discarded result. The operation itself was applied exactly once. */
export const RESULT_FORGOTTEN = 'SYNOD_RESULT_FORGOTTEN';

export const DISCARDED: Refusal = { refused: RESULT_FORGOTTEN };

/** Returns the result of a previously applied operation, or {@link DISCARDED}. */
export function resultOf(session: Session, number: number): unknown {
  if (number <= session.discarded) return DISCARDED;
  return session.results[number - session.discarded - 1];
}

function withoutLatest(session: Session, count: number): Session {
  if (count === 0) return session;
  const last = session.last - count;
  const discarded = Math.min(session.discarded, last);
  return { ...session, last, discarded, results: session.results.slice(0, last - discarded) };
}

/*
 * The disk format is [last, discarded, used, results], followed by the error messages and rejections if
 * any operation failed. See `ListedResults`.
 */

function encodeSession(session: Session): Uint8Array<ArrayBuffer> {
  const isTooLarge = session.resultBytes > SESSION_RESULT_BYTES_MAX;
  const { last, discarded, used, results } = isTooLarge
    ? { ...session, discarded: session.last, results: [] }
    : session;
  const listed = listResults(results);
  const record = [last, discarded, used, listed.results];
  return pack(listed.messages === undefined ? record : [...record, listed.messages]);
}

function decodeSession(number: number, record: Uint8Array): Session {
  const decoded = unpack(record);
  if (Array.isArray(decoded)) {
    const [last, discarded, used, listed, messages] = decoded as unknown[];
    if (typeof last === 'number' && typeof discarded === 'number' && typeof used === 'number') {
      if (Array.isArray(listed) && listed.length === last - discarded) {
        const results = unlistResults(listed, messages as ListedResults['messages']);
        return { number, last, discarded, used, results, resultBytes: sizeOf(results) };
      }
    }
  }
  throw new TypeError(`the record of session ${number} is corrupt`);
}

function sizeOf(results: readonly unknown[]): number {
  return results.reduce<number>((bytes, result) => bytes + estimateBytes(result), 0);
}
