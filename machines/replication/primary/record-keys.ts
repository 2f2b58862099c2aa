import type { JournalKey } from '../../../actors/storage/journal.ts';

/*
 * Encodes journal keys as strings that sort in key order. No encoded part is a prefix of another.
 *
 *   number   01 | 16 digits
 *   string   02 | the string, with 00 escaped as 01 01 and 01 as 01 02 | 00
 */
const NUMBER_TAG = '\x01';
const STRING_TAG = '\x02';
const STRING_END = '\x00';
const DIGITS = 16;

/** The tag and the leading zeros of a number, by the number of its digits. */
const NUMBER_STARTS = Array.from(
  { length: DIGITS + 1 },
  (_, digits) => NUMBER_TAG + '0'.repeat(DIGITS - digits),
);
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the terminator and the escape character.
const NEEDS_ESCAPE = /[\x00\x01]/;

/** Encodes a journal key, or a key prefix, as a key in the application's state. */
export function recordKeyOf(key: JournalKey): string {
  let encoded = '';
  for (const part of key) {
    if (typeof part === 'number') {
      const digits = String(part);
      encoded += (NUMBER_STARTS[digits.length] ?? NUMBER_TAG) + digits;
    } else {
      encoded += STRING_TAG + (NEEDS_ESCAPE.test(part) ? escaped(part) : part) + STRING_END;
    }
  }
  return encoded;
}

function escaped(part: string): string {
  return part.replaceAll('\x01', '\x01\x02').replaceAll('\x00', '\x01\x01');
}

/**
 * Returns whether `key` encodes a journal key. Keys that start with a letter are free for other uses, and
 * sort after these.
 */
export function isRecordKey(key: string): boolean {
  return key.startsWith(NUMBER_TAG) || key.startsWith(STRING_TAG);
}

/** Decodes a key produced by {@link recordKeyOf}. */
export function journalKeyOf(recordKey: string): JournalKey {
  const key: (string | number)[] = [];
  for (let at = 0; at < recordKey.length;) {
    if (recordKey[at] === NUMBER_TAG) {
      key.push(Number(recordKey.slice(at + 1, at + 1 + DIGITS)));
      at += 1 + DIGITS;
    } else {
      const end = recordKey.indexOf(STRING_END, at);
      const part = recordKey.slice(at + 1, end);
      key.push(part.replaceAll('\x01\x01', '\x00').replaceAll('\x01\x02', '\x01'));
      at = end + 1;
    }
  }
  return key;
}
