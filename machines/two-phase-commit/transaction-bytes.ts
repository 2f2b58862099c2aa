import { Buffer } from 'node:buffer';
import { isBinary } from '../../actors/encoding/plain-data.ts';
import { asBuffer } from '../../actors/encoding/span.ts';
import { BadTransactionError } from './errors.ts';
import { checkTransaction, TRANSACTION_BYTES_MAX, type Transaction, type Value } from './transaction.ts';

/*
 * The binary encoding of transactions. It is a subset of MessagePack, so `unpack` can read it too. The codec
 * is specialized because `pack` is slow for many small values.
 *
 *   transaction   93 | array | array | array    reads, conditions, writes
 *                 94 | four arrays              the same, and the checksums of the reads
 *   array         dd | items 4 | item ...       keys alternate with their versions or values
 *   item          db | bytes 4 | UTF-8 ...      string
 *                 c6 | bytes 4 | ...            binary
 *                 cb | 8                        version or checksum
 *                 c0                            null
 */
const LIST_OF_3 = 0x93;
const LIST_OF_4 = 0x94;
const LIST = 0xdd;
const TEXT = 0xdb;
const BINARY = 0xc6;
const NUMBER = 0xcb;
const NONE = 0xc0;
/** Size of the header of an array, string or binary, in bytes. */
const HEADER_BYTES = 5;
const NUMBER_BYTES = 8;

type Item = Value | number | null;
type Pair = readonly [string, Item];

const NO_PAIRS: readonly never[] = [];

/**
 * Encodes a transaction. Nodes forward the resulting bytes unchanged.
 * @throws BadTransactionError if {@link decodeTransaction} would reject the transaction.
 */
export function encodeTransaction(transaction: Transaction): Uint8Array<ArrayBuffer> {
  checkTransaction(transaction);
  const bytes = transactionBytes(transaction);
  checkSize(bytes.length);
  return bytes;
}

/**
 * Decodes and validates a transaction. Binary values in the result are views into `bytes`.
 * @throws BadTransactionError if the bytes are invalid.
 */
export function decodeTransaction(bytes: Uint8Array): Transaction {
  checkSize(bytes.length);
  const transaction = readTransaction(bytes);
  checkTransaction(transaction);
  return transaction;
}

function checkSize(bytes: number): void {
  if (bytes > TRANSACTION_BYTES_MAX)
    throw new BadTransactionError(
      `a transaction of ${bytes} bytes exceeds transactionBytesMax (${TRANSACTION_BYTES_MAX})`,
    );
}

export function transactionBytes(transaction: Transaction): Uint8Array<ArrayBuffer> {
  const { reads, conditions, writes, checksums = NO_PAIRS } = transaction;
  const hasChecksums = checksums.length > 0;
  const size = 1 + listBytes(reads) + listBytes(conditions) + listBytes(writes);
  const bytes = Buffer.allocUnsafe(hasChecksums ? size + listBytes(checksums) : size);
  bytes[0] = hasChecksums ? LIST_OF_4 : LIST_OF_3;
  writeList(writes, bytes, writeList(conditions, bytes, writeList(reads, bytes, 1)));
  if (hasChecksums) writeList(checksums, bytes, size);
  return bytes;
}

/** Encodes a group as an array header followed by its encoded transactions. */
export function packGroup(transactions: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  let bytes = HEADER_BYTES;
  for (const transaction of transactions) bytes += transaction.length;
  const packed = Buffer.allocUnsafeSlow(bytes);
  let position = writeHeader(LIST, transactions.length, packed, 0);
  for (const transaction of transactions) {
    packed.set(transaction, position);
    position += transaction.length;
  }
  return packed;
}

function readTransaction(bytes: Uint8Array): Transaction {
  const reader = new Reader(bytes);
  const transaction = reader.transaction();
  if (!reader.isAtEnd) throw new BadTransactionError('the encoded transaction has trailing bytes');
  return transaction;
}

/**
 * Decodes a group's transactions. Binary values in the result are views into `bytes`.
 * @throws BadTransactionError if the bytes are invalid.
 */
export function unpackGroup(bytes: Uint8Array): Transaction[] {
  const reader = new Reader(bytes);
  const transactions: Transaction[] = [];
  for (let left = reader.header(LIST); left > 0; left--) transactions.push(reader.transaction());
  return transactions;
}

