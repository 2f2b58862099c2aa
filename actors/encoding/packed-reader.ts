import { Packr } from 'msgpackr/pack';
import { Span } from './span.ts';

/** MessagePack tags. FIXMAP, FIXARRAY and FIXSTR carry a length in their low bits. */
const FIXMAP = 0x80;
const FIXARRAY = 0x90;
const FIXSTR = 0xa0;
export const NIL = 0xc0;
const FALSE = 0xc2;
const TRUE = 0xc3;
const BIN_8 = 0xc4;
const FLOAT_64 = 0xcb;
const UINT_8 = 0xcc;
const UINT_16 = 0xcd;
const UINT_32 = 0xce;
const INT_8 = 0xd0;
const INT_32 = 0xd2;
const FIXEXT_1 = 0xd4;
const STR_8 = 0xd9;
export const STR_32 = 0xdb;
const ARRAY_16 = 0xdc;
export const ARRAY_32 = 0xdd;
const MAP_16 = 0xde;
const NEGATIVE_FIXINT = 0xe0;

/** Returned instead of a length if the next value has another type. The position is then unchanged. */
export const OTHER = -1;

/**
 * A cache of recently decoded short strings, indexed by hash. Field names, message types and addresses repeat
 * often.
 */
const recentStrings = new Array<string>(1024).fill('');
const RECENT_BYTES_MAX = 15;

const unpackr = new Packr({ useRecords: false, mapsAsObjects: true, copyBuffers: false });

/**
 * A cursor over msgpackr output that can skip values, locate their bytes or decode them. Every method throws
 * a RangeError if the data is truncated.
 *
 * Strings are decoded here rather than by msgpackr. Without its native addon, msgpackr drops a leading U+FEFF
 * from strings of over 64 bytes. With the addon, it returns slices of larger strings, so a retained value
 * keeps its neighbours in memory.
 */
export class PackedReader {
  readonly all: Span;
  position = 0;
  readonly #source: Uint8Array;
  readonly #binaries: 'views' | 'copies';
  readonly #view: DataView;
  /**
   * Limits the total length of allocated arrays. Each item takes at least one byte, so larger declared
   * lengths are invalid.
   */
  #itemsLeft: number;

  /** @param binaries Whether decoded binaries are views into the source, or copies. */
  constructor(bytes: Uint8Array, binaries: 'views' | 'copies' = 'views') {
    this.all = new Span(bytes);
    this.#source = bytes;
    this.#binaries = binaries;
    this.#view = this.all.view;
    this.#itemsLeft = bytes.length;
  }

  get isAtEnd(): boolean {
    return this.position === this.all.end;
  }

  /** Decodes the next value. Each value may be decoded only once. */
  value(): unknown {
    const tag = this.#view.getUint8(this.position);
    if (tag < FIXMAP) return this.#unsigned(0);
    if (tag === TRUE || tag === FALSE) return this.#unsigned(0) === TRUE;
    if (isStringTag(tag)) return this.#string(this.stringLength());
    const items = this.arrayLength();
    return items === OTHER ? this.#otherValue(tag) : this.#array(items);
  }

  /** Skips the next value if it equals `number` (0 to 127), and returns whether it did. */
  skipIfEquals(number: number): boolean {
    if (this.#view.getUint8(this.position) !== number) return false;
    this.position += 1;
    return true;
  }

  /** Reads an array header and returns the number of items, or {@link OTHER}. */
  arrayLength(): number {
    const tag = this.#view.getUint8(this.position);
    if (tag >= FIXARRAY && tag < FIXSTR) return this.#unsigned(0) - FIXARRAY;
    return tag === ARRAY_16 || tag === ARRAY_32 ? this.#unsigned(2 << (tag - ARRAY_16)) : OTHER;
  }

  /** Reads a string header and returns the length in bytes, or {@link OTHER}. */
  stringLength(): number {
    const tag = this.#view.getUint8(this.position);
    if (tag >= FIXSTR && tag < NIL) return this.#unsigned(0) - FIXSTR;
    return isStringTag(tag) ? this.#unsigned(1 << (tag - STR_8)) : OTHER;
  }

  /** Reads a binary header and returns the length in bytes, or {@link OTHER}. */
  binaryLength(): number {
    const tag = this.#view.getUint8(this.position);
    return isBinaryTag(tag) ? this.#unsigned(1 << (tag - BIN_8)) : OTHER;
  }

  /** Skips the content after a string or binary header, and returns the offset of that content. */
  skip(bytes: number): number {
    const start = this.position;
    if (bytes > this.all.end - start) throw new RangeError('the packed data ends in the middle of a value');
    this.position = start + bytes;
    return start;
  }

  /**
   * Skips an array of strings, binaries, nulls and integers from 0 to 127. Returns false for any other value,
   * and leaves the position unspecified.
   */
  skipTuple(): boolean {
    let left = this.arrayLength();
    const view = this.#view;
    let { position } = this;
    for (; left > 0; left--) {
      const tag = view.getUint8(position++);
      if (tag >= FIXSTR && tag < NIL) position += tag - FIXSTR;
      else if (tag === STR_8 || tag === BIN_8) position += 1 + view.getUint8(position);
      else if (tag === STR_8 + 1 || tag === BIN_8 + 1) position += 2 + view.getUint16(position);
      else if (tag === STR_32 || tag === BIN_8 + 2) position += 4 + view.getUint32(position);
      else if (tag >= FIXMAP && tag !== NIL) return false;
    }
    this.skip(position - this.position);
    return left === 0;
  }

  /**
   * Reads a tag and the unsigned integer in the `bytes` bytes after it. If `bytes` is 0, returns the tag
   * itself.
   */
  #unsigned(bytes: number): number {
    const view = this.#view;
    const start = this.position;
    this.position = start + 1 + bytes;
    if (bytes <= 1) return view.getUint8(start + bytes);
    return bytes === 2 ? view.getUint16(start + 1) : view.getUint32(start + 1);
  }

