/* Formats the contents of messages and the changes to contexts, for the reports of `explore` and `search`. */

import { inspect } from 'node:util';
import type { Address, Message } from '../../actors/core/address.ts';
import { isObject, isObjectLiteral } from '../../actors/support/realms.ts';
import { shortened } from '../support/text.ts';

/** The contexts of a node's actors, in a copy that later turns do not modify. */
export interface NodeCopy {
  readonly actors: readonly { readonly address: Address; readonly snapshot: { readonly context: object } }[];
}

export interface ActorChange {
  /** See {@link localNameOf}. */
  readonly name: string;
  /** Undefined if the actor has started. */
  readonly fields?: readonly FieldChange[];
}

export interface FieldChange {
  /** For example `free: 1 → 0`. */
  readonly text: string;
  /** The top-level field, and whether the value has appeared, disappeared, risen or fallen. */
  readonly kind: string;
}

/** If the fields of a message are longer than this, each is shortened separately. */
const WHOLE_FIELDS_LENGTH_MAX = 100;
const FIELDS_LENGTH_MAX = 200;
const FIELD_LENGTH_MAX = 90;
const VALUE_LENGTH_MAX = 60;
/** The maximum number of changes that are shown within one field. */
const PARTS_MAX = 4;
const ONE_LINE = { breakLength: Number.POSITIVE_INFINITY, compact: true };
const WHOLE = { ...ONE_LINE, depth: null, maxArrayLength: null, maxStringLength: null };

/** Formats a message with its fields. */
export function showMessage({ type, ...fields }: Message): string {
  if (Object.keys(fields).length === 0) return type;
  const whole = inspect(fields, { ...ONE_LINE, depth: 4 });
  if (whole.length <= WHOLE_FIELDS_LENGTH_MAX) return `${type} ${whole}`;
  // One long field, such as a list of entries, must not hide those after it.
  const parts = Object.entries(fields).map(([name, value]) => `${name}: ${showField(value)}`);
  return `${type} ${shortened(`{ ${parts.join(', ')} }`, FIELDS_LENGTH_MAX)}`;
}

function showField(value: unknown): string {
  const text = inspect(value, { ...ONE_LINE, depth: 3 });
  const isCutList = Array.isArray(value) && text.length > FIELD_LENGTH_MAX;
  return shortened(isCutList ? `Array(${value.length}) ${text}` : text, FIELD_LENGTH_MAX);
}

/** Describes how the contexts differ between two copies of a node's state, for example `stock sets free: 1 → 0`. */
export function changedFields(before: NodeCopy, after: NodeCopy): string[] {
  return actorChanges(before, after).map(showActorChange);
}

export function actorChanges(before: NodeCopy, after: NodeCopy): ActorChange[] {
  return after.actors.flatMap(({ address, snapshot: { context } }) => {
    const name = localNameOf(address);
    const earlier = before.actors.find((actor) => actor.address === address);
    if (earlier === undefined) return [{ name }];
    const fields = changedParts(earlier.snapshot.context, context, []);
    return fields.length === 0 ? [] : [{ name, fields }];
  });
}

/** Returns an actor's address without its node. */
export function localNameOf(address: Address): string {
  return address.slice(address.indexOf('/') + 1);
}

export function showActorChange({ name, fields }: ActorChange): string {
  return fields === undefined
    ? `${name} starts`
    : `${name} sets ${fields.map(({ text }) => text).join(', ')}`;
}

function changedParts(before: object, after: object, path: readonly string[]): FieldChange[] {
  const [old, now] = [partsOf(before), partsOf(after)];
  return [...new Set([...old.keys(), ...now.keys()])].flatMap((key) =>
    changesOf(old.get(key), now.get(key), [...path, String(key)]),
  );
}

function changesOf(before: unknown, after: unknown, path: readonly string[]): FieldChange[] {
  const texts = [before, after].map((value) => inspect(value, WHOLE));
  if (texts[0] === texts[1]) return [];
  // Shortening could hide the difference.
  if (texts.some(({ length }) => length > VALUE_LENGTH_MAX) && hasParts(before) && hasParts(after)) {
    const changes = changedParts(before, after, path);
    if (changes.length <= PARTS_MAX) return changes;
    const areLists = Array.isArray(before) && Array.isArray(after);
    const length = areLists ? changesOf(before.length, after.length, [...path, 'length']) : [];
    const shown = changes.slice(0, PARTS_MAX / 2);
    const text = `${changes.length - shown.length} more parts of ${path.join('.')}`;
    return [...length, ...shown, { text, kind: shown[0]!.kind }];
  }
  // A short value, such as `undefined`, leaves its room to the other one.
  const lengthMax = 2 * VALUE_LENGTH_MAX - Math.min(VALUE_LENGTH_MAX, ...texts.map(({ length }) => length));
  const text = `${path.join('.')}: ${texts.map((each) => shortened(each, lengthMax)).join(' → ')}`;
  return [{ text, kind: `${path[0]} ${directionOf(before, after)}` }];
}

function directionOf(before: unknown, after: unknown): string {
  if (before === undefined || before === null) return 'appears';
  if (after === undefined || after === null) return 'disappears';
  if (Array.isArray(before) && Array.isArray(after))
    return after.length < before.length ? 'disappears' : 'appears';
  return typeof before === 'number' && typeof after === 'number' && after < before ? 'falls' : 'changes';
}

function hasParts(value: unknown): value is object {
  return isObject(value) && (isObjectLiteral(value) || Symbol.iterator in value);
}

function partsOf(value: object = {}): Map<unknown, unknown> {
  return value instanceof Map ? value : new Map(Object.entries(value instanceof Set ? [...value] : value));
}
