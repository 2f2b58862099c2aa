import { isBinary } from '../../../actors/encoding/plain-data.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import { escaped } from '../../support/text.ts';
import type { ShellOutput } from './shell-language.ts';

/*
 * Formats keys and values for the shell. They are written verbatim, or as JSON strings if they
 * would otherwise be ambiguous. Any string that the shell prints can be typed back in the same form.
 */

/** Printed for a missing key. */
const NOTHING = 'None';
/** Maximum number of bytes shown for a binary value. */
const BINARY_BYTES_MAX = 32;

/** Matches line breaks and control characters that a terminal would interpret. */
const CONTROLS = /(?!\t)[\p{Cc}\u2028\u2029]/u;
const CONTROLS_LEFT_BY_JSON = /[\x7F-\x9F\u2028\u2029]/g;

/** Formats an entry as `KEY = VALUE`, or `KEY = None` if the key is missing. */
export function entryLine(name: string, stored: StoreValue | undefined): string {
  return `${/\s/.test(name) ? quoted(name) : show(name)} = ${show(stored)}`;
}

/** Prints at most `entriesMax` entries. */
export async function printEntries(
  { print, note, entriesMax }: ShellOutput,
  entries: AsyncIterable<readonly [string, StoreValue]> | Iterable<readonly [string, StoreValue]>,
): Promise<void> {
  let shown = 0;
  for await (const [name, stored] of entries) {
    if (shown === entriesMax)
      return note(`showing the first ${entriesMax} entries; use a prefix to narrow the list`);
    print(entryLine(name, stored));
    shown += 1;
  }
  if (shown === 0) note('no keys');
}

function show(stored: StoreValue | undefined): string {
  if (stored === undefined) return NOTHING;
  if (typeof stored === 'string') return isPlain(stored) ? stored : quoted(stored);
  if (!isBinary(stored)) return JSON.stringify(stored);
  const hex = Buffer.from(stored.subarray(0, BINARY_BYTES_MAX)).toString('hex');
  return `<${stored.byteLength} bytes> ${hex}${stored.byteLength > BINARY_BYTES_MAX ? '…' : ''}`;
}

function isPlain(text: string): boolean {
  return (
    text !== NOTHING && text === text.trim() && !/^(?:"|<\d+ bytes>|$)/.test(text) && !CONTROLS.test(text)
  );
}

function quoted(text: string): string {
  return JSON.stringify(text).replace(CONTROLS_LEFT_BY_JSON, escaped);
}
