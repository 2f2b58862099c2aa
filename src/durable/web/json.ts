/* The JSON form of user data, as documented in docs/reference/routes.md#values. Browsers load this module too. */
import { TEMPORAL_CLASSES, type TemporalClass, temporalClassOf } from '../../../actors/support/temporal.ts';

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export type JsonObject = { readonly [key: string]: Json };

/** Many JSON parsers reject deeply nested documents. */
export const DEPTH_MAX = 100;

/** Describes how a tag, such as `$date`, is read. */
export interface Tag {
  readonly expected: string;
  readonly accepts: (json: unknown) => boolean;
  readonly read: (json: never, read: (inner: unknown) => unknown) => unknown;
}

export const matching = (pattern: RegExp) => (json: unknown) =>
  typeof json === 'string' && pattern.test(json);

/** `Date.parse` also accepts other formats, and moves a day such as February 30 into the next month. */
export function isIsoDate(text: string): boolean {
  const [, day] = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:T.+)?$/.exec(text) ?? [];
  return (
    day !== undefined && !Number.isNaN(Date.parse(text)) && new Date(day).toJSON()?.startsWith(day) === true
  );
}

/** A browser without `Temporal` gets the text. */
function readTemporal([name, text]: readonly [TemporalClass, string]): unknown {
  return globalThis.Temporal === undefined ? text : Temporal[name].from(text);
}

function isTemporalJson(json: unknown): boolean {
  if (!Array.isArray(json) || json.length !== 2) return false;
  const [name, text] = json;
  if (!TEMPORAL_CLASSES.includes(name) || typeof text !== 'string') return false;
  try {
    readTemporal([name, text]);
    return true;
  } catch {
    return false;
  }
}

/** Returns undefined for any value that is not one of `Temporal`. */
export function temporalToJson(value: object): Json | undefined {
  const name = temporalClassOf(value);
  return name && { $temporal: [name, String(value)] };
}

/** The tags of plain data, which every reader accepts. */
export const TAGS: Readonly<Record<string, Tag>> = {
  $undefined: { expected: 'true', accepts: (json) => json === true, read: () => undefined },
  $number: {
    expected: "'NaN', 'Infinity', '-Infinity' or '-0'",
    accepts: matching(/^(NaN|-?Infinity|-0)$/),
    read: (json: string) => Number(json),
  },
  $bigint: {
    expected: 'a string of digits',
    accepts: matching(/^-?\d+$/),
    read: (json: string) => BigInt(json),
  },
  $date: {
    expected: 'a date in ISO 8601 format',
    accepts: (json) => json === null || (typeof json === 'string' && isIsoDate(json)),
    read: (json: string | null) => new Date(json ?? Number.NaN),
  },
  $temporal: {
    expected: 'a class of Temporal and its text, such as ["PlainDate", "2026-01-31"]',
    accepts: isTemporalJson,
    read: readTemporal,
  },
  $bytes: {
    expected: 'a Base64 string',
    accepts: matching(/^[A-Za-z\d+/]*={0,2}$/),
    read: (json: string) =>
      globalThis.Buffer?.from(json, 'base64') ?? Uint8Array.from(atob(json), (byte) => byte.charCodeAt(0)),
  },
  $set: {
    expected: 'an array',
    accepts: Array.isArray,
    read: (json, read) => new Set(read(json) as unknown[]),
  },
  $map: {
    expected: 'an array of [key, value] pairs',
    accepts: (json) => Array.isArray(json) && json.every((pair) => Array.isArray(pair) && pair.length === 2),
    read: (json, read) => new Map(read(json) as [unknown, unknown][]),
  },
};

export interface JsonReaderOptions {
  readonly tags: Readonly<Record<string, Tag>>;
  /** Returns the error for the value at a path. */
  readonly invalid: (path: string, value: unknown, expected: string) => Error;
  /** Matches the keys that objects must not have. */
  readonly reservedKeys?: RegExp;
}

