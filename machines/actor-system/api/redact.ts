import { unescape as decodeUrlPart } from 'node:querystring';

/** Shorter values match ordinary words and numbers by chance, and are too short to be secrets. */
const CHARACTERS_MIN = 4;

/** Replaces every value of `config` that occurs in a text with `[config]`. */
export function redact(text: string, config: unknown): string {
  const secrets = [...new Set(textsIn(config, new Set()))].filter(({ length }) => length >= CHARACTERS_MIN);
  if (secrets.length === 0) return text;
  const patterns = secrets
    .sort((one, other) => other.length - one.length)
    .map((secret) => secret.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return text.replace(new RegExp(patterns.join('|'), 'g'), '[config]');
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
