import { types } from 'node:util';
import { temporalClassOf } from '../../../actors/support/temporal.ts';

/** Converts data without cycles to values that JSON can represent. */
export function jsonDataOf(value: unknown): unknown {
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null || types.isDate(value)) return value;
  if (temporalClassOf(value) !== undefined) return String(value);
  if (Array.isArray(value) || types.isSet(value)) return Array.from(value, jsonDataOf);
  const entries = types.isMap(value) ? [...value] : Object.entries(value);
  if (entries.some(([key]) => typeof key === 'object')) return jsonDataOf(entries);
  return Object.fromEntries(entries.map(([key, item]) => [String(key), jsonDataOf(item)]));
}

/**
 * Returns a shallow copy with a hidden `toJSON` method, so that only serializers see the converted data.
 * @param convert Receives the copy as it is when it is serialized, because an observer may have removed secrets from it.
 */
export function withJson<Value extends object>(value: Value, convert: (copy: Value) => unknown): Value {
  const copy = { ...value };
  return Object.defineProperty(copy, 'toJSON', { value: () => convert(copy) });
}

/** Estimates the memory that data without cycles occupies. */
export function bytesOf(value: unknown): number {
  if (typeof value === 'string') return 16 + value.length;
  if (typeof value !== 'object' || value === null) return 16;
  let bytes = 32;
  for (const item of types.isMap(value) || types.isSet(value) ? value : Object.values(value))
    bytes += bytesOf(item);
  return bytes;
}
