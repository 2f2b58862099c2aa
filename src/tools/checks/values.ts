import { types } from 'node:util';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { isObject, isObjectLiteral } from '../../../actors/support/realms.ts';
import { type Edn, EdnLiteral, EdnMap, EdnSet, EdnTagged, Keyword, writeEdn } from './formats/edn.ts';

/**
 * A value or key in a history. Two values are equal if they serialize to the same EDN. The order within sets
 * and maps is ignored.
 */
export type Value = Edn;

/** Serializes a value as EDN. Only equal values produce equal strings. */
export function textOf(value: Value): string {
  return writeEdn(value);
}

export function sameValue(a: Value, b: Value): boolean {
  return Object.is(a, b) || (typeof a === 'object' && typeof b === 'object' && textOf(a) === textOf(b));
}

export function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

/**
 * Validates and normalizes a value passed through the API. @throws BadOptionError if it cannot be represented
 * exactly.
 */
export function toValue(given: unknown): Value {
  if (Array.isArray(given)) return given.map(toValue);
  if (typeof given === 'number' && Number.isInteger(given) && !Number.isSafeInteger(given))
    throw new BadOptionError(
      'value',
      given,
      'integers of 2^53 and above as strings or bigints, so that they stay exact',
    );
  if (isEdn(given)) return canonical(given);
  if (types.isSet(given)) return canonical(new EdnSet([...given].map(toValue)));
  if (types.isMap(given)) return mapOf([...given]);
  if (isObject(given) && isObjectLiteral(given))
    return mapOf(Object.entries(given).filter(([, item]) => item !== undefined));
  throw new BadOptionError(
    'value',
    given,
    'null, true, false, numbers, strings, keywords, and arrays, sets, maps and plain objects of these',
  );
}

function mapOf(entries: readonly (readonly [unknown, unknown])[]): Value {
  return canonical(new EdnMap(entries.map(([key, item]) => [toValue(key), toValue(item)])));
}

/** Returns the value with its sets and maps sorted, so that equal values serialize identically. */
export function canonical(value: Edn): Value {
  if (typeof value === 'number') return value + 0; // Normalizes -0 to 0.
  if (isList(value)) return value.map(canonical);
  if (value instanceof EdnTagged) return new EdnTagged(value.tag, canonical(value.value));
  if (value instanceof EdnSet) return new EdnSet(inOrder(value.elements.map(canonical), writeEdn));
  if (value instanceof EdnMap) {
    const entries = value.entries.map(([key, item]) => [canonical(key), canonical(item)] as const);
    return new EdnMap(inOrder(entries, ([key]) => writeEdn(key)));
  }
  return value;
}

function isEdn(given: unknown): given is Edn {
  return (
    given === null ||
    ['boolean', 'number', 'bigint', 'string'].includes(typeof given) ||
    [Keyword, EdnLiteral, EdnTagged, EdnSet, EdnMap].some((kind) => given instanceof kind)
  );
}

/** Sorts items by their serialized form and removes duplicates. */
function inOrder<Item>(items: readonly Item[], write: (item: Item) => string): Item[] {
  const byText = new Map(items.map((item) => [write(item), item]));
  return [...byText].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, item]) => item);
}
