import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { TextDecoder } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { isError } from '../../actors/support/realms.ts';
import { TextTooLargeError, UnreadableTextError } from '../errors.ts';
import { LineCounter, plainText } from './text.ts';

/**
 * The maximum size of a text input after decompression, about a million operations. The parsed form needs
 * several times as much memory.
 */
export const TEXT_BYTES_MAX = 128 * 1024 * 1024;

/** A decoder leaves this character for invalid bytes. */
const REPLACEMENT = '\uFFFD';

/**
 * Reads a text file.
 * @throws UnreadableTextError if the file is not text.
 * @throws A system error if the file cannot be opened.
 */
export async function readTextFile(path: string): Promise<string> {
  // Reject an oversized file without reading it.
  if ((await stat(path)).size > TEXT_BYTES_MAX) throw new TextTooLargeError(path, TEXT_BYTES_MAX);
  return readTextStream(path, createReadStream(path, { highWaterMark: 1024 * 1024 }));
}

/**
 * Reads a stream as text. `name` identifies the stream in error messages.
 * @throws UnreadableTextError if the stream is not text.
 */
export async function readTextStream(name: string, stream: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of stream) {
    length += chunk.length;
    if (length > TEXT_BYTES_MAX) throw new TextTooLargeError(name, TEXT_BYTES_MAX);
    chunks.push(chunk);
  }
  return decodeText(name, Buffer.concat(chunks));
}

/**
 * Yields the lines of a stream as they arrive, and undefined for each line that is not text. The stream is in UTF-8, or in
 * UTF-16 with a byte order mark.
 */
export async function* linesOfStream(
  stream: AsyncIterable<Uint8Array>,
): AsyncGenerator<string | undefined, void, undefined> {
  const checked = (line: string) => (line.includes(REPLACEMENT) || line.includes('\0') ? undefined : line);
  let decoder: TextDecoder | undefined;
  let line = '';
  let afterReturn = false;
  for await (const chunk of stream) {
    decoder ??= new TextDecoder(getBOMEncoding(chunk) ?? 'utf-8');
    const text = decoder.decode(chunk, { stream: true });
    if (text === '') continue;
    const [first = '', ...others] = (afterReturn ? text.replace(/^\n/, '') : text).split(/\r\n|[\r\n]/);
    afterReturn = text.endsWith('\r');
    line += first;
    for (const next of others) {
      yield checked(line);
      line = next;
    }
  }
  line += decoder?.decode() ?? '';
  if (line !== '') yield checked(line);
}

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark. Decompresses the bytes first if `name` ends with `.gz`.
 * @throws UnreadableTextError with the first line that is not text.
 */
export function decodeText(name: string, file: Buffer): string {
  const bytes = /\.gz$/i.test(name) ? decompress(name, file) : file;
  const text = plainText(legacyHookDecode(bytes));
  // Valid UTF-8 may contain the replacement character itself.
  const at = text.search(isUtf8(bytes) ? '\0' : `[\0${REPLACEMENT}]`);
  if (at === -1) return text;
  throw new UnreadableTextError(
    `${name}:${new LineCounter(text).lineOf(at)}`,
    'this line is not UTF-8. Save the file as UTF-8, or convert it (iconv -f WINDOWS-1252 -t UTF-8). If the file is ' +
      'compressed, extract it first, or give a gzip file a name that ends with .gz',
  );
}

function decompress(name: string, bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: TEXT_BYTES_MAX });
  } catch (error) {
    if (isError(error) && error.name === 'RangeError') throw new TextTooLargeError(name, TEXT_BYTES_MAX);
    const reason = isError(error) ? error.message : String(error);
    throw new UnreadableTextError(name, `the file is a corrupt gzip file (${reason})`);
  }
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  ENOTDIR: 'no such file',
  EISDIR: 'it is a folder',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
};

/** Describes why a file could not be opened or read, in plain words for the common error codes. */
export function whyUnreadable(cause: unknown): string {
  const code = isError(cause) && 'code' in cause ? String(cause.code) : '';
  return (Object.hasOwn(REASONS, code) ? REASONS[code] : undefined) ?? String(cause);
}
