import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { TextDecoder } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { isError } from '../../actors/support/realms.ts';
import { TextTooLargeError, UnreadableTextError } from '../errors.ts';
import { plainText } from './text.ts';

/**
 * The maximum size of a text input after decompression, about a million operations. The parsed form needs
 * several times as much memory.
 */
export const TEXT_BYTES_MAX = 128 * 1024 * 1024;

/** The number of leading bytes that are examined to detect UTF-16 without a byte order mark. */
const SAMPLE_BYTES = 1024;

/** The magic numbers of unsupported file formats, each with a description and a remedy. */
const UNSUPPORTED_FORMATS: readonly (readonly [beginning: string, what: string])[] = [
  ['PK\x03\x04', 'a zip archive: extract it first'],
  ['BZh', 'compressed with bzip2: decompress it first (bunzip2)'],
  ['\xfd7zXZ\0', 'compressed with xz: decompress it first (unxz)'],
  ['\x28\xb5\x2f\xfd', 'compressed with zstd: decompress it first (unzstd)'],
  ['\x04\x22\x4d\x18', 'compressed with lz4: decompress it first (unlz4)'],
  ['7z\xbc\xaf\x27\x1c', 'a 7z archive: extract it first'],
  ['JEPSEN', "in Jepsen's binary format: use the history.edn or jepsen.log in the same folder"],
  ['\0\0\xfe\xff', 'in UTF-32: save it as UTF-8'],
  ['\xff\xfe\0\0', 'in UTF-32: save it as UTF-8'],
];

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

/** Yields the lines of a stream in UTF-8 or UTF-16 as they arrive, and undefined for each line that is not valid in that encoding. */
export async function* linesOfStream(
  stream: AsyncIterable<Uint8Array>,
): AsyncGenerator<string | undefined, void, undefined> {
  let decoder: LineDecoder | undefined;
  let line = '';
  let afterReturn = false;
  for await (const chunk of stream) {
    decoder ??= lineDecoderOf(encodingOf(chunk));
    const text = decoder.read(chunk);
    if (text === '') continue;
    const [first = '', ...others] = (afterReturn ? text.replace(/^\n/, '') : text).split(/\r\n|[\r\n]/);
    afterReturn = text.endsWith('\r');
    line += first;
    for (const next of others) {
      yield decoder.finish(line);
      line = next;
    }
  }
  if (line !== '') yield decoder!.finish(line);
}

/** Decodes in two stages, so that an invalid byte affects only its own line. */
interface LineDecoder {
  read(chunk: Uint8Array): string;
  finish(line: string): string | undefined;
}

function lineDecoderOf(encoding: string): LineDecoder {
  const decoder = new TextDecoder(encoding);
  if (encoding !== 'utf-8')
    return {
      read: (chunk) => decoder.decode(chunk, { stream: true }),
      finish: (line) => (line.includes('\uFFFD') ? undefined : line),
    };
  return {
    read: (chunk) => Buffer.from(chunk).toString('latin1'),
    finish(line) {
      const bytes = Buffer.from(line, 'latin1');
      return isUtf8(bytes) ? decoder.decode(bytes) : undefined;
    },
  };
}

/**
 * Decodes UTF-8, or UTF-16 as written by PowerShell and Notepad, with optional gzip compression. `name`
 * identifies the input in error messages.
 * @throws UnreadableTextError if the bytes are in another format. The message names that format.
 */
export function decodeText(name: string, bytes: Buffer): string {
  if (startsWith(bytes, '\x1f\x8b')) return decodeText(name, decompress(name, bytes));
  const other = UNSUPPORTED_FORMATS.find(([prefix]) => startsWith(bytes, prefix));
  if (other !== undefined) throw new UnreadableTextError(name, `the file is ${other[1]}`);
  const encoding = encodingOf(bytes);
  if (encoding !== 'utf-8') return plainText(decodeUtf16(name, bytes, encoding));
  if (bytes.includes(0))
    throw new UnreadableTextError(
      name,
      'the file is not text: it contains zero bytes. If it is UTF-16, save it as UTF-8',
    );
  if (!isUtf8(bytes))
    throw new UnreadableTextError(
      `${name}:${firstInvalidLine(bytes)}`,
      'this line is not UTF-8. It may be in a legacy encoding such as Windows-1252 or Latin-1. Save the file as UTF-8, or ' +
        'convert it (iconv -f WINDOWS-1252 -t UTF-8)',
    );
  return plainText(bytes.toString('utf8'));
}

/** Detects the encoding from the byte order mark, or from zeros in every other byte. */
function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (startsWith(bytes, '\xff\xfe')) return 'utf-16le';
  if (startsWith(bytes, '\xfe\xff')) return 'utf-16be';
  const sample = bytes.subarray(0, SAMPLE_BYTES);
  const zeros = [0, 0];
  for (const [index, byte] of sample.entries()) if (byte === 0) zeros[index % 2]! += 1;
  const [even = 0, odd = 0] = zeros;
  if (odd > sample.length / 4 && even === 0) return 'utf-16le';
  return even > sample.length / 4 && odd === 0 ? 'utf-16be' : 'utf-8';
}

function decodeUtf16(name: string, bytes: Buffer, encoding: 'utf-16le' | 'utf-16be'): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new UnreadableTextError(
      name,
      'the file starts as UTF-16 but is corrupt or truncated. Save it as UTF-8',
    );
  }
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

function startsWith(bytes: Uint8Array, prefix: string): boolean {
  return Buffer.from(prefix, 'latin1').equals(bytes.subarray(0, prefix.length));
}

/** Returns the 1-based number of the first line that is not valid UTF-8. */
function firstInvalidLine(bytes: Buffer): number {
  let line = 1;
  for (let start = 0; ; line += 1) {
    const end = bytes.indexOf('\n', start);
    if (end === -1 || !isUtf8(bytes.subarray(start, end))) return line;
    start = end + 1;
  }
}
