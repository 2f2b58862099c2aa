import { isBinary, isWellFormedString } from '../../actors/encoding/plain-data.ts';
import type { SynodError } from '../../actors/support/errors.ts';
import { BadOperationError, KeyTooLargeError, ValueTooLargeError } from './application-errors.ts';

// Input limits of the built-in applications. Each `…ProblemOf` function returns an error that names `store`,
// or undefined if the input is valid.

/** Maximum key length in UTF-8 bytes. */
export const KEY_BYTES_MAX = 512;
/** Maximum value size in bytes. Strings are measured in UTF-8. */
export const VALUE_BYTES_MAX = 1024 * 1024;

export function keyProblemOf(store: string, key: unknown): SynodError | undefined {
  if (key === '') return new BadOperationError(store, 'a key is empty');
  return boundProblemOf(store, key);
}

/** Validates a scan bound. Unlike a key, a bound may be empty. */
export function boundProblemOf(store: string, key: unknown): SynodError | undefined {
  if (!isWellFormedString(key)) return new BadOperationError(store, 'a key is not a well-formed string');
  const bytes = bytesOver(key, KEY_BYTES_MAX);
  return bytes === undefined ? undefined : new KeyTooLargeError(bytes, KEY_BYTES_MAX);
}

export function valueProblemOf(store: string, value: unknown): SynodError | undefined {
  if (typeof value === 'object' && isBinary(value)) {
    return value.byteLength <= VALUE_BYTES_MAX
      ? undefined
      : new ValueTooLargeError('a value', value.byteLength, VALUE_BYTES_MAX);
  }
  if (!isWellFormedString(value))
    return new BadOperationError(store, 'a value is neither a well-formed string nor a Uint8Array');
  const bytes = bytesOver(value, VALUE_BYTES_MAX);
  return bytes === undefined ? undefined : new ValueTooLargeError('a value', bytes, VALUE_BYTES_MAX);
}

/**
 * Returns the UTF-8 length of `text` if it exceeds `bytesMax`, otherwise undefined. Short strings are not
 * measured.
 */
export function bytesOver(text: string, bytesMax: number): number | undefined {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  if (text.length * 3 <= bytesMax) return undefined;
  const bytes = Buffer.byteLength(text);
  return bytes > bytesMax ? bytes : undefined;
}
