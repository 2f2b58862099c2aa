import { Buffer } from 'node:buffer';
import { Span } from '../../../../actors/encoding/span.ts';
import * as type from './message-pack.ts';
import type { Token } from './tags.ts';

/** Up to this size, copying the data into a reused buffer is cheaper than creating views of it. */
const COPIED_BYTES_MAX = 4096;
/**
 * ASCII strings are sliced from a window of this size, which is decoded with one call into Node.js. A slice
 * keeps its window in memory, so the window is small.
 */
const WINDOW_BYTES = 1024;
const SLICED_BYTES_MAX = 255;

/** The buffer for the next reader. A reader takes it, because a codec may unpack another value. */
let spare: Span | undefined;

/** Decodes the output of a TokenWriter. Every method throws a RangeError if the data is corrupt. */
export class TokenReader {
  readonly #in: Span;
  readonly #bytes: Buffer;
  readonly #end: number;
  #position = 2;
  #window = '';
  #windowStart = 0;

  constructor(bytes: Uint8Array) {
    this.#end = bytes.length;
    if (bytes.length > COPIED_BYTES_MAX) this.#in = new Span(bytes);
    else {
      this.#in = spare ?? new Span(Buffer.allocUnsafeSlow(COPIED_BYTES_MAX));
      spare = undefined;
      this.#in.bytes.set(bytes);
    }
    this.#bytes = this.#in.bytes;
    const header = bytes[1] ?? 0;
    if (header === type.ARRAY_16 || header === type.ARRAY_16 + 1) this.skip(2 << (header - type.ARRAY_16));
    else if (header < type.FIXARRAY || header >= type.FIXSTR)
      throw new RangeError('the packed data is not an array of tokens');
  }

  /** Checks that all tokens were read. The reader must not be used afterwards. */
  finish(): void {
    if (this.#position !== this.#end) throw new RangeError('unexpected bytes after the packed value');
    if (this.#end <= COPIED_BYTES_MAX) spare = this.#in;
  }

  get isAtTag(): boolean {
    return this.#bytes[this.#position]! >= type.NEGATIVE_FIXINT;
  }

  /** Returns the next token. A binary token is a Buffer that is backed by its own ArrayBuffer. */
  next(): Token {
    const byte = this.#bytes[this.skip(1)]!;
    if (byte <= type.FIXINT_MAX) return byte;
    if (byte >= type.NEGATIVE_FIXINT) return byte - 256;
    if (byte === type.STR_8) return this.#string(this.#bytes[this.skip(1)]!);
    if (byte >= type.FIXSTR && byte < type.NIL) return this.#string(byte - type.FIXSTR);
    return this.#other(byte);
  }

  /**
   * Returns the bytes of the next count and that many strings, one character per byte, without advancing.
   * Returns undefined if there are many strings, or if one is long or escaped.
   */
  peekStrings(): string | undefined {
    const bytes = this.#bytes;
    const start = this.#position;
    const limit = Math.min(this.#end, start + WINDOW_BYTES);
    let left = bytes[start]!;
    let end = start + 1;
    if (left > type.FIXINT_MAX) return undefined;
    for (; left > 0 && end < limit; left--) {
      const byte = bytes[end]!;
      if (byte >= type.FIXSTR && byte < type.NIL) end += 1 + byte - type.FIXSTR;
      else if (byte === type.STR_8) end += 2 + bytes[end + 1]!;
      else return undefined;
    }
    return left === 0 && end <= limit ? this.#latin1(start, end) : undefined;
  }

  /** Advances by a number of bytes, and returns the previous position. */
  skip(bytes: number): number {
    const start = this.#position;
    if (bytes > this.#end - start) throw new RangeError('the packed data is incomplete');
    this.#position = start + bytes;
    return start;
  }

  #other(byte: number): Token {
    const { view } = this.#in;
    if (isVariantOf(type.STR_8, byte)) return this.#string(this.#unsigned(byte - type.STR_8));
    if (isVariantOf(type.UINT_8, byte)) return this.#unsigned(byte - type.UINT_8);
    if (byte === type.FLOAT_64) return view.getFloat64(this.skip(8));
    if (byte === type.TRUE || byte === type.FALSE) return byte === type.TRUE;
    if (byte === type.NIL) return null;
    if (byte === type.FIXEXT_1 && this.#unsigned(1) === 0) return undefined;
    if (byte === type.INT_64) return view.getBigInt64(this.skip(8));
    if (isVariantOf(type.INT_8, byte)) {
      const unusedBits = 32 - (8 << (byte - type.INT_8));
      return (this.#unsigned(byte - type.INT_8) << unusedBits) >> unusedBits;
    }
    if (!isVariantOf(type.BIN_8, byte)) throw new RangeError(`the packed data has the unknown type ${byte}`);
    const start = this.skip(this.#unsigned(byte - type.BIN_8));
    const copy = Buffer.allocUnsafeSlow(this.#position - start);
    this.#bytes.copy(copy, 0, start, this.#position);
    return copy;
  }

  /** Reads an unsigned integer of 1, 2 or 4 bytes. */
  #unsigned(variant: number): number {
    const { view } = this.#in;
    const start = this.skip(1 << variant);
    return variant === 0
      ? view.getUint8(start)
      : variant === 1
        ? view.getUint16(start)
        : view.getUint32(start);
  }

  #string(size: number): string {
    const start = this.skip(size);
    const end = start + size;
    const span = this.#in;
    if (size > SLICED_BYTES_MAX || !span.pointAt(span, start, end).isAscii())
      return this.#bytes.toString(undefined, start, end);
    return this.#latin1(start, end);
  }

  #latin1(start: number, end: number): string {
    if (end > this.#windowStart + this.#window.length) {
      this.#window = this.#bytes.toString('latin1', start, Math.min(start + WINDOW_BYTES, this.#end));
      this.#windowStart = start;
    }
    return this.#window.slice(start - this.#windowStart, end - this.#windowStart);
  }
}

function isVariantOf(type8: number, byte: number): boolean {
  return byte >= type8 && byte <= type8 + 2;
}
