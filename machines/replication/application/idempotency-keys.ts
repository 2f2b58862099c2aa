import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalView } from '../../../actors/storage/journal.ts';
import { OPERATION_BYTES_MAX, packedBytesOver } from '../../shared/limits.ts';
import { FailedOperation, type ListedResults, listResults, unlistResults } from '../../shared/refusal.ts';
import { type KeyClaim, type KeyStamp, NO_KEY } from '../sessions/key-claim.ts';
import { KEYS } from '../state-records.ts';
import { ApplicationStore } from './application-store.ts';
import { advance, type LogTime, START_OF_TIME } from './log-time.ts';

/*
 * The records of an application's keys. Like its data, they depend only on its own operations, so deferring those
 * operations does not change the outcome.
 *
 *   APPLICATION ledger               a Ledger
 *   APPLICATION key HASH             a KeyRecord
 *   APPLICATION expiry TIME HASH     the size that the key counts for
 */

/** A larger result is returned to the first caller, but not kept. It must fit in a record. */
const KEPT_RESULT_BYTES_MAX = OPERATION_BYTES_MAX;
/** The approximate size of a key's records, without the result. */
const KEY_BYTES = 200;
/** What the message of a failure counts for. Its real size may differ between replicas. */
const MESSAGE_BYTES = 1000;
/** Keys expire at multiples of this time, so that most operations find none to delete. */
const EXPIRY_STEP_MS = 1000;
/** One operation deletes at most this many expired keys, unless it needs their room. */
const DELETED_KEYS_MAX = 256;
/** Equal lengths make the order of the records that of the times. */
const TIME_DIGITS = 16;
/** Few keys are ever read again, so a large cache would not help. */
const CACHE_BYTES_MAX = 1024 * 1024;

/** The code of an operation that has not reached the application's code, and can succeed after a deploy. */
const UNKNOWN_OPERATION = 'SYNOD_UNKNOWN_OPERATION';

interface Ledger {
  time: LogTime;
  /** The total size that the keys count for. */
  bytes: number;
  /** The time at which the first key expires, or `Infinity` if there is no key. */
  nextExpiryMs: number;
}

/** The result is encoded on its own, because it may be nested as deeply as a whole record. */
type KeyRecord = readonly [digest: string, result: Uint8Array];

/** The idempotency keys of all applications, each with the result of its first operation. */
export class IdempotencyKeys {
  readonly #journal: JournalView;
  readonly #generation: number;
  #store: ApplicationStore | undefined;

  constructor(journal: JournalView, generation: number) {
    this.#journal = journal;
    this.#generation = generation;
  }

  /** The store of the records. Undefined until an operation has a key. */
  get store(): ApplicationStore | undefined {
    return this.#store;
  }

  /**
   * Calls `apply` and keeps its result if the key is new and there is room for it. Returns the result for the caller.
   * @param apply Receives the application's time. An operation that only needs that time has `NO_KEY`.
   */
  applyOnce(application: string, slot: number, claim: KeyClaim, apply: (nowMs: number) => unknown): unknown {
    const { stamp } = claim;
    if (stamp === undefined) return unstamped();
    const ledger = (this.#records.get(ledgerKey(application)) as Ledger | undefined) ?? emptyLedger();
    ledger.time = advance(ledger.time, slot, stamp);
    this.#deleteExpired(application, ledger, stamp);
    let result: unknown;
    const record = this.#records.get(resultKey(application, claim.key)) as KeyRecord | undefined;
    if (claim.key === NO_KEY.key) {
      result = apply(ledger.time.nowMs);
    } else if (record !== undefined) {
      result = record[0] === claim.digest ? decodeResult(record[1]) : conflict(application);
    } else if (ledger.bytes >= stamp.bytesMax) {
      result = noRoom(application, stamp);
    } else {
      result = apply(ledger.time.nowMs);
      if (usesKey(result)) this.#keep(application, ledger, claim, stamp, result);
    }
    this.#records.put(ledgerKey(application), ledger);
    return result;
  }

  #keep(application: string, ledger: Ledger, claim: KeyClaim, stamp: KeyStamp, result: unknown): void {
    const kept = packedBytesOver(KEPT_RESULT_BYTES_MAX, result) === undefined ? result : notKept();
    const encoded = pack(listResults([kept]));
    const bytes = KEY_BYTES + (kept instanceof FailedOperation ? bytesOfFailure(kept) : encoded.byteLength);
    const expiryMs = (Math.floor((ledger.time.nowMs + stamp.keysMs) / EXPIRY_STEP_MS) + 1) * EXPIRY_STEP_MS;
    this.#records.put(resultKey(application, claim.key), [claim.digest, encoded] satisfies KeyRecord);
    this.#records.put(expiryKey(application, expiryMs, claim.key), bytes);
    ledger.bytes += bytes;
    ledger.nextExpiryMs = Math.min(ledger.nextExpiryMs, expiryMs);
  }

