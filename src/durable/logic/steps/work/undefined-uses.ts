import { readFileSync } from 'node:fs';
import { types } from 'node:util';

const DEPTH_MAX = 8;

const READ = /^Cannot read properties of undefined \(reading '(.*?)'\)/;
/** The messages that quote the expression whose value is undefined. The group is its last name. */
const QUOTES = [/([\w$]+)\)? is not a function/, /([\w$]+)' as it is undefined/];
const FRAME = /^\s+at (?:.*? \()?(.+):(\d+):\d+\)?$/m;
/** Matches the names in `owner.property` and `owner: { property`. */
const ACCESS = /(?<![\w$])([\w$]+)(?=([\s!]*(?:\.|:\s*\{)\s*([\w$]+)))/g;

/** Returns the `TypeError`s for uses of `undefined` among a thrown value and the errors that it wraps. */
export function usesOfUndefinedIn(thrown: unknown, depth = 0): Error[] {
  if (depth > DEPTH_MAX || !types.isNativeError(thrown)) return [];
  if (thrown.name === 'TypeError' && [READ, ...QUOTES].some((pattern) => pattern.test(thrown.message)))
    return [thrown];
  const { cause, errors } = thrown as AggregateError;
  const wrapped: unknown[] = Array.isArray(errors) ? [cause, ...errors] : [cause];
  return wrapped.flatMap((error) => usesOfUndefinedIn(error, depth + 1));
}

/**
 * Returns the names that the throwing code may have for the undefined value, such as `billing` for `services.billing.charge()`.
 * The message for a read names only the property, so its owner comes from the line of source that has thrown.
 */
export function namesOfUndefined({ message, stack = '' }: Error): string[] {
  const property = READ.exec(message)?.[1];
  if (property === undefined) return QUOTES.flatMap((pattern) => pattern.exec(message)?.[1] ?? []);
  const [, file, line] = FRAME.exec(stack) ?? [];
  if (file === undefined) return [];
  // A formatter may have put the owner and the property on separate lines.
  const [before = '', own = '', after = ''] = ['', ...linesOf(file)].slice(Number(line) - 1);
  const names: string[] = [];
  for (const { 1: owner, 2: rest, 3: read, index } of `${before}${own}${after}`.matchAll(ACCESS)) {
    const end = index + owner!.length + rest!.length;
    const touchesLine = end > before.length && index < before.length + own.length;
    if (read === property && touchesLine) names.push(owner!);
  }
  return names;
}

/** Keeps the line breaks. Returns no lines for code that has no file. */
function linesOf(file: string): string[] {
  try {
    return readFileSync(file.startsWith('file:') ? new URL(file) : file, 'utf8').split(/^/m);
  } catch {
    return [];
  }
}
