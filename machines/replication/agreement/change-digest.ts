import { crc32 } from 'node:zlib';
import { checksumOf } from '../../../actors/encoding/checksum.ts';
import { packBorrowed } from '../../../actors/encoding/codec.ts';
import type { Span } from '../../../actors/encoding/span.ts';
import type { Packable } from '../../../actors/storage/cache/record-payload.ts';
import type { FailedOperation } from '../../shared/refusal.ts';

/**
 * The number of recent slots whose totals a replica keeps, so that it can compare itself with a replica that
 * lags this far.
 */
export const SLOTS_KEPT = 1024;

/**
 * Each item is hashed with its kind, so that a string is distinguished from encoded data with the same bytes.
 */
const TEXT = 1;
const PACKED = 2;
const DELETED = 3;
const TRUE = 4;
const FALSE = 5;

/**
 * A running digest of every byte that the operations of one application write and return.
 *
 * Totals are stored, and compared between processes. A change of the hash therefore needs new fields in `StateHeader` and
 * `ChangeReport`.
 */
export class ChangeDigest {
  /** A ring buffer of the total after each recent slot. */
  readonly #totals = new Uint32Array(SLOTS_KEPT);
  /** The sum of the hashes of all slots, modulo 2^32. Because it is a sum, no later slot hides a difference. */
  #total: number;
  /** The hash of the current slot, or 0 if nothing has been recorded for it. */
  #hash = 0;

  /** Continues from the `total` that the application had after slot `applied`. */
  constructor(applied: number, total: number) {
    this.#total = total;
    this.#totals[applied % SLOTS_KEPT] = total;
  }

  /** Records that an operation wrote a value, or deleted the key if `value` is null. */
  noteWrite(key: string, value: Packable | null): void {
    this.#note(TEXT, crc32(key));
    if (value === null) this.#note(DELETED, 0);
    else this.#note(typeof value === 'string' ? TEXT : PACKED, crc32(value));
  }

  /**
   * Records a write and the result `true`, like {@link noteWrite} and {@link noteResult}, for a key and value
   * given as bytes.
   */
  noteDirectPut(key: Span, value: Span, isText: boolean): void {
    this.#note(TEXT, checksumOf(key, key.start, key.end));
    this.#note(isText ? TEXT : PACKED, checksumOf(value, value.start, value.end));
    this.#note(TRUE, 0);
  }

  /** Records the result of an operation, which must be plain data. */
  noteResult(result: unknown): void {
    if (typeof result === 'boolean') {
      this.#note(result ? TRUE : FALSE, 0);
      return;
    }
    const packed = packBorrowed(result);
    this.#note(PACKED, checksumOf(packed, packed.start, packed.end));
  }

  /**
   * Records a failure without its message, which may contain a path or depend on the Node.js version.
   * @param isLegacy Whether another node may have applied the operation with a release that did not record rejections.
   */
  noteFailure({ code, rejection }: FailedOperation, isLegacy: boolean): void {
    this.noteResult({ refused: code });
    if (rejection !== undefined && !isLegacy) this.noteResult([rejection.code, rejection.data]);
  }

  endSlot(index: number): void {
    if (this.#hash !== 0) this.#total = (this.#total + mix(this.#hash ^ index)) >>> 0;
    this.#totals[index % SLOTS_KEPT] = this.#total;
    this.#hash = 0;
  }

  /** Returns the total after one of the last {@link SLOTS_KEPT} slots. */
  totalAt(index: number): number {
    return this.#totals[index % SLOTS_KEPT]!;
  }

  #note(kind: number, checksum: number): void {
    this.#hash = mix(mix(this.#hash + kind) ^ checksum);
  }
}

/** Spreads each bit over the whole word. It is a bijection, so one differing checksum always gives a different hash. */
function mix(word: number): number {
  const once = Math.imul(word ^ (word >>> 16), 0x9e3779b1);
  const twice = Math.imul(once ^ (once >>> 15), 0x9e3779b1);
  return twice ^ (twice >>> 16);
}