  #deleteExpired(application: string, ledger: Ledger, { bytesMax }: KeyStamp): void {
    const { nowMs } = ledger.time;
    if (nowMs < ledger.nextExpiryMs) return;
    const prefix = expiryPrefix(application);
    const records = this.#records.scan(prefix, expiryKey(application, ledger.nextExpiryMs, ''));
    const expired: [expiryMs: number, hash: string][] = [];
    ledger.nextExpiryMs = Number.POSITIVE_INFINITY;
    for (const [key, bytes] of records) {
      const expiryMs = Number(key.slice(prefix.length, prefix.length + TIME_DIGITS));
      const hasDoneEnough = expired.length >= DELETED_KEYS_MAX && ledger.bytes < bytesMax;
      if (expiryMs > nowMs || hasDoneEnough) {
        ledger.nextExpiryMs = expiryMs;
        break;
      }
      expired.push([expiryMs, key.slice(prefix.length + TIME_DIGITS + 1)]);
      ledger.bytes -= bytes as number;
    }
    // A write would invalidate the scan.
    for (const [expiryMs, hash] of expired) {
      this.#records.delete(expiryKey(application, expiryMs, hash));
      this.#records.delete(resultKey(application, hash));
    }
  }

  get #records(): ApplicationStore {
    this.#store ??= new ApplicationStore(this.#journal, this.#generation, KEYS, CACHE_BYTES_MAX);
    return this.#store;
  }
}

function emptyLedger(): Ledger {
  return { time: START_OF_TIME, bytes: 0, nextExpiryMs: Number.POSITIVE_INFINITY };
}

function ledgerKey(application: string): string {
  return `${application} ledger`;
}

function resultKey(application: string, hash: string): string {
  return `${application} key ${hash}`;
}

function expiryPrefix(application: string): string {
  return `${application} expiry `;
}

function expiryKey(application: string, expiryMs: number, hash: string): string {
  return `${expiryPrefix(application)}${String(expiryMs).padStart(TIME_DIGITS, '0')} ${hash}`;
}

function bytesOfFailure({ code, rejection }: FailedOperation): number {
  return pack([code, rejection?.code, rejection?.data]).byteLength + MESSAGE_BYTES;
}

function usesKey(result: unknown): boolean {
  return !(result instanceof FailedOperation && result.code === UNKNOWN_OPERATION);
}

function decodeResult(encoded: Uint8Array): unknown {
  const { results, messages } = unpack(encoded) as ListedResults;
  return unlistResults(results, messages)[0];
}

function conflict(application: string): FailedOperation {
  return new FailedOperation(
    'SYNOD_IDEMPOTENCY_CONFLICT',
    `application "${application}" has received a different operation with this idempotency key: repeat that operation ` +
      'unchanged. Use a new key only if both operations should take effect',
  );
}

function noRoom(application: string, { bytesMax }: KeyStamp): FailedOperation {
  return new FailedOperation(
    'SYNOD_OVERLOADED',
    `the operation was rejected, because the idempotency keys of application "${application}" and their results have ` +
      `reached ${bytesMax} bytes. Repeat it when older keys have expired, or raise the setting idempotencyBytesMax`,
  );
}

function notKept(): FailedOperation {
  return new FailedOperation(
    'SYNOD_RESULT_TOO_LARGE',
    'an earlier call with this idempotency key has applied the operation, but its result was over ' +
      `${KEPT_RESULT_BYTES_MAX / 1024 ** 2} MiB and was not kept. Read the current state`,
  );
}

function unstamped(): FailedOperation {
  return new FailedOperation(
    'SYNOD_BAD_CHUNK',
    'the operation was not applied, because the leader has not added the time to its idempotency key. ' +
      'Encode chunks with encodeChunk from this version of synod',
  );
}
