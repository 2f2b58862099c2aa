import { types } from 'node:util';
import { isPrototypeOfBuiltIn } from '../support/realms.ts';
import { describeValue } from '../support/wording.ts';
import { hasOnlyEnumerableFields } from './instances.ts';

/** The maximum nesting depth of arrays and objects. Deeper and circular data is rejected. */
export const DEPTH_MAX = 1000;

/** The approximate overhead of a value in memory. */
const OVERHEAD_BYTES = 16;

/**
 * The approximate size of a number, or of another value that needs no memory besides its slot in an array.
 */
const SLOT_BYTES = 8;

/**
 * The maximum size of a copy, as measured by {@link estimateBytes}. The copy of a small value can exhaust the
 * heap, for example if the value is a sparse array, or nested arrays that each contain the same array twice.
 */
export const COPY_BYTES_MAX = 256 * 1024 * 1024;

/** The copy of a value would exceed {@link COPY_BYTES_MAX}. */
export class CopyTooLargeError extends RangeError {
  constructor() {
    super(`the data takes more than ${COPY_BYTES_MAX / 1024 ** 2} MiB in memory`);
  }
}

type Fields = Record<string, unknown>;

/** V8 removes this check from a `for...in` loop, which unlike `Object.entries` allocates nothing. */
// biome-ignore lint/suspicious/noShadowRestrictedNames: it is that method.
const { hasOwnProperty } = Object.prototype;

/** The state of one deep copy. */
interface CopyState {
  readonly isAnswer: boolean;
  bytesLeft: number;
}

/** Returns the approximate size of plain data in memory. */
export function estimateBytes(value: unknown): number {
  if (typeof value === 'string') return OVERHEAD_BYTES + value.length;
  return typeof value !== 'object' || value === null ? SLOT_BYTES : estimateObject(value);
}

function estimateObject(value: object): number {
  let bytes = 2 * OVERHEAD_BYTES;
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) bytes += estimateBytes(value[index]);
  } else if (isBinary(value)) {
    bytes += value.byteLength;
  } else {
    const fields = value as Fields;
    for (const key in fields)
      if (hasOwnProperty.call(fields, key)) bytes += OVERHEAD_BYTES + key.length + estimateBytes(fields[key]);
  }
  return bytes;
}

/**
 * Returns a deep copy that equals what would be read back from disk, so that replicas hold the same data
 * whether or not they have restarted. Binaries become plain Uint8Arrays. Exceptions from getters propagate.
 * @throws TypeError if the data is not plain, or would be read back differently.
 * @throws CopyTooLargeError if the copy would exceed `bytesMax`.
 */
export function plainCopy(value: unknown, bytesMax = COPY_BYTES_MAX): unknown {
  return copyOf(value, 0, { isAnswer: false, bytesLeft: bytesMax });
}

/**
 * Returns a deep copy of a response. Responses are sent but not stored, so they may also contain dates,
 * 64-bit bigints, and instances of application classes, if they have `toJSON` or only enumerable fields.
 * @throws TypeError if the data would change in transit. Other errors are as for {@link plainCopy}.
 */
export function responseCopy(value: unknown): unknown {
  return copyOf(value, 0, { isAnswer: true, bytesLeft: COPY_BYTES_MAX });
}

/**
 * Replaces each binary in freshly decoded data with a copy, in place, and returns the data. A decoded binary is a view into a log
 * entry or a frame, which an application must not be able to change. The class and the offset of a view also differ between
 * replicas.
 */
export function detachBinaries(decoded: unknown): unknown {
  if (typeof decoded !== 'object' || decoded === null) return decoded;
  if (isBinary(decoded)) return new Uint8Array(decoded);
  if (Array.isArray(decoded)) {
    for (let index = 0; index < decoded.length; index++)
      if (typeof decoded[index] === 'object') decoded[index] = detachBinaries(decoded[index]);
  } else {
    const fields = decoded as Fields;
    for (const key in fields) if (typeof fields[key] === 'object') fields[key] = detachBinaries(fields[key]);
  }
  return decoded;
}

/** Returns whether a value is a string that UTF-8 can encode. */
export function isWellFormedString(value: unknown): value is string {
  return typeof value === 'string' && value.isWellFormed();
}

