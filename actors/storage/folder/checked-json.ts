import { readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { CorruptFolderError, messageOf } from '../../platform/thread-errors.ts';
import { isError } from '../../support/realms.ts';
import { diskErrorOf } from '../disk/disk-errors.ts';
import { flushFile, flushNames, renameWithRetry } from './files.ts';

/** The content of a JSON file, without its checksum. */
export interface CheckedJson {
  readonly content: Readonly<Record<string, unknown>>;
  /** Files of earlier formats have no checksum. */
  readonly checksum: 'valid' | 'invalid' | 'missing';
}

/**
 * Reads a small JSON file of a data folder. Returns undefined if it does not exist.
 * @throws CorruptFolderError if it is not a JSON object, or an error from {@link diskErrorOf}.
 */
export function readCheckedJson(path: string): CheckedJson | undefined {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (cause) {
    if (isError(cause) && 'code' in cause && cause.code === 'ENOENT') return undefined;
    throw diskErrorOf(path, cause);
  }
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (cause) {
    const reason = `its ${basename(path)} is not valid JSON (${messageOf(cause)})`;
    throw new CorruptFolderError(dirname(path), reason, { cause });
  }
  if (typeof parsed !== 'object' || parsed === null)
    throw new CorruptFolderError(dirname(path), `its ${basename(path)} is not a Synod file`);
  const { checksum, ...content } = parsed as Record<string, unknown>;
  if (checksum === undefined) return { content, checksum: 'missing' };
  return { content, checksum: checksum === checksumOf(content) ? 'valid' : 'invalid' };
}

/** Replaces the file atomically and durably. @throws an error from {@link diskErrorOf}. */
export function writeCheckedJson(path: string, content: object): void {
  const draft = `${path}.draft`;
  try {
    writeFileSync(draft, `${JSON.stringify({ ...content, checksum: checksumOf(content) }, undefined, 2)}\n`);
    flushFile(draft);
    renameWithRetry(draft, path);
    flushNames(dirname(path));
  } catch (cause) {
    throw diskErrorOf(path, cause);
  }
}

/** Returns the error for a file whose checksum is wrong or missing. */
export function checksumError(path: string): CorruptFolderError {
  return new CorruptFolderError(dirname(path), `its ${basename(path)} is damaged or was edited`);
}

function checksumOf(content: object): number {
  return crc32(JSON.stringify(content));
}
