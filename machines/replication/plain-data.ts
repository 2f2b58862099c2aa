import { types } from 'node:util';

declare global {
  interface String {
    /** In Node.js from 20; TypeScript lists it from es2024. */
    isWellFormed(): boolean;
  }
}

/** The nesting of lists and objects, at most. Deeper ones, and circular ones, are refused. */
export const DEPTH_MAX = 1000;

/** The approximate overhead of a value in memory. */
const OVERHEAD_BYTES = 16;

/** The approximate size of plain data in memory. */
export function estimateBytes(value: unknown): number {
  if (typeof value === 'string') return OVERHEAD_BYTES + value.length;
  return typeof value !== 'object' || value === null ? 8 : estimateObject(value);
}

function estimateObject(value: object): number {
  let bytes = 2 * OVERHEAD_BYTES;
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) bytes += estimateBytes(value[index]);
  } else if (value instanceof Uint8Array) {
    bytes += value.byteLength;
  } else {
    for (const [key, item] of Object.entries(value))
      bytes += OVERHEAD_BYTES + key.length + estimateBytes(item);
  }
  return bytes;
}

/**
 * A deep copy, exactly as it would be read back from disk: so replicas have the same data whether they were restarted or
 * not. Binaries become plain Uint8Arrays.
 * @throws TypeError for data that is not plain, or would be read back differently.
 */
export function plainCopy(value: unknown): unknown {
  return copyOf(value, 0, false);
}

/**
 * A copy of an answer, which is sent and not stored. So it may have more than plain data: dates, bigints of 64 bits, and
 * objects of the application's own classes, of which the fields are sent.
 * @throws TypeError for data that would arrive differently.
 */
export function answerCopy(value: unknown): unknown {
  return copyOf(value, 0, true);
}

/** Whether it is a string that UTF-8 can encode. */
export function isText(value: unknown): value is string {
  return typeof value === 'string' && value.isWellFormed();
}

/** Returns the string. @throws TypeError if UTF-8 cannot encode it (half of a surrogate pair). */
export function wellFormed(value: string): string {
  if (!value.isWellFormed()) throw new TypeError(`${JSON.stringify(value)} is not a well-formed string`);
  return value;
}

function copyOf(value: unknown, depth: number, isAnswer: boolean): unknown {
  // Not a switch, for which V8 makes the name of the type.
  if (typeof value === 'string') return wellFormed(value);
  if (typeof value === 'number') return isAnswer ? value : value + 0; // -0 comes back from disk as 0
  if (typeof value === 'boolean' || value === undefined || value === null) return value;
  if (typeof value === 'object') return copyObject(value, depth + 1, isAnswer);
  if (typeof value === 'bigint' && isAnswer && BigInt.asIntN(64, value) === value) return value;
  throw new TypeError(`a ${typeof value} is not plain data`);
}

/** A loop: `map` would keep holes, and `Array.from` takes four times as long. */
function copyArray(items: readonly unknown[], depth: number, isAnswer: boolean): unknown[] {
  const copy = new Array<unknown>(items.length);
  for (let index = 0; index < items.length; index++) copy[index] = copyOf(items[index], depth, isAnswer);
  return copy;
}

function copyObject(value: object, depth: number, isAnswer: boolean): unknown {
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (depth > DEPTH_MAX)
    throw new TypeError(`data that is nested more than ${DEPTH_MAX} deep, or in itself, is not plain data`);
  if (Array.isArray(value)) return copyArray(value, depth, isAnswer);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) {
    if (isAnswer && types.isDate(value)) return structuredClone(value);
    if (!isAnswer || !hasOnlyFields(value)) throw new TypeError(`a ${nameOfClass(value)} is not plain data`);
    if ('toJSON' in value && typeof value.toJSON === 'function')
      return copyOf(value.toJSON(), depth, isAnswer);
  }
  const copy: Record<string, unknown> = {};
  for (const [key, item] of Object.entries(value)) {
    if (key === '__proto__') throw new TypeError('"__proto__" cannot be a key of plain data');
    copy[wellFormed(key)] = copyOf(item, depth, isAnswer);
  }
  return copy;
}

/** Objects of built-in classes (maps, errors, promises) have internal state. */
function hasOnlyFields(value: object): boolean {
  return Object.prototype.toString.call(value) === '[object Object]';
}

function nameOfClass(value: object): string {
  return typeof value.constructor === 'function' ? value.constructor.name : 'object of no known class';
}