  #otherValue(tag: number): unknown {
    if (tag < FIXARRAY) return this.#object(this.#unsigned(0) - FIXMAP);
    if (tag >= NEGATIVE_FIXINT) return this.#unsigned(0) - 256;
    if (tag >= MAP_16) return this.#object(this.#unsigned(2 << (tag - MAP_16)));
    if (isBinaryTag(tag)) return this.#binary();
    switch (tag) {
      case NIL:
        this.position += 1;
        return null;
      case UINT_8:
      case UINT_16:
      case UINT_32:
        return this.#unsigned(1 << (tag - UINT_8));
      case FLOAT_64:
        return this.#view.getFloat64(this.skip(9) + 1);
      default:
        return this.#rareValue(tag);
    }
  }

  /** Decodes negative numbers, bigints, dates and other extensions. */
  #rareValue(tag: number): unknown {
    // msgpackr encodes `undefined` as extension 0.
    if (tag === FIXEXT_1 && this.#view.getUint8(this.position + 1) === 0) return void this.skip(3);
    if (tag >= INT_8 && tag <= INT_32) {
      const bytes = 1 << (tag - INT_8);
      const unusedBits = 32 - 8 * bytes;
      return (this.#unsigned(bytes) << unusedBits) >> unusedBits;
    }
    let first: unknown;
    unpackr.unpackMultiple(
      this.#source.subarray(this.position),
      (value: unknown, _?: number, end?: number) => {
        first = value;
        this.skip(end!);
        return false;
      },
    );
    return first;
  }

  #binary(): Uint8Array {
    const view = this.#source.subarray(this.skip(this.binaryLength()), this.position);
    return this.#binaries === 'views' ? view : new Uint8Array(view);
  }

  #array(length: number): unknown[] {
    this.#itemsLeft -= length;
    if (this.#itemsLeft < 0) throw new RangeError('the packed data ends in the middle of an array');
    const items = new Array<unknown>(length);
    for (let index = 0; index < length; index++) items[index] = this.value();
    return items;
  }

  #object(length: number): Record<string, unknown> {
    const object: Record<string, unknown> = {};
    for (let left = length; left > 0; left--) {
      const key = this.value();
      if (typeof key === 'object' && key !== null)
        throw new TypeError('a packed object has a key that is not a primitive value');
      // Assigning `__proto__` would set the prototype, so the key is renamed, as msgpackr does.
      object[key === '__proto__' ? '__proto_' : (key as string)] = this.value();
    }
    return object;
  }

  #string(length: number): string {
    const start = this.skip(length);
    const { bytes, view } = this.all;
    // Omitting the encoding selects UTF-8 and avoids the encoding lookup.
    if (length > RECENT_BYTES_MAX) return bytes.toString(undefined, start, start + length);
    let hash = length;
    for (let index = 0; index < length; index++) hash = (hash * 31 + view.getUint8(start + index)) & 1023;
    const recent = recentStrings[hash]!;
    let same = 0;
    // A non-ASCII byte reads as negative, so it never matches a character code.
    if (recent.length === length)
      while (same < length && recent.charCodeAt(same) === view.getInt8(start + same)) same++;
    if (same === length && recent.length === length) return recent;
    recentStrings[hash] = bytes.toString(undefined, start, start + length);
    return recentStrings[hash]!;
  }
}

export function isStringTag(tag: number): boolean {
  return (tag >= FIXSTR && tag < NIL) || (tag >= STR_8 && tag <= STR_32);
}

export function isBinaryTag(tag: number): boolean {
  return tag >= BIN_8 && tag <= BIN_8 + 2;
}
