import { inspect } from 'node:util';
import type { NodeState } from '../../../../actors/core/node.ts';
import { isObject, isObjectLiteral } from '../../../../actors/support/realms.ts';
import { shortened } from '../../../support/text.ts';

const VALUE_LENGTH_MAX = 60;
const WHOLE = {
  breakLength: Number.POSITIVE_INFINITY,
  compact: true,
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
};

/** Describes how the contexts differ between two copies of a node's state, for example `stock sets free: 1 → 0`. */
export function changedFields(before: NodeState, after: NodeState): string[] {
  return after.actors.flatMap(({ address, snapshot: { context } }) => {
    const name = address.slice(address.indexOf('/') + 1);
    const earlier = before.actors.find((actor) => actor.address === address);
    if (earlier === undefined) return [`${name} starts`];
    const changes = changedParts(earlier.snapshot.context, context, '');
    return changes.length === 0 ? [] : [`${name} sets ${changes.join(', ')}`];
  });
}

function changedParts(before: object, after: object, prefix: string): string[] {
  const [old, now] = [partsOf(before), partsOf(after)];
  return [...new Set([...old.keys(), ...now.keys()])].flatMap((key) => {
    const values = [old.get(key), now.get(key)];
    const texts = values.map((value) => inspect(value, WHOLE));
    if (texts[0] === texts[1]) return [];
    // Shortening could hide the difference.
    if (texts.some(({ length }) => length > VALUE_LENGTH_MAX) && values.every(hasParts))
      return changedParts(values[0]!, values[1]!, `${prefix}${key}.`);
    return [`${prefix}${key}: ${texts.map((text) => shortened(text, VALUE_LENGTH_MAX)).join(' → ')}`];
  });
}

function hasParts(value: unknown): value is object {
  return isObject(value) && (isObjectLiteral(value) || Symbol.iterator in value);
}

function partsOf(value: object = {}): Map<unknown, unknown> {
  return value instanceof Map ? value : new Map(Object.entries(value instanceof Set ? [...value] : value));
}
