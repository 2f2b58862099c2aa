import { types } from 'node:util';
import { BadOptionError } from '../support/errors.ts';
import { isObjectLiteral } from '../support/realms.ts';

/**
 * Checks a message or a record of a user's role for the collections that encoding would turn into another type.
 * @throws BadOptionError if the value contains a `Set` or a `Map`.
 */
export function checkNoCollections(what: 'message' | 'record', value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  // A set visits the items that are added during its iteration, and each only once.
  const parts = new Set<object>([value]);
  for (const part of parts) {
    const problem = problemOf(part);
    if (problem !== undefined) throw new BadOptionError(what, value, '', `a ${what} contains ${problem}`);
    if (ArrayBuffer.isView(part) || ('toJSON' in part && !isObjectLiteral(part))) continue;
    for (const item of Object.values(part)) if (typeof item === 'object' && item !== null) parts.add(item);
  }
}

function problemOf(part: object): string | undefined {
  if (Array.isArray(part) || isObjectLiteral(part)) return undefined;
  if (types.isSet(part)) return 'a Set, which would be decoded as an array. Convert it with [...set]';
  if (types.isMap(part))
    return 'a Map, which would be decoded as an object with string keys. Convert it with [...map]';
  return undefined;
}
