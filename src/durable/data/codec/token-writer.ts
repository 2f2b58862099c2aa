import { Buffer } from 'node:buffer';
import { Span } from '../../../../actors/encoding/span.ts';
import * as type from './message-pack.ts';
import { ObjectNumbers } from './object-numbers.ts';
import {
  FORMAT_BYTE,
  isTag,
  LARGE_BIGINT,
  NEGATIVE_ZERO,
  NUMBER,
  REFERENCE,
  type Token,
  UTF16_STRING,
} from './tags.ts';

/**
 * Only this many recent shapes are searched for a match. An older shape is defined again, which only costs
 * space.
 */
const RECENT_SHAPES = 32;
const BYTE_ORDER_MARK = 0xfeff;
/** Room for the format byte and the array header, whose size is known only after the last token. */
export const PREFIX_BYTES = 6;
/** The size of the largest number, which also exceeds that of any header. */
const TOKEN_BYTES_MAX = 9;
/** Up to this length, a loop copies a string faster than a call into Node.js. */
const LOOPED_LENGTH_MAX = 31;
/** A longer string is measured, because room for three bytes per character would waste much memory. */
const UNMEASURED_LENGTH_MAX = 0xffff;
const BUFFER_BYTES = { initial: 8192, keptMax: 32 * 1024 * 1024 };

/** The buffer for the next writer. A writer takes it, because a getter or a codec may pack another value. */
let spare: Span | undefined;

/** Receives the tokens of a value, and escapes the numbers that MessagePack cannot represent. */
export abstract class TokenSink {
  /** Adds an object if the sink knows it already, for example as a reference. Otherwise, returns false. */
  abstract addKnown(value: object): boolean;
  /** Adds the tag of an object. Every object must begin with this call, so that the reader numbers it identically. */
  abstract addObject(tag: number, value: object): void;
  abstract addTag(tag: number): void;
  /** Adds an integer from 0 to 2 ** 32 - 1. */
  abstract addCount(count: number): void;
  abstract addConstant(value: boolean | null | undefined): void;
  abstract addString(text: string): void;
  abstract addBinary(bytes: Uint8Array): void;
  abstract addShape(keys: readonly string[]): void;
  /** Adds a number that needs no escape, or a bigint of 64 bits. */
  abstract addNumeric(number: number | bigint): void;

  addNumber(number: number): void {
    if (Object.is(number, -0)) this.addTag(NEGATIVE_ZERO);
    else if (isTag(number)) {
      this.addTag(NUMBER);
      this.addTag(number);
    } else this.addNumeric(number);
  }

  addBigInt(number: bigint): void {
    if (BigInt.asIntN(64, number) === number) this.addNumeric(number);
    else {
      this.addTag(LARGE_BIGINT);
      this.addConstant(number < 0n);
      this.addString((number < 0n ? -number : number).toString(16));
    }
  }

  /** Called before and after the children of the last object. */
  enter(): void {}
  leave(): void {}
}

/** Encodes tokens. */
export class TokenWriter extends TokenSink {
  readonly #out: Span = spare ?? new Span(Buffer.allocUnsafeSlow(BUFFER_BYTES.initial));
  readonly #shapes: (readonly string[])[] = [];
  readonly #numbers = new ObjectNumbers();
  #count = 0;

  constructor() {
    super();
    spare = undefined;
    this.#out.end = PREFIX_BYTES;
  }

  /** The size of the tokens so far. */
  get size(): number {
    return this.#out.end - PREFIX_BYTES;
  }

  /** Returns the format byte and the tokens in a new ArrayBuffer. The writer must not be used afterwards. */
  finish(): Uint8Array<ArrayBuffer> {
    const { bytes, view } = this.#out;
    const count = this.#count;
    const start = count < 16 ? 4 : count <= 0xffff ? 2 : 0;
    view.setUint32(2, count);
    bytes[start] = FORMAT_BYTE;
    bytes[start + 1] = count < 16 ? type.FIXARRAY + count : type.ARRAY_16 + (count <= 0xffff ? 0 : 1);
    return this.finishPart(start);
  }

  /** Like {@link finish}, but returns only the tokens. */
  finishPart(start: number = PREFIX_BYTES): Uint8Array<ArrayBuffer> {
    const { bytes, view, end } = this.#out;
    if (bytes.length <= BUFFER_BYTES.keptMax) spare = this.#out;
    return new Uint8Array(new Uint8Array(view.buffer, start, end - start));
  }

  /** Adds any token. Returns the number of encoded tokens, which is 2 for a string that needs an escape. */
  addToken(token: Token): number {
    const count = this.#count;
    if (typeof token === 'string') this.addString(token);
    else if (isTag(token)) this.addTag(token);
    else if (typeof token === 'number' || typeof token === 'bigint') this.addNumeric(token);
    else if (typeof token === 'object' && token !== null) this.addBinary(token);
    else this.addConstant(token);
    return this.#count - count;
  }

  addKnown(value: object): boolean {
    const number = this.#numbers.find(value);
    if (number < 0) return false;
    this.addTag(REFERENCE);
    this.addCount(number);
    return true;
  }

  addObject(tag: number, value: object): void {
    this.#numbers.add(value);
    this.addTag(tag);
  }

  addTag(tag: number): void {
    const out = this.#begin(1);
    out.bytes[out.end++] = tag;
  }

