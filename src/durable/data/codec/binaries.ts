import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import type { BuiltInClass } from '../../../../actors/support/realms.ts';

const VIEWS = {
  DataView,
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float16Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
};

export type Binary = ArrayBuffer | ArrayBufferView;

/** Returns the built-in class of an ArrayBuffer or a view, or undefined for any other object. */
export function binaryClassOf(value: object): BuiltInClass | undefined {
  if (types.isArrayBuffer(value)) return ArrayBuffer;
  if (!ArrayBuffer.isView(value)) return undefined;
  if (Buffer.isBuffer(value)) return Buffer;
  if (types.isDataView(value)) return DataView;
  // The built-in getter reads an internal slot, so it works across realms and a subclass cannot override it.
  const name: string = Reflect.get(Uint8Array.prototype, Symbol.toStringTag, value);
  return VIEWS[name as keyof typeof VIEWS];
}

/**
 * Returns the bytes of a binary value without copying. For a view, only its own range is included, because
 * the rest of the underlying buffer may be a pool shared with other Buffers.
 */
export function bytesOf(value: Binary): Buffer {
  const buffer = ArrayBuffer.isView(value) ? value.buffer : value;
  // Creating a view of a detached buffer would throw.
  if (buffer.byteLength === 0) return Buffer.alloc(0);
  return ArrayBuffer.isView(value)
    ? Buffer.from(buffer, value.byteOffset, value.byteLength)
    : Buffer.from(buffer);
}

/** Restores a binary value that shares the memory of `bytes`, which must span a whole ArrayBuffer. */
export function restoreBinary(className: string, bytes: Buffer<ArrayBuffer>): Binary {
  if (className === 'Buffer') return bytes;
  if (className === 'ArrayBuffer') return bytes.buffer;
  const View: new (buffer: ArrayBuffer) => ArrayBufferView = VIEWS[className as keyof typeof VIEWS];
  return new View(bytes.buffer);
}
