/* The JSON form of user data, as documented in docs/http-api.md. */
import { types } from 'node:util';
import { classNameOf, isError, isObjectLiteral } from '../../../../actors/support/realms.ts';
import { RemoteActor } from '../../../../machines/actor-system/api/remote-actor.ts';
import { BadOptionError } from '../../../errors.ts';

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export type JsonObject = { readonly [key: string]: Json };

/** A limit is always necessary: objects that share their parts can have an exponentially larger JSON form. */
export const VALUE_BYTES_DEFAULT = 16 * 1024 * 1024;
/** Many JSON parsers reject deeply nested documents. */
const DEPTH_MAX = 100;
/** The approximate size of a number, or of the punctuation around another value. */
const VALUE_BYTES = 8;

/** Converts any value into its JSON form. Parts beyond approximately `bytesMax` are replaced by markers. */
export function toJson(value: unknown, bytesMax: number = VALUE_BYTES_DEFAULT): Json {
  return new JsonWriter(bytesMax).write(value);
}

class JsonWriter {
  readonly #ancestors: object[] = [];
  #bytesLeft: number;

  constructor(bytesMax: number) {
    this.#bytesLeft = bytesMax;
  }

  write(value: unknown): Json {
    this.#bytesLeft -= VALUE_BYTES;
    if (value === null || typeof value === 'boolean') return value;
    if (value === undefined) return { $undefined: true };
    if (typeof value === 'string') return this.#text(value, (text) => text);
    if (typeof value === 'bigint') return this.#text(String(value), ($bigint) => ({ $bigint }));
    if (typeof value === 'number') {
      if (Object.is(value, -0)) return { $number: '-0' };
      return Number.isFinite(value) ? value : { $number: String(value) };
    }
    if (typeof value !== 'object') return { $instance: { class: typeof value, value: null } };
    const ancestor = this.#ancestors.lastIndexOf(value);
    if (ancestor >= 0) return { $cycle: this.#ancestors.length - ancestor };
    if (this.#ancestors.length >= DEPTH_MAX) return { $truncated: 1 };
    this.#ancestors.push(value);
    const json = this.#object(value);
    this.#ancestors.pop();
    return json;
  }

  #object(value: object): Json {
    if (Array.isArray(value)) return this.#items(value, value.length);
    if (isObjectLiteral(value) || Object.getPrototypeOf(value) === null) return this.#fields(value);
    if (value instanceof RemoteActor)
      return { $actor: this.#fields({ machine: value.machine, id: value.id, path: value.path }) };
    if (types.isDate(value)) return { $date: this.write(value.toJSON()) };
    if (types.isMap(value)) return { $map: this.#items(value, value.size) };
    if (types.isSet(value)) return { $set: this.#items(value, value.size) };
    if (types.isUint8Array(value))
      return this.#text(Buffer.from(value).toString('base64'), ($bytes) => ({ $bytes }));
    if (isError(value)) {
      const { name, message, stack } = value;
      const names = Object.getOwnPropertyNames(value).filter((key) => key !== 'stack');
      const own = Object.fromEntries(names.map((key) => [key, Reflect.get(value, key)]));
      return { $error: this.#fields({ name, message, ...own, ...(stack !== undefined && { stack }) }) };
    }
    return {
      $instance: { class: classNameOf(Object.getPrototypeOf(value)) ?? '', value: this.#contents(value) },
    };
  }

  #contents(value: object): Json {
    if (types.isTypedArray(value)) return this.#items(value, value.length);
    if (types.isAnyArrayBuffer(value)) return this.write(new Uint8Array(value));
    if (types.isDataView(value))
      return this.write(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
    if (types.isRegExp(value) || value instanceof URLSearchParams) return this.write(String(value));
    if (types.isBoxedPrimitive(value)) return this.write(value.valueOf());
    const replacement: unknown =
      'toJSON' in value && typeof value.toJSON === 'function' ? value.toJSON() : value;
    return replacement === value ? this.#fields(value) : this.write(replacement);
  }

  #text(text: string, wrap: (text: string) => Json): Json {
    const kept = text.slice(0, Math.max(this.#bytesLeft, VALUE_BYTES));
    this.#bytesLeft -= Buffer.byteLength(kept);
    return kept === text
      ? wrap(text)
      : { $truncated: text.length - kept.length, $start: kept.isWellFormed() ? kept : kept.slice(0, -1) };
  }

  #items(items: Iterable<unknown>, count: number): Json[] {
    const json: Json[] = [];
    for (const item of items) {
      if (this.#bytesLeft <= 0) return [...json, { $truncated: count - json.length }];
      json.push(this.write(item));
    }
    return json;
  }

  #fields(value: object): Json {
    const entries = Object.entries(value);
    const json: [string, Json][] = [];
    for (const [key, item] of entries) {
      if (this.#bytesLeft <= key.length) {
        json.push(['$truncated', entries.length - json.length]);
        break;
      }
      this.#bytesLeft -= key.length;
      json.push([key.startsWith('$') ? `$${key}` : key, this.write(item)]);
    }
    return Object.fromEntries(json);
  }
}

interface Tag {
  readonly expected: string;
  readonly accepts: (json: unknown) => boolean;
  readonly read: (json: never, read: (inner: unknown) => unknown) => unknown;
}

const matching = (pattern: RegExp) => (json: unknown) => typeof json === 'string' && pattern.test(json);

/** `Date.parse` also accepts other formats, and moves a day such as February 30 into the next month. */
export function isIsoDate(text: string): boolean {
  const [, day] = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:T.+)?$/.exec(text) ?? [];
  return (
    day !== undefined && !Number.isNaN(Date.parse(text)) && new Date(day).toJSON()?.startsWith(day) === true
  );
}

const TAGS: Readonly<Record<string, Tag>> = {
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
  $bytes: {
    expected: 'a Base64 string',
    accepts: matching(/^[A-Za-z\d+/]*={0,2}$/),
    read: (json: string) => Buffer.from(json, 'base64'),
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
  $actor: {
    expected: 'an object with a machine and an id',
    accepts: (json) => {
      const { machine, id, path = [] } = (json ?? {}) as Partial<RemoteActor>;
      return Array.isArray(path) && [machine, id, ...path].every(matching(/./s));
    },
    read: ({ machine, id, path }: RemoteActor) => new RemoteActor(machine, id, path),
  },
};

/**
 * Converts the JSON form of a value back into the value.
 * @param name The name of the value in error messages.
 * @throws BadOptionError if a tag is malformed, unknown, or only used in responses.
 */
export function fromJson(json: unknown, name: string, depth = 0): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (depth > DEPTH_MAX) throw new BadOptionError(name, json, `at most ${DEPTH_MAX} levels of nesting`);
  if (Array.isArray(json)) return json.map((item, index) => fromJson(item, `${name}[${index}]`, depth + 1));
  const entries = Object.entries(json);
  const [key, inner] = entries.find(([key]) => /^\$(?!\$)/.test(key)) ?? [];
  if (key === undefined)
    return Object.fromEntries(
      entries.map(([key, item]) => [key.replace(/^\$/, ''), fromJson(item, `${name}.${key}`, depth + 1)]),
    );
  const tag = TAGS[key];
  if (tag === undefined || entries.length > 1) {
    const expected = `one of ${Object.keys(TAGS).join(', ')} as the only key, or a key with its $ doubled`;
    throw new BadOptionError(name, key, expected);
  }
  if (!tag.accepts(inner)) throw new BadOptionError(`${name}.${key}`, inner, tag.expected);
  return tag.read(inner as never, (value) => fromJson(value, `${name}.${key}`, depth + 1));
}
