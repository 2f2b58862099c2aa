import { Buffer, isAscii } from 'node:buffer';

/** Up to this size a loop copies faster than a call into Node.js. */
const LOOPED_BYTES_MAX = 512;
const NO_BYTES = Buffer.alloc(0);
const NO_VIEW = new DataView(NO_BYTES.buffer, 0, 0);

/**
 * A movable range of a buffer. Hot paths reuse one span for every record or operation, because creating a
 * view of a hundred bytes takes longer than copying them.
 */
export class Span {
  bytes: Buffer;
  /** A view of the same memory as `bytes`. */
  view: DataView;
  start = 0;
  end: number;

  constructor(bytes: Uint8Array = NO_BYTES) {
    this.bytes = asBuffer(bytes);
    this.view = bytes === NO_BYTES ? NO_VIEW : new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.end = bytes.length;
  }

  get length(): number {
    return this.end - this.start;
  }

  /** Points this span at a range of another span's buffer. */
  pointAt(other: Span, start: number, end: number): this {
    if (this.view !== other.view) {
      this.bytes = other.bytes;
      this.view = other.view;
    }
    this.start = start;
    this.end = end;
    return this;
  }

  /**
   * Copies the bytes to a position in the buffer of `target`, and returns the end offset there. The ranges
   * must not overlap.
   */
  copyTo(target: Span, position: number): number {
    const { view, start, end } = this;
    const length = end - start;
    if (length > LOOPED_BYTES_MAX) return position + this.bytes.copy(target.bytes, position, start, end);
    const to = target.view;
    let from = start;
    let at = position;
    // Copies eight bytes at a time as floats, but stops at a NaN, whose bits may not be preserved. `| 0`
    // avoids overflow checks.
    for (; from <= end - 16; from = (from + 16) | 0, at = (at + 16) | 0) {
      const first = view.getFloat64(from, true);
      const second = view.getFloat64((from + 8) | 0, true);
      if (Number.isNaN(first) || Number.isNaN(second)) break;
      to.setFloat64(at, first, true);
      to.setFloat64((at + 8) | 0, second, true);
    }
    for (; from <= end - 4; from += 4, at += 4) to.setInt32(at, view.getInt32(from, true), true);
    if (length < 4) for (; from < end; from++, at++) to.setUint8(at, view.getUint8(from));
    else if (from < end) to.setInt32(position + length - 4, view.getInt32(end - 4, true), true);
    return position + length;
  }

  /** Returns a copy of the first bytes. It may be part of Node.js's buffer pool. */
  pooledCopy(length: number = this.length): Buffer {
    const copy = Buffer.allocUnsafe(length);
    this.bytes.copy(copy, 0, this.start, this.start + length);
    return copy;
  }

  /** Returns whether the buffer of `other` contains the same bytes at `position`. */
  isAt(other: Span, position: number): boolean {
    const { view, start, length } = this;
    const otherView = other.view;
    let done = 0;
    for (; done + 4 <= length; done += 4)
      if (otherView.getInt32(position + done, true) !== view.getInt32(start + done, true)) return false;
    for (; done < length; done++)
      if (otherView.getUint8(position + done) !== view.getUint8(start + done)) return false;
    return true;
  }

  /** Compares two spans bytewise, and returns a negative number, zero or a positive number. */
  compare(other: Span): number {
    const { view } = this;
    const otherView = other.view;
    const end = (this.start + Math.min(this.length, other.length)) | 0;
    let here = this.start | 0;
    let at = other.start | 0;
    for (; here <= end - 4; here = (here + 4) | 0, at = (at + 4) | 0) {
      const mine = view.getUint32(here);
      const theirs = otherView.getUint32(at);
      if (mine !== theirs) return mine < theirs ? -1 : 1;
    }
    for (; here < end; here++, at++) {
      const order = view.getUint8(here) - otherView.getUint8(at);
      if (order !== 0) return order;
    }
    return this.length - other.length;
  }

  /** Ensures room for `bytes` more bytes after the end, moving to a larger buffer if necessary. */
  reserve(bytes: number): this {
    if (this.end + bytes <= this.bytes.length) return this;
    const larger = new Span(Buffer.allocUnsafeSlow(Math.max(this.end + bytes, 2 * this.bytes.length)));
    this.copyTo(larger, this.start);
    return this.pointAt(larger, this.start, this.end);
  }

  append(other: Span): void {
    this.end = other.copyTo(this.reserve(other.length), this.end);
  }

  /**
   * Touches the three cache lines of a small record at `position`, so that a later read finds them in the CPU
   * cache.
   */
  prefetch(position: number): number {
    const { bytes } = this;
    if (position + 128 >= this.end) return 0;
    return bytes[position]! ^ bytes[(position + 64) | 0]! ^ bytes[(position + 128) | 0]!;
  }

  isAscii(): boolean {
    if (this.length > LOOPED_BYTES_MAX) return isAscii(this.bytes.subarray(this.start, this.end));
    const { view, end } = this;
    let position = this.start;
    let bits = 0;
    for (; position <= end - 16; position = (position + 16) | 0) {
      bits |= view.getInt32(position, true) | view.getInt32((position + 4) | 0, true);
      bits |= view.getInt32((position + 8) | 0, true) | view.getInt32((position + 12) | 0, true);
    }
    for (; position + 4 <= end; position += 4) bits |= view.getInt32(position, true);
    for (; position < end; position++) bits |= view.getUint8(position);
    return (bits & 0x80808080) === 0;
  }
}

/**
 * Converts spans to buffers for libraries that require them. Short spans share reused buffers to avoid
 * allocation.
 */
export class BorrowedArrays {
  readonly #buffer = new Span(Buffer.alloc(LOOPED_BYTES_MAX));
  readonly #byLength = new Array<Buffer | undefined>(LOOPED_BYTES_MAX + 1);

  /** Returns a buffer with the span's bytes. The buffer is valid until the next call. */
  of(span: Span): Buffer {
    const { length } = span;
    if (length > LOOPED_BYTES_MAX) return span.bytes.subarray(span.start, span.end);
    span.copyTo(this.#buffer, 0);
    this.#byLength[length] ??= this.#buffer.bytes.subarray(0, length);
    return this.#byLength[length];
  }
}

/** Returns a Buffer that shares its memory with `bytes`. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return bytes.constructor === Buffer
    ? (bytes as Buffer)
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

const sink = new Int32Array(1);

/** Consumes the result of prefetches, because V8 eliminates reads whose result is unused. */
export function keepReads(bits: number): void {
  sink[0] = bits;
}
