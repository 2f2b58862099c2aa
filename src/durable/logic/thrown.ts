import { unescape as decodeUrlPart } from 'node:querystring';
import { inspect } from 'node:util';
import { isError } from '../../../actors/support/realms.ts';

const CHARACTERS_MAX = 1000;
const FRAMES_MAX = 6;
const LINE_CHARACTERS_MAX = 250;
const FRAMEWORKS = /node_modules.(xstate|piscina)./;

/** Matches the paths of this package's own code, whether it runs from source or from the build. */
const OWN_CODE = new RegExp(
  `${RegExp.escape(new URL('../../../', import.meta.url).pathname.replace(/dist\/$/, ''))}(dist/)?(actors|machines|src)/`,
);

/** Returns a short description of any value that user code may throw. Never throws. */
export function describeThrown(thrown: unknown): string {
  try {
    if (isError(thrown)) return String(thrown.message || thrown.name).slice(0, CHARACTERS_MAX);
    if (typeof thrown === 'string') return thrown.slice(0, CHARACTERS_MAX);
    return inspect(thrown, { breakLength: Number.POSITIVE_INFINITY, compact: true }).slice(0, CHARACTERS_MAX);
  } catch {
    return 'a value that cannot be read';
  }
}

/** Returns whether a thrown value or one of its causes has a code. Never throws. */
export function isCausedBy(thrown: unknown, code: `SYNOD_${string}`, depthMax = 8): boolean {
  try {
    const { code: own, cause } = thrown as { readonly code?: unknown; readonly cause?: unknown };
    return own === code || (cause !== undefined && depthMax > 0 && isCausedBy(cause, code, depthMax - 1));
  } catch {
    return false;
  }
}

export function stackOf(thrown: unknown): string | undefined {
  try {
    const stack = (thrown as { readonly stack?: unknown } | null | undefined)?.stack;
    return typeof stack === 'string' ? stack : undefined;
  } catch {
    return undefined;
  }
}

function userFramesOf(thrown: unknown): { readonly line: string; readonly location: string }[] {
  return (stackOf(thrown) ?? '').split('\n').flatMap((line) => {
    const location = /^\s+at (?:.*? \(|async )?(.+:\d+:\d+)\)?$/.exec(line)?.[1];
    const isUsers = location !== undefined && !location.startsWith('node:') && !OWN_CODE.test(location);
    return isUsers ? [{ line, location }] : [];
  });
}

/** Returns a stack trace that is small enough for every snapshot, or undefined if it has no frame of user code. */
export function shortStackOf(thrown: unknown): string | undefined {
  const frames = userFramesOf(thrown).filter(({ location }) => !FRAMEWORKS.test(location));
  if (frames.length === 0) return undefined;
  const lines = [stackOf(thrown)!.split('\n', 1)[0], ...frames.slice(0, FRAMES_MAX).map(({ line }) => line)];
  return lines.map((line) => line!.slice(0, LINE_CHARACTERS_MAX)).join('\n');
}

/** Describes a thrown value and, if it has a stack trace, appends the innermost location in user code. */
export function describeFailure(thrown: unknown): string {
  const locations = userFramesOf(thrown).map(({ location }) => location);
  const location =
    locations.find((candidate) => !candidate.includes('node_modules')) ??
    locations.find((candidate) => !FRAMEWORKS.test(candidate));
  return location === undefined ? describeThrown(thrown) : `${describeThrown(thrown)} (at ${location})`;
}

/** Shorter values match ordinary words and numbers by chance, and are too short to be secrets. */
const CHARACTERS_MIN = 4;
/** Programs compare the errors of actors with shorter values, such as a currency or a region. */
const SECRET_CHARACTERS_MIN = 12;

/** Replaces every value of `config` that occurs in a string with `[config]`. */
export function redact(text: string, config: unknown): string {
  return redactorOf(config, CHARACTERS_MIN)?.(text) ?? text;
}

export type Redactor = (text: string) => string;

/** Returns a function like {@link redact} for the longer values of `config`, or undefined if it has none. */
export function redactorOf(config: unknown, lengthMin: number = SECRET_CHARACTERS_MIN): Redactor | undefined {
  const secrets = [...new Set(textsIn(config, new Set()))].filter(({ length }) => length >= lengthMin);
  if (secrets.length === 0) return undefined;
  const patterns = secrets
    .sort((one, other) => other.length - one.length)
    .map((secret) => RegExp.escape(secret));
  const pattern = new RegExp(patterns.join('|'), 'g');
  return (text) => text.replace(pattern, '[config]');
}

function textsIn(value: unknown, seen: Set<unknown>): string[] {
  if (typeof value === 'string') return formsOf(value);
  if (typeof value === 'number' || typeof value === 'bigint') return [String(value)];
  if (typeof value !== 'object' || value === null || seen.has(value)) return [];
  seen.add(value);
  if (ArrayBuffer.isView(value)) {
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    return [...formsOf(bytes.toString()), bytes.toString('hex'), bytes.toString('base64')];
  }
  const parts = Symbol.iterator in value ? [...(value as Iterable<unknown>)] : Object.values(value);
  return parts.flatMap((part) => textsIn(part, seen));
}

/** Returns the forms in which a library may print a string: escaped, line by line, or as a URL's password. */
function formsOf(text: string): string[] {
  const password = URL.canParse(text) ? new URL(text).password : '';
  return [text, JSON.stringify(text).slice(1, -1), ...text.split(/\r?\n/), password, decodeUrlPart(password)];
}
