/* Interprets the JSON form of user data, one level at a time. See docs/reference/routes.md#values. */
import type { Json, JsonObject } from '../../api/json-values.ts';

export interface Shape {
  readonly kind: 'string' | 'literal' | 'object';
  /** The value itself, or the type of an object. */
  readonly text: string;
  readonly entries?: readonly (readonly [name: string, value: Json])[];
  /** The number of characters, items or properties that the server has omitted. */
  readonly omitted?: number;
}

const PREVIEW_ENTRIES_MAX = 4;
const PREVIEW_LENGTH_MAX = 40;

export function shapeOf(json: Json): Shape {
  if (typeof json === 'string') return { kind: 'string', text: json };
  if (typeof json !== 'object' || json === null) return literal(String(json));
  if (Array.isArray(json)) return listShape('Array', json);
  const object = json as JsonObject;
  const [[tag, inner] = ['', null]] = Object.entries(object);
  switch (tag) {
    case '$undefined':
      return literal('undefined');
    case '$number':
      return literal(`${inner}`);
    case '$bigint':
      return literal(`${inner}n`);
    case '$date':
      return inner === null ? literal('Invalid Date') : { ...shapeOf(inner), kind: 'literal' };
    case '$temporal':
      return literal((inner as string[]).join(' '));
    case '$bytes':
      return literal(`Bytes (Base64) ${inner}`);
    case '$cycle':
      return literal(`[Circular, ${inner} up]`);
    case '$set':
      return listShape('Set', inner as Json[]);
    case '$map':
      return mapShape(inner as Json[]);
    case '$actor':
      return { ...shapeOf(inner), text: 'Actor' };
    case '$error':
      return { ...shapeOf(inner), text: 'Error' };
    case '$instance': {
      const { class: name, value = null } = inner as JsonObject;
      const shape = shapeOf(value);
      return { ...shape, kind: shape.entries ? 'object' : 'literal', text: `${name} ${shape.text}`.trim() };
    }
  }
  const omitted = Number(object.$truncated ?? 0);
  if (typeof object.$start === 'string') return { kind: 'string', text: object.$start, omitted };
  if (Object.keys(object).length === 0) return literal('{}');
  const fields = Object.entries(object).filter(([key]) => key !== '$truncated');
  return {
    kind: 'object',
    text: '',
    entries: fields.map(([key, value]) => [key.replace(/^\$/, ''), value]),
    omitted,
  };
}

/** Summarizes a value on one short line. */
export function previewOf({ kind, text, entries, omitted }: Shape, isNested = false): string {
  if (entries === undefined) {
    const short =
      text.length > PREVIEW_LENGTH_MAX || omitted ? `${text.slice(0, PREVIEW_LENGTH_MAX)}…` : text;
    return kind === 'string' ? `"${short}"` : short;
  }
  if (text !== '') return text;
  if (isNested) return '{…}';
  const fields = entries
    .slice(0, PREVIEW_ENTRIES_MAX)
    .map(([name, value]) => `${name.slice(0, PREVIEW_LENGTH_MAX)}: ${previewOf(shapeOf(value), true)}`);
  return `{${[...fields, ...(entries.length > fields.length || omitted ? ['…'] : [])].join(', ')}}`;
}

function literal(text: string): Shape {
  return { kind: 'literal', text };
}

function listShape(type: string, json: readonly Json[]): Shape {
  const last = json.at(-1) as JsonObject | null | undefined;
  const isCut = last?.$truncated !== undefined && Object.keys(last).length === 1;
  const items = isCut ? json.slice(0, -1) : json;
  const omitted = isCut ? Number(last.$truncated) : 0;
  const text = `${type}(${(items.length + omitted).toLocaleString()})`;
  return { kind: 'object', text, entries: items.map((item, index) => [`${index}`, item]), omitted };
}

function mapShape(json: readonly Json[]): Shape {
  const shape = listShape('Map', json);
  const entries = shape.entries!.map(([index, pair]): [string, Json] => {
    const [key = null, value = null] = Array.isArray(pair) ? (pair as Json[]) : [{}];
    const keyShape = shapeOf(key);
    // An object as a key must be expandable too.
    return keyShape.entries ? [index, { key, value }] : [`${previewOf(keyShape)} =>`, value];
  });
  return { ...shape, entries };
}
