import { types } from 'node:util';
import { DEPTH_MAX } from '../../../../actors/encoding/plain-data.ts';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { temporalClassOf } from '../../../../actors/support/temporal.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import type { AnyProvide } from '../../logic/provide.ts';

/**
 * Copies `config` into bytes for the executor threads. The bytes keep a `Buffer` a `Buffer`, which a message
 * between threads does not, and are unaffected by later changes to the caller's object.
 *
 * @param provide The function that receives `config`.
 * @throws BadOptionError if `config` is not plain data, or has no receiver. The message never has a value.
 */
export function packConfig(config: unknown, provide: AnyProvide | undefined): Uint8Array | undefined {
  if (config === undefined) return undefined;
  const packed = new DataCodec().pack(plainCopy(config, 'config', []));
  if (provide !== undefined) return packed;
  const message =
    'config: there is no provide function to receive it. Export `provide` from the machines module, or pass it to fromMachine';
  throw new BadOptionError('config', undefined, '', message);
}

/** Reverses {@link packConfig}. */
export function unpackConfig(packed: Uint8Array | undefined): unknown {
  return packed === undefined ? undefined : new DataCodec().unpack(packed);
}

function plainCopy(value: unknown, path: string, ancestors: readonly unknown[]): unknown {
  if (typeof value === 'function' || typeof value === 'symbol') throw notPlain(path, describeType(value));
  if (typeof value !== 'object' || value === null) return value;
  if (types.isDate(value) || types.isRegExp(value) || types.isUint8Array(value)) return value;
  if (temporalClassOf(value) !== undefined) return value;
  if (ancestors.includes(value)) throw notPlain(path, 'a circular reference');
  if (ancestors.length === DEPTH_MAX) throw notPlain('config', `more than ${DEPTH_MAX} levels of nesting`);
  const inside = [...ancestors, value];
  const copyItem = (item: unknown, index: number) => plainCopy(item, `${path}[${index}]`, inside);
  if (Array.isArray(value)) return Array.from(value, copyItem);
  if (types.isSet(value)) return new Set(Array.from(value, copyItem));
  if (types.isMap(value)) return new Map(Array.from(value, copyItem) as [unknown, unknown][]);
  if (!isPlainObject(value) && value !== process.env) throw notPlain(path, describeType(value));
  return Object.fromEntries(
    Object.entries(value).map(([key, part]) => [key, plainCopy(part, `${path}.${key}`, inside)]),
  );
}

function notPlain(path: string, received: string): BadOptionError {
  const message =
    `${path}: expected plain data; received ${received}. Each executor thread gets a copy of config, so pass ` +
    'settings such as a URL string, and create clients and functions in provide';
  return new BadOptionError(path, undefined, '', message);
}

/** Returns whether a value is an object literal of any realm, or has no prototype. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Describes the type of a value without revealing the value. */
export function describeType(value: unknown): string {
  if (value === undefined || value === null || Number.isNaN(value)) return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (Array.isArray(value)) return 'an array';
  return isPlainObject(value) ? 'an object' : `an instance of ${value.constructor?.name || 'a class'}`;
}
