import { types } from 'node:util';
import type { InspectedSnapshot } from '../../../actors/core/inspection/inspection.ts';
import { isError } from '../../../actors/support/realms.ts';

/** The estimated size beyond which the rest of a context, an event, an output or an error is omitted. */
const BYTES_MAX = 256 * 1024;
const VALUE_BYTES = 16;
const DEPTH_MAX = 64;
const TYPE_LENGTH_MAX = 1024;
const OMITTED = '…';

/**
 * Copies user data for an observer in another thread. Unlike a structured clone, a copy has a limited size and
 * no cycles, and functions and actor references do not make it fail.
 */
export class DataCopier {
  /** The estimated size of all copies. */
  bytes = 0;
  #limit = 0;
  readonly #ancestors = new Set<object>();

  copy<Value>(value: Value): Value {
    this.#limit = this.bytes + BYTES_MAX;
    return this.#copy(value) as Value;
  }

  snapshot({ status, value, context, output, error }: Partial<InspectedSnapshot>): InspectedSnapshot {
    return {
      status: status ?? 'active',
      value: this.copy(value),
      context: this.copy(context),
      output: this.copy(output),
      error: this.copy(error),
    };
  }

  #copy(value: unknown): unknown {
    this.bytes += VALUE_BYTES;
    if (typeof value === 'function') return undefined;
    if (typeof value === 'symbol') return String(value);
    if (typeof value === 'string') {
      const length = Math.min(value.length, Math.max(0, this.#limit - this.bytes));
      this.bytes += length;
      return length === value.length ? value : value.slice(0, length) + OMITTED;
    }
    if (typeof value !== 'object' || value === null) return value;
    if (this.#ancestors.has(value)) return '[Circular]';
    if (this.#ancestors.size >= DEPTH_MAX) return OMITTED;
    this.#ancestors.add(value);
    try {
      return this.#copyObject(value);
    } catch {
      // A getter or a `toJSON` method threw.
      return '[Unreadable]';
    } finally {
      this.#ancestors.delete(value);
    }
  }

  #copyObject(value: object): unknown {
    if (types.isDate(value)) return new Date(value.getTime());
    if (types.isRegExp(value)) return this.#copy(String(value));
    if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return `${value.byteLength} bytes`;
    if (Array.isArray(value)) return this.#items(value);
    if (types.isSet(value)) return new Set(this.#items(value));
    if (types.isMap(value)) return new Map(this.#entries(value));
    if (isError(value)) {
      const { name, message, stack, cause } = value;
      const parts = Object.assign({ name, message, stack }, value, cause === undefined ? {} : { cause });
      return Object.fromEntries(this.#entries(Object.entries(parts)));
    }
    const json: unknown = 'toJSON' in value && typeof value.toJSON === 'function' ? value.toJSON() : value;
    if (json !== value) return this.#copy(json);
    // An event keeps its type even if the properties before it exceed the limit.
    const isTop = this.#ancestors.size === 1;
    const type =
      isTop && 'type' in value && typeof value.type === 'string'
        ? { type: value.type.slice(0, TYPE_LENGTH_MAX) }
        : {};
    return { ...Object.fromEntries(this.#entries(Object.entries(value))), ...type };
  }

  #items(items: Iterable<unknown>): unknown[] {
    const copies: unknown[] = [];
    for (const item of items) {
      if (this.bytes >= this.#limit) return [...copies, OMITTED];
      copies.push(this.#copy(item));
    }
    return copies;
  }

  #entries(entries: Iterable<readonly [unknown, unknown]>): [unknown, unknown][] {
    const copies: [unknown, unknown][] = [];
    for (const [key, item] of entries) {
      if (this.bytes >= this.#limit) return [...copies, [OMITTED, OMITTED]];
      copies.push([this.#copy(key), this.#copy(item)]);
    }
    return copies;
  }
}