function listBytes(list: readonly Pair[]): number {
  let bytes = HEADER_BYTES;
  for (const pair of list) bytes += itemBytes(pair[0]) + itemBytes(pair[1]);
  return bytes;
}

function writeList(list: readonly Pair[], target: Buffer, start: number): number {
  let position = writeHeader(LIST, list.length * 2, target, start);
  for (const pair of list) position = writeItem(pair[1], target, writeItem(pair[0], target, position));
  return position;
}

function itemBytes(item: Item): number {
  if (typeof item === 'string') return HEADER_BYTES + Buffer.byteLength(item);
  if (item === null) return 1;
  return isBinary(item) ? HEADER_BYTES + item.length : 1 + NUMBER_BYTES;
}

function writeHeader(kind: number, length: number, target: Buffer, start: number): number {
  target[start] = kind;
  for (let byte = 1; byte <= 4; byte++) target[start + byte] = length >>> (32 - 8 * byte);
  return start + HEADER_BYTES;
}

function writeItem(item: Item, target: Buffer, start: number): number {
  if (item === null) {
    target[start] = NONE;
    return start + 1;
  }
  if (typeof item === 'number') {
    target[start] = NUMBER;
    return target.writeDoubleBE(item, start + 1);
  }
  const contents = start + HEADER_BYTES;
  if (typeof item === 'string') {
    const length = target.write(item, contents);
    return writeHeader(TEXT, length, target, start) + length;
  }
  target.set(item, contents);
  return writeHeader(BINARY, item.length, target, start) + item.length;
}

/** Decodes values sequentially from a buffer. */
class Reader {
  readonly #bytes: Buffer;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = asBuffer(bytes);
  }

  get isAtEnd(): boolean {
    return this.#position === this.#bytes.length;
  }

  transaction(): Transaction {
    const kind = this.#bytes[this.#position];
    if (kind !== LIST_OF_3 && kind !== LIST_OF_4) throw malformed();
    this.#position += 1;
    const transaction: Transaction = {
      reads: this.#pairs(isVersion),
      conditions: this.#pairs(isValueOrNone),
      writes: this.#pairs(isValueOrNone),
    };
    return kind === LIST_OF_3 ? transaction : { ...transaction, checksums: this.#pairs(isVersion) };
  }

  /** Reads a header of the given kind, and returns the length that it declares. */
  header(kind: number): number {
    const start = this.#position;
    this.#position = start + HEADER_BYTES;
    if (this.#bytes[start] !== kind || this.#position > this.#bytes.length) throw malformed();
    return this.#bytes.readUInt32BE(start + 1);
  }

  #pairs<Second extends Item>(isSecond: (item: Item) => item is Second): readonly [string, Second][] {
    const items = this.header(LIST);
    if (items === 0) return NO_PAIRS;
    if (items > this.#bytes.length - this.#position) throw malformed();
    // Allocate the exact size, because V8 reserves 17 elements for an array that grows.
    const pairs = new Array<[string, Second]>((items + 1) >> 1);
    for (let item = 0; item < items; item += 2) {
      const key = this.#item();
      const second = this.#item();
      if (typeof key !== 'string' || !isSecond(second)) throw malformed();
      pairs[item >> 1] = [key, second];
    }
    return pairs;
  }

  #item(): Item {
    const bytes = this.#bytes;
    const kind = bytes[this.#position];
    if (kind === NONE) {
      this.#position += 1;
      return null;
    }
    if (kind === NUMBER) {
      const start = this.#position + 1;
      this.#position = start + NUMBER_BYTES;
      if (this.#position > bytes.length) throw malformed();
      return bytes.readDoubleBE(start);
    }
    const length = this.header(kind === BINARY ? BINARY : TEXT);
    const start = this.#position;
    this.#position += length;
    if (this.#position > bytes.length) throw malformed();
    return kind === BINARY
      ? new Uint8Array(bytes.buffer, bytes.byteOffset + start, length)
      : bytes.toString(undefined, start, this.#position);
  }
}

function isVersion(item: Item): item is number {
  return typeof item === 'number' && Number.isSafeInteger(item) && item >= 0;
}

function isValueOrNone(item: Item): item is Value | null {
  return typeof item !== 'number';
}

function malformed(): BadTransactionError {
  return new BadTransactionError('the encoded transaction has invalid bytes');
}
