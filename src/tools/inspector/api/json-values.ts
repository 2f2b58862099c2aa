/* The JSON form that operators see, which shows any value and truncates large ones. See docs/reference/routes.md. */
import { types } from 'node:util';
import { classNameOf, isError, isObjectLiteral } from '../../../../actors/support/realms.ts';
import { RemoteActor } from '../../../durable/logic/remote-actor.ts';
import {
  DEPTH_MAX,
  escapedKey,
  type Json,
  type JsonObject,
  jsonReader,
  matching,
  primitiveToJson,
  TAGS,
  temporalToJson,
} from '../../../durable/web/json.ts';
import { BadOptionError } from '../../../errors.ts';

export type { Json, JsonObject };

/** A limit is always necessary: objects that share their parts can have an exponentially larger JSON form. */
export const VALUE_BYTES_DEFAULT = 16 * 1024 * 1024;
/** The approximate size of a number, or of the punctuation around another value. */
const VALUE_BYTES = 8;

/** Converts any value into its JSON form. Parts beyond approximately `bytesMax` are replaced by markers. */
export function toJson(value: unknown, bytesMax: number = VALUE_BYTES_DEFAULT): Json {
  return new JsonWriter(bytesMax).write(value);
}

class JsonWriter {
  readonly #ancestors: object[] = [];
  #bytesLeft: number;
  /** Additional room for the properties that follow a truncated value, which a long array would otherwise hide. */
  #reserveBytes: number;

  constructor(bytesMax: number) {
    this.#bytesLeft = bytesMax;
    this.#reserveBytes = bytesMax / 4;
  }

  write(value: unknown): Json {
    this.#bytesLeft -= VALUE_BYTES;
    if (typeof value === 'string') return this.#text(value, (text) => text);
    if (typeof value === 'bigint') return this.#text(String(value), ($bigint) => ({ $bigint }));
    const primitive = primitiveToJson(value);
    if (primitive !== undefined) return primitive;
    if (typeof value !== 'object' || value === null)
      return { $instance: { class: typeof value, value: null } };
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
    const temporal = temporalToJson(value);
    if (temporal !== undefined) return temporal;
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
      const name = escapedKey(key);
      const remaining = entries.length - json.length;
      // Half of the reserve is left to the objects that contain this one.
      const shareBytes = Math.floor(this.#reserveBytes / 2 / remaining);
      if (this.#bytesLeft > key.length) {
        this.#bytesLeft -= key.length;
        json.push([name, this.write(item)]);
      } else if (shareBytes > key.length + VALUE_BYTES) {
        json.push([name, this.#writeFromReserve(item, key.length, shareBytes)]);
      } else {
        json.push(['$truncated', remaining]);
        break;
      }
    }
    return Object.fromEntries(json);
  }

  /** Writes a property within its share of the reserve, and gives back what the property has not used. */
  #writeFromReserve(item: unknown, keyBytes: number, shareBytes: number): Json {
    const othersBytes = this.#reserveBytes - shareBytes;
    [this.#bytesLeft, this.#reserveBytes] = [shareBytes - keyBytes, 0];
    const json = this.write(item);
    [this.#bytesLeft, this.#reserveBytes] = [0, othersBytes + this.#bytesLeft];
    return json;
  }
}

/**
 * Converts the JSON form of a value back into the value. Its second argument names the value in error messages.
 * @throws BadOptionError if a tag is malformed, unknown, or only used in responses.
 */
export const fromJson = jsonReader({
  tags: {
    ...TAGS,
    $actor: {
      expected: 'an object with a machine and an id',
      accepts: (json) => {
        const { machine, id, path = [] } = (json ?? {}) as Partial<RemoteActor>;
        return Array.isArray(path) && [machine, id, ...path].every(matching(/./s));
      },
      read: ({ machine, id, path }: RemoteActor) => new RemoteActor(machine, id, path),
    },
  },
  invalid: (path, value, expected) => new BadOptionError(path, value, expected),
});