/**
 * Returns whether a value is a real Uint8Array of any realm. A proxy of one, or an object that only has its prototype,
 * throws when read.
 */
export function isBinary(value: unknown): value is Uint8Array {
  return types.isUint8Array(value) && 'subarray' in value;
}

/**
 * Returns the string unchanged.
 * @throws TypeError if the string contains a lone surrogate, which UTF-8 cannot encode.
 */
export function wellFormed(value: string): string {
  if (!value.isWellFormed())
    throw new TypeError(`${describeValue(value.slice(0, 100))} is not a well-formed string`);
  return value;
}

/** Copies one value. The caller has already counted the value's slot. */
function copyOf(value: unknown, depth: number, state: CopyState): unknown {
  // Avoids `switch (typeof value)`, for which V8 materializes the type name.
  if (typeof value === 'string') {
    count(OVERHEAD_BYTES - SLOT_BYTES + value.length, state);
    return wellFormed(value);
  }
  if (typeof value === 'number') return state.isAnswer ? value : value + 0; // -0 is read back from disk as 0
  if (typeof value === 'boolean' || value === undefined || value === null) return value;
  if (typeof value === 'object') return copyObject(value, depth + 1, state);
  if (typeof value === 'bigint' && state.isAnswer && BigInt.asIntN(64, value) === value) return value;
  throw new TypeError(`a ${typeof value} is not plain data`);
}

/** Charges bytes to the copy's budget before they are allocated. */
function count(bytes: number, state: CopyState): void {
  state.bytesLeft -= bytes;
  if (state.bytesLeft < 0) throw new CopyTooLargeError();
}

/** Copies with a loop, because `map` would preserve holes and `Array.from` is four times slower. */
function copyArray(items: readonly unknown[], depth: number, state: CopyState): unknown[] {
  // Read once, because a getter of an item may lengthen the array, and a proxy may return anything.
  const { length } = items;
  if (length >>> 0 !== length) throw new TypeError('an array without a valid length is not plain data');
  count(length * SLOT_BYTES, state);
  const copy = new Array<unknown>(length);
  for (let index = 0; index < length; index++) copy[index] = copyOf(items[index], depth, state);
  return copy;
}

function copyObject(value: object, depth: number, state: CopyState): unknown {
  count(2 * OVERHEAD_BYTES - SLOT_BYTES, state);
  if (isBinary(value)) {
    count(value.byteLength, state);
    return new Uint8Array(value);
  }
  if (depth > DEPTH_MAX)
    throw new TypeError(
      `data that is circular or nested more than ${DEPTH_MAX} levels deep is not plain data`,
    );
  if (Array.isArray(value)) return copyArray(value, depth, state);
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype !== null && !isPrototypeOfBuiltIn(prototype, Object)) {
    if (value instanceof Uint8Array)
      throw new TypeError('an object that imitates a Uint8Array is not plain data');
    const { isAnswer } = state;
    if (isAnswer && types.isDate(value)) return new Date(Date.prototype.getTime.call(value));
    if (!isAnswer || !hasOnlyFields(value)) throw new TypeError(`a ${nameOfClass(value)} is not plain data`);
    if ('toJSON' in value && typeof value.toJSON === 'function') return copyOf(value.toJSON(), depth, state);
    if (!hasOnlyEnumerableFields(value))
      throw new TypeError(
        `a ${nameOfClass(value)} has getters or private state, and no toJSON, so it is not plain data`,
      );
  }
  const fields = value as Fields;
  const copy: Fields = {};
  for (const key in fields) {
    if (!hasOwnProperty.call(fields, key)) continue;
    if (key === '__proto__') throw new TypeError('"__proto__" cannot be a key of plain data');
    count(OVERHEAD_BYTES + key.length + SLOT_BYTES, state);
    copy[wellFormed(key)] = copyOf(fields[key], depth, state);
  }
  return copy;
}

/** Returns false for instances of built-in classes (maps, errors, promises), which have internal state. */
function hasOnlyFields(value: object): boolean {
  return Object.prototype.toString.call(value) === '[object Object]';
}

function nameOfClass(value: object): string {
  return typeof value.constructor === 'function' ? value.constructor.name : 'object of an unknown class';
}
