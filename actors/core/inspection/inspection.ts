import { types } from 'node:util';
import { unpack } from '../../encoding/codec.ts';
import { isBinary } from '../../encoding/plain-data.ts';
import { isError } from '../../support/realms.ts';
import type { ParentLink, TakenTransitions } from '../../xstate/inspection.ts';
import type { Address } from '../address.ts';
import type { Chart } from './chart.ts';

/**
 * Identifies an actor in inspection events. Contains the fields of an actor reference that the XState
 * inspector reads.
 */
export interface InspectedActor extends ParentLink<{ readonly sessionId: Address }> {
  readonly sessionId: Address;
  /** The actor's key, or its role if it has no key. */
  readonly id: string;
  /** The actor's role. */
  readonly src: string;
  readonly node: string;
  /** Marks a user's actor or its child. Its `src` names its machine, and its `node` is empty, because it can move. */
  readonly isHosted?: true;
  /** The chart of a child machine of a user's actor. */
  readonly chart?: Chart;
}

/** A snapshot of an actor: its status, its state value and a depth-limited plain copy of its context. */
export interface InspectedSnapshot {
  readonly status: string;
  readonly value: unknown;
  readonly context: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
}

/** An event in the format of XState's `inspect` API, as plain data that can be sent between threads. */
export type InspectionEvent = {
  readonly rootId: string;
  readonly actorRef: InspectedActor;
} & (
  | { readonly type: '@xstate.actor' }
  | {
      readonly type: '@xstate.event';
      readonly sourceRef: { readonly sessionId: Address } | undefined;
      readonly event: { readonly type: string };
    }
  | {
      readonly type: '@xstate.snapshot';
      readonly event: { readonly type: string };
      readonly snapshot: InspectedSnapshot;
    }
  | (TakenTransitions & {
      readonly type: '@xstate.microstep';
      readonly event: { readonly type: string };
      readonly snapshot: InspectedSnapshot;
    })
  | {
      readonly type: '@xstate.action';
      readonly action: { readonly type: string; readonly params: unknown };
    }
  /** A node and all its actors have stopped. `actorRef` represents the node. */
  | { readonly type: '@synod.end' }
);

/** Returns the inspection event for a stopped node. */
export function endOf(node: string): InspectionEvent {
  return { type: '@synod.end', rootId: node, actorRef: { sessionId: `${node}/`, id: node, src: '', node } };
}

/**
 * The key under which an object exposes the value to inspect instead of its fields. The symbol is registered
 * globally, because a host may have loaded the program with another copy of this module.
 */
export const SHOWN: unique symbol = Symbol.for('synod/shown');

/** The key of the method with which a store lists its data for inspection. It is registered globally, like {@link SHOWN}. */
export const LISTED: unique symbol = Symbol.for('synod/entries');

export interface Listed {
  /** Yields the entries in the order of their keys' UTF-8 bytes, from a key on. */
  [LISTED](from: string): Iterable<readonly [key: string, value: unknown]>;
}

/** Arrays, maps and sets with more items are shown only by their size. */
export const ITEMS_MAX = 32;
/** Longer binaries are shown only by their size. */
const UNPACKED_BYTES_MAX = 1024;

/** Returns an object with up to {@link ITEMS_MAX} entries, plus a marker if there are more. */
export function firstEntries(entries: Iterable<readonly [string, unknown]>): Record<string, unknown> {
  const first = Iterator.from(entries)
    .take(ITEMS_MAX + 1)
    .toArray();
  return Object.fromEntries(first.length > ITEMS_MAX ? first.with(ITEMS_MAX, ['…', 'and more']) : first);
}

/** The level of detail of an inspected value. */
export interface DetailLevel {
  /** The number of nesting levels to copy. Defaults to 3. */
  readonly depth?: number;
  /** Shows the last items of long arrays and maps after `{ more: N }`, instead of only their size. */
  readonly tails?: boolean;
}

export interface CopyOptions extends DetailLevel {
  /** The number of items above which an array, a map or a set counts as long. Defaults to 32. */
  readonly itemsMax?: number;
}

/**
 * Returns a plain, size-limited copy of any value. Binaries and long arrays are shown by their size, and
 * functions are omitted. Never throws.
 */
export function inspectable(
  value: unknown,
  { depth = 3, tails = false, itemsMax = ITEMS_MAX }: CopyOptions = {},
): unknown {
  if (typeof value === 'function') return undefined;
  if (typeof value === 'symbol') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  try {
    return copyOf(value, { depth, tails, itemsMax });
  } catch (error) {
    // A getter or a `toJSON` method threw.
    return `cannot be read: ${String(error)}`;
  }
}

function copyOf(value: object, detail: Required<CopyOptions>): unknown {
  const { depth, tails, itemsMax } = detail;
  const inner = { depth: depth - 1, tails, itemsMax };
  if (isBinary(value)) return unpacked(value, detail) ?? `${value.byteLength} bytes`;
  if (SHOWN in value) return inspectable(value[SHOWN], detail);
  if (isError(value)) return `${value.name}: ${value.message}`;
  if ('toJSON' in value && typeof value.toJSON === 'function') return inspectable(value.toJSON(), detail);
  if (types.isMap(value)) {
    if (depth > 0 && value.size <= itemsMax) return copyOf(Object.fromEntries(value), detail);
    if (depth <= 0 || !tails) return `Map(${value.size})`;
    const more = value.size - itemsMax;
    return copyOf({ more, ...Object.fromEntries([...value].slice(more)) }, detail);
  }
  if (types.isSet(value))
    return depth > 0 && value.size <= itemsMax
      ? [...value].map((item) => inspectable(item, inner))
      : `Set(${value.size})`;
  if (Array.isArray(value)) {
    const more = value.length - itemsMax;
    if (depth <= 0 || (more > 0 && !tails)) return `Array(${value.length})`;
    const items = value.slice(Math.max(0, more)).map((item) => inspectable(item, inner));
    return more > 0 ? [{ more }, ...items] : items;
  }
  if (depth <= 0) return '…';
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, inspectable(item, inner)]));
}

/** Decodes a short binary that contains a packed array or object. Returns undefined for any other binary. */
function unpacked(bytes: Uint8Array, detail: Required<CopyOptions>): unknown {
  const [first = 0] = bytes;
  // The MessagePack tags of maps and arrays.
  const isPacked = (first >= 0x80 && first <= 0x9f) || (first >= 0xdc && first <= 0xdf);
  if (!isPacked || detail.depth <= 0 || bytes.byteLength > UNPACKED_BYTES_MAX) return undefined;
  try {
    return inspectable(unpack(bytes), detail);
  } catch {
    return undefined;
  }
}
