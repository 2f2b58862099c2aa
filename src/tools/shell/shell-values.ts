import { isBinary } from '../../../actors/encoding/plain-data.ts';
import { inert } from '../../../actors/support/inert.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import type { ShellOutput } from './shell-language.ts';

/*
 * Formats keys and values for the shell. They are written verbatim, or as JSON strings if they
 * would otherwise be ambiguous. Any string that the shell prints can be typed back in the same form.
 */

/** Printed for a missing key. */
const NOTHING = 'None';
/** Maximum number of bytes shown for a binary value. */
const BINARY_BYTES_MAX = 32;

/** Formats an entry as `KEY = VALUE`, or `KEY = None` if the key is missing. */
export function entryLine(name: string, stored: StoreValue | undefined): string {
  return `${showKey(name)} = ${show(stored)}`;
}

/** Prints the result of `get`. */
export function printEntry(
  { print, isInteractive }: ShellOutput,
  name: string,
  stored: StoreValue | undefined,
): void {
  print(stored === undefined && isInteractive ? `${showKey(name)} has no value` : entryLine(name, stored));
}

/** Prints at most `entriesMax` entries. */
export async function printEntries(
  { print, note, entriesMax }: ShellOutput,
  entries: AsyncIterable<readonly [string, StoreValue]> | Iterable<readonly [string, StoreValue]>,
): Promise<void> {
  let shown = 0;
  for await (const [name, stored] of entries) {
    if (shown === entriesMax)
      return note(`showing the first ${entriesMax} entries; use scan with a prefix to narrow the list`);
    print(entryLine(name, stored));
    shown += 1;
  }
  if (shown === 0) note('no keys');
}

function showKey(name: string): string {
  return /\s/.test(name) ? quoted(name) : show(name);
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
    text !== NOTHING && text === text.trim() && !/^(?:"|<\d+ bytes>|$)/.test(text) && inert(text) === text
  );
}

function quoted(text: string): string {
  return inert(JSON.stringify(text));
}