/** Returns a function that converts the JSON form of a value back into the value. `name` starts the paths in its errors. */
export function jsonReader({
  tags,
  invalid,
  reservedKeys,
}: JsonReaderOptions): (json: unknown, name: string) => unknown {
  function read(json: unknown, name: string, depth: number): unknown {
    if (typeof json !== 'object' || json === null) return json;
    if (depth > DEPTH_MAX) throw invalid(name, json, `at most ${DEPTH_MAX} levels of nesting`);
    if (Array.isArray(json)) return json.map((item, index) => read(item, `${name}[${index}]`, depth + 1));
    const entries = Object.entries(json);
    const [key, inner] = entries.find(([key]) => /^\$(?!\$)/.test(key)) ?? [];
    if (key === undefined)
      return Object.fromEntries(
        entries.map(([key, item]) => {
          if (reservedKeys?.test(key)) throw invalid(name, key, 'a key that is not reserved');
          return [key.replace(/^\$/, ''), read(item, `${name}.${key}`, depth + 1)];
        }),
      );
    const tag = tags[key];
    if (tag === undefined || entries.length > 1)
      throw invalid(
        name,
        key,
        `one of ${Object.keys(tags).join(', ')} as the only key, or a key with its $ doubled`,
      );
    if (!tag.accepts(inner)) throw invalid(`${name}.${key}`, inner, tag.expected);
    return tag.read(inner as never, (value) => read(value, `${name}.${key}`, depth + 1));
  }
  return (json, name) => read(json, name, 0);
}

/** Returns undefined for an object, a function or a symbol. */
export function primitiveToJson(value: unknown): Json | undefined {
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return value;
  if (value === undefined) return { $undefined: true };
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (Object.is(value, -0)) return { $number: '-0' };
  if (typeof value === 'number') return Number.isFinite(value) ? value : { $number: String(value) };
  return undefined;
}

/** Distinguishes a property from a tag. */
export function escapedKey(key: string): string {
  return key.startsWith('$') ? `$${key}` : key;
}

/** Bounds the work for objects that share their parts, whose JSON form can be exponentially larger. */
const VALUES_MAX = 1_000_000;

/**
 * Returns the JSON form of a value for the other side of the internet. Unlike an operator's form, it is complete or an
 * error, and it reveals nothing about errors. As in `JSON.stringify`, other classes become their `toJSON()` or their
 * fields, and undefined properties are omitted.
 *
 * @param invalid Returns the error for a value that has no such form.
 */
export function toPublicJson(value: unknown, invalid: (expected: string) => Error): Json {
  let count = 0;
  function write(value: unknown, depth: number): Json {
    if (++count > VALUES_MAX) throw invalid(`at most ${VALUES_MAX} values`);
    const primitive = primitiveToJson(value);
    if (primitive !== undefined) return primitive;
    // Unlike `instanceof`, this recognizes the objects of other realms.
    const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
    if (typeof value !== 'object' || value === null || kind === 'Promise')
      throw invalid(`data, not a ${kind.toLowerCase()}`);
    if (depth > DEPTH_MAX) throw invalid(`at most ${DEPTH_MAX} levels of nesting, and no cycle`);
    const inner = (item: unknown): Json => write(item, depth + 1);
    if (Array.isArray(value)) return Array.from(value, inner);
    const tagged = builtInToJson(value, kind, inner);
    if (tagged !== undefined) return tagged;
    if ('toJSON' in value && typeof value.toJSON === 'function') return inner(value.toJSON());
    // The content of a built-in object, such as a Blob, is not in its fields.
    if (kind !== 'Object') throw invalid(`data, not ${kind}. Use a Uint8Array for bytes`);
    const fields = Object.entries(value).filter(([, item]) => item !== undefined);
    return Object.fromEntries(fields.map(([key, item]) => [escapedKey(key), inner(item)]));
  }
  return write(value, 0);
}

/** Returns the tagged form of a built-in object, or undefined if its kind has no tag. */
function builtInToJson(value: object, kind: string, inner: (item: unknown) => Json): Json | undefined {
  if (kind === 'Error' || value instanceof Error) return { $error: {} };
  if (kind === 'Date') return { $date: (value as Date).toJSON() };
  if (kind === 'Map') return { $map: inner([...(value as Map<unknown, unknown>)]) };
  if (kind === 'Set') return { $set: inner([...(value as Set<unknown>)]) };
  if (kind === 'Uint8Array')
    return { $bytes: btoa(Array.from(value as Uint8Array, (byte) => String.fromCharCode(byte)).join('')) };
  return temporalToJson(value);
}
