import { createHash } from 'node:crypto';
import type { AnyActorLogic } from 'xstate';
import { isObjectLiteral } from '../../../../actors/support/realms.ts';
import { argumentsOfBuiltIn, isMachine } from '../../../../actors/xstate/machines.ts';
import { functionOf } from '../../logic/steps/definition.ts';

/** Bounds the description of a value, which may be circular. */
const DEPTH_MAX = 7;
const HASH_LENGTH = 6;

/** The position of each signature in a profile. */
const PROFILE = { text: 0, outline: 1, shape: 2 } as const;

/** Matches a comment, a string or a property access. */
const TOKEN = /\/\*.*?\*\/|\/\/[^\n]*|(["'`])((?:\\.|(?!\1)[^\\])*)\1|(?<!\.)\.([A-Za-z_$][\w$]*)/gs;
const INTERPOLATION = /\$\{([^}]*)\}/;

/** Reduces the source text of a function to the part that is compared. */
type Reduce = (source: string) => string;

/** The kinds of logic whose snapshots are not interchangeable. A `task` runs from its start when it is restored. */
export type LogicKind = 'machine' | 'reducer' | 'task';

export function kindOf(logic: AnyActorLogic): LogicKind {
  if (isMachine(logic)) return 'machine';
  return logic.start === undefined ? 'reducer' : 'task';
}

/**
 * Returns a short hash of a part of a machine's definition. A function counts by its source text, so equal
 * signatures suggest equal code but do not prove it.
 */
export function signatureOf(value: unknown): string {
  return hashOf(value, textOf);
}

/**
 * Returns three signatures in one, which count a function by its text, by its outline, and not at all. A build
 * changes the first, rarely the second, and never the third.
 */
export function profileOf(value: unknown): string {
  return [textOf, outlineOf, () => 'function'].map((reduce) => hashOf(value, reduce)).join('');
}

export function hasSameText(profile: string, other: string): boolean {
  return agreeAt(PROFILE.text, profile, other);
}

export function hasSameOutline(profile: string, other: string): boolean {
  return hasSameText(profile, other) || agreeAt(PROFILE.outline, profile, other);
}

export function hasSameShape(profile: string, other: string): boolean {
  return agreeAt(PROFILE.shape, profile, other);
}

export function outlineIn(profile: string): string {
  return profile.slice(PROFILE.outline * HASH_LENGTH, (PROFILE.outline + 1) * HASH_LENGTH);
}

function agreeAt(index: number, profile: string, other: string): boolean {
  const start = index * HASH_LENGTH;
  return profile.length > start && other.startsWith(profile.slice(start, start + HASH_LENGTH), start);
}

function textOf(source: string): string {
  return source.replace(/\s+/g, '');
}

/** Returns the strings and property names in a function, which minifiers preserve, or its text if it has none. */
function outlineOf(source: string): string {
  return [...new Set(wordsOf(source))].sort().join() || textOf(source);
}

function wordsOf(source: string): string[] {
  return [...source.matchAll(TOKEN)]
    .flatMap(([, quote, text = '', property = '']) =>
      quote === '`'
        ? text.split(INTERPOLATION).flatMap((part, index) => (index % 2 === 0 ? part : wordsOf(part)))
        : text + property,
    )
    .filter((word) => word !== '');
}

function hashOf(value: unknown, reduce: Reduce): string {
  const description = describe(value, DEPTH_MAX, reduce);
  return createHash('sha256').update(description).digest('base64url').slice(0, HASH_LENGTH);
}

function describe(value: unknown, depth: number, reduce: Reduce): string {
  if (typeof value === 'function') {
    const builtIn = argumentsOfBuiltIn(value);
    return builtIn === undefined ? reduce(String(value)) : describeProperties(builtIn, depth, reduce);
  }
  if (typeof value !== 'object' || value === null) return String(value);
  const definition = functionOf(value);
  if (definition !== undefined) return reduce(definition.job?.text ?? String(definition.run));
  if (isMachine(value))
    return describe([value.id, Object.keys(value.states), value.implementations.actors], depth, reduce);
  if ('getInitialSnapshot' in value) return describe((value as AnyActorLogic).config, depth - 1, reduce);
  const isPlain = Array.isArray(value) || isObjectLiteral(value);
  return isPlain ? describeProperties(value, depth, reduce) : 'object';
}

function describeProperties(value: object, depth: number, reduce: Reduce): string {
  if (depth <= 0) return '';
  return `{${Object.entries(value).map(([key, part]) => `${key}:${describe(part, depth - 1, reduce)}`)}}`;
}
