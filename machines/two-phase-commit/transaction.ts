import { crc32 } from 'node:zlib';
import { isBinary, isWellFormedString } from '../../actors/encoding/plain-data.ts';
import type { TransactionId } from '../shared/transaction-id.ts';
import { BadTransactionError } from './errors.ts';

/** A value in the store: a string or binary data. */
export type Value = string | Uint8Array;

/**
 * A key and the version that was read. The version is the id of the transaction that wrote the value, or 0 if
 * the key had no value.
 */
export type ReadVersion = readonly [key: string, version: TransactionId];
/**
 * A key and the checksum of the value that was read. A cluster that is restored from a copy assigns ids again, so a
 * version from before the restore may have come to mean another value.
 */
export type ReadChecksum = readonly [key: string, checksum: number];
/**
 * A key and the value that it must have when the participants vote. Null means that the key must be absent. A
 * string never equals a binary value.
 */
export type Condition = readonly [key: string, expected: Value | null];
/** A key and its new value. Null deletes the key. */
export type Write = readonly [key: string, value: Value | null];

/**
 * A transaction as the client submits it for commit. It commits if all its reads are still current and all
 * its conditions hold. A key may appear at most once in each array, but may appear in several arrays.
 */
export interface Transaction {
  readonly reads: readonly ReadVersion[];
  readonly conditions: readonly Condition[];
  readonly writes: readonly Write[];
  /** One for each key of `reads` that had a value. */
  readonly checksums?: readonly ReadChecksum[];
}

/** Returns the checksum of a value for {@link ReadChecksum}. */
export function valueChecksum(value: Value): number {
  return crc32(value, typeof value === 'string' ? 0 : 1);
}

/** Maximum key length in UTF-8 bytes. */
export const KEY_BYTES_MAX = 512;
/** Maximum value size in bytes. Strings are measured in UTF-8. */
export const VALUE_BYTES_MAX = 1024 * 1024;
/** Maximum size of an encoded transaction in bytes. A transaction must fit in one journal record. */
export const TRANSACTION_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Validates the keys, values and versions of a transaction.
 * @throws BadTransactionError if the transaction is invalid.
 */
export function checkTransaction({ reads, conditions, writes, checksums }: Transaction): void {
  if (checksums !== undefined) checkKeys('checksum', checksums);
  checkKeys('read', reads);
  for (const [, version] of reads) {
    if (!isVersion(version)) throw new BadTransactionError('a read has an invalid version');
  }
  checkValues('condition', conditions);
  checkValues('write', writes);
}

function checkValues(kind: string, pairs: readonly Write[]): void {
  checkKeys(kind, pairs);
  if (pairs.every((pair) => isValueOrNone(pair[1]))) return;
  throw new BadTransactionError(
    `the value of a ${kind} must be a well-formed string or binary data of at most ${VALUE_BYTES_MAX} bytes`,
  );
}

function checkKeys(kind: string, pairs: readonly (readonly [string, unknown])[]): void {
  for (const pair of pairs) {
    if (!isKey(pair[0]))
      throw new BadTransactionError(
        `the key of a ${kind} must be a well-formed string of 1 to ${KEY_BYTES_MAX} bytes`,
      );
  }
  if (pairs.length > 1 && new Set(pairs.map(([key]) => key)).size < pairs.length)
    throw new BadTransactionError(`a transaction has a duplicate key in its ${kind}s`);
}

function isKey(key: unknown): boolean {
  return isWellFormedString(key) && key !== '' && fits(key, KEY_BYTES_MAX);
}

function isVersion(version: unknown): boolean {
  return Number.isSafeInteger(version) && (version as number) >= 0;
}

function isValueOrNone(value: unknown): boolean {
  if (value === null) return true;
  if (isBinary(value)) return value.byteLength <= VALUE_BYTES_MAX;
  return isWellFormedString(value) && fits(value, VALUE_BYTES_MAX);
}

function fits(text: string, bytesMax: number): boolean {
  // A UTF-16 code unit needs at most three bytes in UTF-8.
  return text.length * 3 <= bytesMax || Buffer.byteLength(text) <= bytesMax;
}

/**
 * A batch of transactions that go through the protocol together. Their ids are consecutive, and no
 * transaction writes a key that another one reads or writes.
 */
export interface Group {
  /** The id of the first transaction. */
  readonly id: TransactionId;
  readonly count: number;
  /** The nodes that vote. */
  readonly participants: readonly string[];
  /** The transactions, encoded by `packGroup`. */
  readonly transactions: Uint8Array;
}
