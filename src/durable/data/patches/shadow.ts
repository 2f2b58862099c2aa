import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import type { Token } from '../codec/tags.ts';
import type { TokenWriter } from '../codec/token-writer.ts';
import { TableShape } from './shape-table.ts';

/** A part of a recorded snapshot. A {@link Shadow} stands for all the tokens of its object. */
export type Item = Token | TableShape | Shadow;

const FIXED = new WeakSet<object>();

/**
 * An object may be frozen at any time: Immer freezes a restored context only when it first updates it. A check in every
 * snapshot would slow down mutable contexts, and would be wasted on frozen objects that are soon replaced.
 */
export const SNAPSHOTS_PER_FREEZE_CHECK = 32;

/**
 * Declares that an object's own properties never change, and that a snapshot refers to it only once. Later snapshots
 * then check only the objects within it that are not fixed. Use it for Synod's own objects, never for those of users.
 */
export function fixed<Value extends object>(value: Value): Value {
  FIXED.add(value);
  return value;
}

/** What a `TokenRecorder` remembers about an object. */
export class Shadow {
  /** Undefined once a later shadow has replaced this one. */
  source: object | undefined;
  /** The last snapshot that contained the object, and its number there. */
  snapshot = 0;
  number = 0;
  /**
   * The tag, the shape or the length, and the children of a small object that consists only of plain objects, arrays and
   * primitives. Undefined for any other object.
   */
  items: readonly Item[] | undefined;
  /** The second item of a plain object. Reading it from `items` would cost two more cache misses. */
  shape: TableShape | undefined;
  /** The approximate cost of encoding the items. */
  weight = 0;
  /** Where the shadow last was among the items of a snapshot. */
  position = 0;
  /**
   * `checked`: the source is fixed or frozen, and its items have proved to be exact, so it is not read again.
   * `constant`: the source and all objects within it are fixed and checked. A frozen object never becomes constant,
   * because the rest of the context may come to share its parts.
   */
  trust: 'none' | 'fixed' | 'checked' | 'constant' = 'none';
  /** The number of objects within the source, including itself. */
  objects = 1;

  constructor(source: object) {
    this.source = source;
    if (FIXED.has(source)) this.trust = 'fixed';
  }

  /**
   * Returns whether the object would produce the same tokens again, and has no part that this snapshot already contains.
   * It may return false in any doubtful case, because the object is then simply recorded again.
   */
  isUnchanged(snapshot: number): boolean {
    const { source, items, shape } = this;
    if (source === undefined || items === undefined || this.snapshot === snapshot) return false;
    if (shape?.isDropped) return false;
    if (this.trust === 'constant') return true;
    if (this.trust === 'checked') return this.objects === 1 || arePartsUnchanged(items, snapshot);
    // This precedes the comparison, during which the getter of a part could change the source and then freeze it.
    const isFrozen = snapshot % SNAPSHOTS_PER_FREEZE_CHECK === 0 && hasFrozenValues(source);
    const isPlain = shape ? hasFields(source, shape, items, snapshot) : hasElements(source, items, snapshot);
    if (!isPlain || Object.getOwnPropertySymbols(source).length > 0) return false;
    if (this.trust === 'fixed') {
      if (shape) shape.isPermanent = true;
      this.trust = items.every((item) => !(item instanceof Shadow) || item.trust === 'constant')
        ? 'constant'
        : 'checked';
    } else if (isFrozen) this.trust = 'checked';
    return true;
  }

  /** Adds an unchanged object and its parts to a snapshot. Returns the number for the next object. */
  keep(snapshot: number, number: number): number {
    this.snapshot = snapshot;
    this.number = number;
    if (this.trust === 'constant') return number + this.objects;
    if (this.shape) this.shape.isUsed = true;
    let next = number + 1;
    for (let index = 2; next < number + this.objects; index++) {
      const item = this.items![index];
      if (item instanceof Shadow) next = item.keep(snapshot, next);
    }
    return next;
  }
}

/**
 * Returns whether an object's own properties can never change. `Object.isFrozen` alone also accepts getters, proxies,
 * which may reorder their keys or be revoked, and in V8 a sealed empty array, whose length is still writable.
 */
function hasFrozenValues(source: object): boolean {
  if (types.isProxy(source) || !Object.isFrozen(source)) return false;
  return Reflect.ownKeys(source).every(
    (key) => Object.getOwnPropertyDescriptor(source, key)!.writable === false,
  );
}

function arePartsUnchanged(items: readonly Item[], snapshot: number): boolean {
  for (const item of items) if (item instanceof Shadow && !item.isUnchanged(snapshot)) return false;
  return true;
}

function hasFields(source: object, { keys }: TableShape, items: readonly Item[], snapshot: number): boolean {
  if (Object.getPrototypeOf(source) !== Object.prototype) return false;
  let index = 0;
  // Unlike `Object.keys`, this loop allocates nothing, and V8 reads the values by their position.
  for (const key in source) {
    if (key !== keys[index] || !isSame((source as Record<string, unknown>)[key], items[2 + index], snapshot))
      return false;
    index += 1;
  }
  return index === keys.length;
}

function hasElements(source: object, items: readonly Item[], snapshot: number): boolean {
  const array = source as readonly unknown[];
  if (Object.getPrototypeOf(array) !== Array.prototype || array.length !== items[1]) return false;
  for (let index = 0; index < array.length; index++)
    if (!(index in array) || !isSame(array[index], items[2 + index], snapshot)) return false;
  return Object.values(array).length === array.length;
}

/** Unlike `===` and `typeof`, `Object.is` does not fetch an identical string from memory. */
function isSame(value: unknown, item: Item, snapshot: number): boolean {
  return (
    Object.is(value, item) || (item instanceof Shadow && value === item.source && item.isUnchanged(snapshot))
  );
}

/** Returns whether two items that are not identical have the same tokens, as a copy of an object does. */
export function isEquivalent(one: unknown, other: unknown): boolean {
  if (typeof one !== 'object') return Number.isNaN(one) && Number.isNaN(other);
  if (one instanceof Buffer) return other instanceof Buffer && one.equals(other);
  if (!(one instanceof Shadow && other instanceof Shadow)) return false;
  const others = other.items!;
  // The second item is the shape or the length.
  return one.items!.every((item, index) => item === others[index] || isEquivalent(item, others[index]));
}

/** Encodes an item, and returns the number of its encoded tokens. */
export function writeItem(writer: TokenWriter, item: Item): number {
  if (item instanceof TableShape) return writer.addToken(item.number);
  if (!(item instanceof Shadow)) return writer.addToken(item);
  let count = 0;
  for (const child of item.items!) count += writeItem(writer, child);
  return count;
}
