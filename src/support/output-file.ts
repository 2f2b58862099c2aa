import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { BadOptionError } from '../errors.ts';

/** A kind of file that Synod writes. */
export interface OutputKind {
  /** With its article, as in `a trace`. */
  readonly name: string;
  /** The text with which every such file begins. */
  readonly signature: string;
}

/**
 * Checks that writing to a path destroys nothing but an earlier output of the same kind. Empty files, pipes and devices pass.
 * @param option The name of the option or argument that has the path.
 * @throws BadOptionError if the path names any other file.
 */
export function checkOutput(option: string, path: string, kind: OutputKind): void {
  if (!hasContent(path) || isOfKind(path, kind)) return;
  const message = `${option}: ${path} exists and is not ${kind.name}, so it was not replaced. Choose another path, or delete the file`;
  throw new BadOptionError(option, path, '', message);
}

/** Returns whether a path names a regular file of this kind. */
export function isOfKind(path: string, { signature }: OutputKind): boolean {
  return hasContent(path) && beginsWith(path, Buffer.from(signature));
}

function hasContent(path: string): boolean {
  try {
    const stats = statSync(path);
    return stats.isFile() && stats.size > 0;
  } catch {
    // If the path is unusable, the write reports why.
    return false;
  }
}

function beginsWith(path: string, expected: Buffer): boolean {
  try {
    return readStart(path, expected.length).equals(expected);
  } catch {
    // A file that cannot be read may be of any kind.
    return false;
  }
}

/** Returns up to `bytesMax` bytes from the start of a file. */
export function readStart(path: string, bytesMax: number): Buffer {
  const file = openSync(path, 'r');
  using _ = { [Symbol.dispose]: () => closeSync(file) };
  const start = Buffer.alloc(bytesMax);
  return start.subarray(0, readSync(file, start));
}