  addCount(count: number): void {
    const out = this.#begin(TOKEN_BYTES_MAX);
    if (count <= type.FIXINT_MAX) out.bytes[out.end++] = count;
    else writeSized(out, type.UINT_8, count);
  }

  addConstant(value: boolean | null | undefined): void {
    const out = this.#begin(TOKEN_BYTES_MAX);
    if (value === undefined) {
      out.view.setUint32(out.end, type.FIXEXT_1, true);
      out.end += 3;
    } else out.bytes[out.end++] = value === null ? type.NIL : value ? type.TRUE : type.FALSE;
  }

  addNumeric(number: number | bigint): void {
    if (typeof number === 'bigint') {
      const out = this.#begin(TOKEN_BYTES_MAX);
      out.bytes[out.end] = type.INT_64;
      out.view.setBigInt64(out.end + 1, number);
      out.end += 9;
    } else if (number >>> 0 === number) this.addCount(number);
    else writeSigned(this.#begin(TOKEN_BYTES_MAX), number);
  }

  addString(text: string): void {
    const { length } = text;
    const bytesMax = length <= UNMEASURED_LENGTH_MAX ? 3 * length : Buffer.byteLength(text);
    const out = this.#begin(TOKEN_BYTES_MAX + bytesMax);
    if ((length <= LOOPED_LENGTH_MAX && writeShortAscii(out, text)) || writeUtf8(out, text, bytesMax)) return;
    out.bytes[out.end++] = UTF16_STRING;
    this.addBinary(Buffer.from(text, 'utf16le'));
  }

  addBinary(bytes: Uint8Array): void {
    const out = this.#begin(TOKEN_BYTES_MAX + bytes.length);
    writeSized(out, type.BIN_8, bytes.length);
    out.bytes.set(bytes, out.end);
    out.end += bytes.length;
  }

  addShape(keys: readonly string[]): void {
    const shapes = this.#shapes;
    const oldest = Math.max(0, shapes.length - RECENT_SHAPES);
    for (let number = shapes.length - 1; number >= oldest; number--) {
      if (!areSameKeys(shapes[number]!, keys)) continue;
      this.addCount(number);
      return;
    }
    this.addCount(shapes.length);
    this.addCount(keys.length);
    shapes.push(keys);
    for (const key of keys) this.addString(key);
  }

  /** Counts a token and makes room for it. */
  #begin(bytesMax: number): Span {
    this.#count += 1;
    return this.#out.reserve(bytesMax);
  }
}

/** Writes the smallest of the three variants of a type that holds `size`, followed by `size`. */
function writeSized(out: Span, type8: number, size: number): void {
  const { view, end } = out;
  const variant = size <= 0xff ? 0 : size <= 0xffff ? 1 : 2;
  view.setUint8(end, type8 + variant);
  if (variant === 0) view.setUint8(end + 1, size);
  else if (variant === 1) view.setUint16(end + 1, size);
  else view.setUint32(end + 1, size);
  out.end = end + 1 + (1 << variant);
}

/** Writes a number that is neither an unsigned 32-bit integer nor a tag. */
function writeSigned(out: Span, number: number): void {
  const { view, end } = out;
  if ((number | 0) === number) {
    const variant = number >= -0x80 ? 0 : number >= -0x8000 ? 1 : 2;
    view.setUint8(end, type.INT_8 + variant);
    view.setInt32(end + 1, number << (32 - (8 << variant)));
    out.end = end + 1 + (1 << variant);
  } else {
    view.setUint8(end, type.FLOAT_64);
    view.setFloat64(end + 1, number);
    out.end = end + 9;
  }
}

/** Returns false, and leaves the end unchanged, if the string is not ASCII. */
function writeShortAscii(out: Span, text: string): boolean {
  const { bytes, end } = out;
  const { length } = text;
  for (let index = 0; index < length; index++) {
    const code = text.charCodeAt(index);
    if (code > 0x7f) return false;
    bytes[end + 1 + index] = code;
  }
  bytes[end] = type.FIXSTR + length;
  out.end = end + 1 + length;
  return true;
}

/** Returns false, and leaves the end unchanged, if the string would not round-trip through UTF-8. */
function writeUtf8(out: Span, text: string, bytesMax: number): boolean {
  const { bytes, end } = out;
  // Assumes one byte per character, and moves the content if its header turns out to be larger.
  const assumed = end + stringHeaderBytes(text.length);
  const size = bytes.write(text, assumed, bytesMax);
  if (size !== text.length) {
    // UTF-8 cannot represent lone surrogates, and the stored format does not use it for text that starts with a byte order mark.
    if (text.charCodeAt(0) === BYTE_ORDER_MARK || !text.isWellFormed()) return false;
    const start = end + stringHeaderBytes(size);
    if (start !== assumed) bytes.copyWithin(start, assumed, assumed + size);
  }
  if (size < 32) bytes[out.end++] = type.FIXSTR + size;
  else writeSized(out, type.STR_8, size);
  out.end += size;
  return true;
}

function stringHeaderBytes(size: number): number {
  return size < 32 ? 1 : size <= 0xff ? 2 : size <= 0xffff ? 3 : 5;
}

export function areSameKeys(keys: readonly string[], otherKeys: readonly string[]): boolean {
  if (keys.length !== otherKeys.length) return false;
  for (let index = 0; index < keys.length; index++) if (keys[index] !== otherKeys[index]) return false;
  return true;
}
