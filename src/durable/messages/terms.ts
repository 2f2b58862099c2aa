import { createHash } from 'node:crypto';

/** A value by which actors can be found. */
export type AttributeValue = string | number | boolean;

/**
 * Stands for one value of one attribute of a machine. It is a hash, so it fits into a journal key whatever the length
 * of the name and the value.
 */
export type Term = string;

/** The attributes of an actor: as sorted terms for the index, and as a JSON object for the table of actors. */
export interface IndexedValues {
  readonly terms: readonly Term[];
  readonly json: string;
}

export const NO_ATTRIBUTES: IndexedValues = { terms: [], json: '{}' };

/** The names of a machine's attributes are recorded up to these limits. A full list stands for any name. */
const NAMES = { countMax: 64, lengthMax: 64 } as const;

/** Returns a list of attribute names with further ones. Returns the same list if that adds nothing. */
export function withNames(names: readonly string[], added: readonly string[]): readonly string[] {
  if (added.every((name) => mayHaveName(names, name))) return names;
  const all = new Set([...names, ...added.map((name) => name.slice(0, NAMES.lengthMax))]);
  return [...all].slice(0, NAMES.countMax);
}

export function mayHaveName(names: readonly string[], name: string): boolean {
  return names.length === NAMES.countMax || names.includes(name.slice(0, NAMES.lengthMax));
}

export function isAttributeValue(value: unknown): value is AttributeValue {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
}

/** Returns the same term for values that are strictly equal, such as 0 and -0, but not for 1 and '1'. */
export function termOf(machine: string, name: string, value: AttributeValue): Term {
  return hashOf([machine, name, typeof value, String(value)]);
}

/** Returns the term that marks the actors of a machine whose attributes could not all be computed. */
export function unindexedTermOf(machine: string): Term {
  return hashOf([machine]);
}

/** Compares two sorted lists. */
export function haveSameTerms(terms: readonly Term[] = [], others: readonly Term[] = []): boolean {
  return terms.length === others.length && terms.every((term, index) => term === others[index]);
}

/** Returns a hash of 16 characters. */
export function hashOf(parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest().toString('base64url', 0, 12);
}
