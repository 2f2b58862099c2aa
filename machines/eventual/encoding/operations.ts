import { Buffer } from 'node:buffer';
import { CopyTooLargeError, isWellFormedString, plainCopy } from '../../../actors/encoding/plain-data.ts';
import { RECORD_KEY_BYTES_MAX } from '../../../actors/storage/cache/record-memory.ts';
import {
  isPayload,
  type Packable,
  packable,
  payloadBytes,
  writePayload,
} from '../../../actors/storage/cache/record-payload.ts';
import { isError } from '../../../actors/support/realms.ts';
import { excessOf } from '../../shared/limits.ts';
import { isInstanceOf, textOf } from '../../shared/refusal.ts';
import { BadOperationError } from '../errors.ts';
import { VarintReader, varintBytes, writeVarint } from './varint.ts';

/** A put, or a delete if the value is undefined. */
export interface Operation {
  readonly key: string;
  /** Plain data; undefined deletes the key. */
  readonly value: unknown;
}

/** Maximum key length in UTF-8 bytes. */
export const KEY_BYTES_MAX = RECORD_KEY_BYTES_MAX;

/**
 * Maximum size of an encoded value in bytes. It is limited because all concurrent versions of a key share one
 * record.
 */
export const VALUE_BYTES_MAX = 512 * 1024;

/** Maximum size of the operations in one message, in bytes. Clients split larger batches. */
export const OPERATIONS_BYTES_MAX = 1024 * 1024;

/*
 * The encoding of operations. Numbers are varints (varint.ts).
 *
 *   operation   key bytes | key ... | contents
 *   contents    0 (a delete), or 1 | payload bytes | payload ...
 */
const DELETE = 0;
const PUT = 1;

/** A validated copy of an operation. */
export interface PreparedOperation {
  readonly key: string;
  readonly keyBytes: number;
  /** Undefined deletes the key. */
  readonly value: Packable | undefined;
  readonly valueBytes: number;
}

/**
 * Validates and copies an operation.
 * @throws BadOperationError if the key or the value is invalid.
 */
export function prepareOperation({ key, value }: Operation): PreparedOperation {
  const keyBytes = checkKey(key);
  const prepared = value === undefined ? undefined : packableValue(value);
  const valueBytes = prepared === undefined ? 0 : payloadBytes(prepared);
  checkSizes(keyBytes, valueBytes);
  return { key, keyBytes, value: prepared, valueBytes };
}

/**
 * Validates a key and returns its length in UTF-8 bytes.
 * @throws BadOperationError if the key is invalid.
 */
export function checkKey(key: unknown): number {
  if (!isWellFormedString(key)) throw new BadOperationError('a key is not a well-formed string');
  const bytes = Buffer.byteLength(key);
  checkSizes(bytes, 0);
  return bytes;
}

function packableValue(value: unknown): Packable {
  try {
    return packable(plainCopy(value));
  } catch (cause) {
    if (isInstanceOf(cause, CopyTooLargeError))
      throw new BadOperationError(`a value ${excessOf(VALUE_BYTES_MAX, undefined)}`, 'SYNOD_VALUE_TOO_LARGE');
    const problem = `a value is not plain data (${textOf(cause)})`;
    throw new BadOperationError(problem, 'SYNOD_BAD_OPERATION', { cause });
  }
}

/**
 * Encodes operations for a `write` message.
 * @throws BadOperationError if they exceed {@link OPERATIONS_BYTES_MAX}.
 */
export function packPrepared(operations: readonly PreparedOperation[]): Uint8Array {
  let bytes = 0;
  for (const { keyBytes, value, valueBytes } of operations) {
    bytes +=
      value === undefined ? varintBytes(keyBytes) + keyBytes + 1 : operationBytes(keyBytes, valueBytes);
  }
  if (bytes > OPERATIONS_BYTES_MAX) {
    throw new BadOperationError(
      `operations of ${bytes} bytes exceed the limit of ${OPERATIONS_BYTES_MAX}; split them`,
    );
  }
  const target = Buffer.from(new ArrayBuffer(bytes));
  let position = 0;
  for (const { key, keyBytes, value, valueBytes } of operations) {
    position = writeVarint(keyBytes, target, position);
    position += target.write(key, position);
    if (value === undefined) {
      target[position++] = DELETE;
      continue;
    }
    target[position++] = PUT;
    position = writeVarint(valueBytes, target, position);
    writePayload(value, target, position);
    position += valueBytes;
  }
  return new Uint8Array(target.buffer);
}

export function packOperations(operations: readonly Operation[]): Uint8Array {
  return packPrepared(operations.map(prepareOperation));
}

/** Returns the size of an encoded put in bytes. */
export function operationBytes(keyBytes: number, valueBytes: number): number {
  return varintBytes(keyBytes) + keyBytes + 1 + varintBytes(valueBytes) + valueBytes;
}

/**
 * Skips the contents of an operation. Returns the payload size in bytes, or undefined for a delete.
 * @throws RangeError if the bytes are invalid.
 */
export function skipContents(reader: VarintReader): number | undefined {
  const kind = reader.next();
  if (kind === DELETE) return undefined;
  if (kind !== PUT) throw new RangeError(`unknown operation kind ${kind}`);
  const payloadBytes = reader.next();
  reader.skip(payloadBytes);
  return payloadBytes;
}

/**
 * Validates encoded operations and returns their count.
 * @throws BadOperationError if an operation is invalid.
 */
export function countOperations(operations: Uint8Array): number {
  if (operations.byteLength > OPERATIONS_BYTES_MAX) {
    throw new BadOperationError(
      `operations of ${operations.byteLength} bytes exceed the limit of ${OPERATIONS_BYTES_MAX}`,
    );
  }
  const reader = new VarintReader(operations);
  let count = 0;
  try {
    while (reader.hasMore) {
      const keyBytes = reader.next();
      reader.skip(keyBytes);
      const payloadBytes = skipContents(reader);
      checkSizes(keyBytes, payloadBytes ?? 0);
      if (
        payloadBytes !== undefined &&
        !isPayload(reader.bytes, reader.position - payloadBytes, reader.position)
      ) {
        throw new BadOperationError('a value cannot be decoded');
      }
      count += 1;
    }
  } catch (cause) {
    if (isError(cause) && cause.name === 'RangeError')
      throw new BadOperationError('the operations cannot be decoded', 'SYNOD_BAD_OPERATION', { cause });
    throw cause;
  }
  return count;
}

/** @throws BadOperationError if the key or the value is too large. */
export function checkSizes(keyBytes: number, valueBytes: number): void {
  if (keyBytes > KEY_BYTES_MAX)
    throw new BadOperationError(
      `a key of ${keyBytes} bytes exceeds the limit of ${KEY_BYTES_MAX}`,
      'SYNOD_KEY_TOO_LARGE',
    );
  if (valueBytes > VALUE_BYTES_MAX) {
    throw new BadOperationError(
      `a value of ${valueBytes} bytes exceeds the limit of ${VALUE_BYTES_MAX}`,
      'SYNOD_VALUE_TOO_LARGE',
    );
  }
}
