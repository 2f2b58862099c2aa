import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { counterpartOf, isFile, moduleUrlOf, pathOf } from '../../../actors/support/module-files.ts';
import { HostDiffersError } from './errors.ts';

/** The SHA-256 digest of each file, by its absolute path. */
export type FileDigests = Readonly<Record<string, string>>;

const RELATIVE_IMPORT = /\b(?:from|import|require)\s*\(?\s*['"`](\.\.?\/[^'"`\n]*)['"`]/g;
/** CommonJS and the loaders for TypeScript let an import omit these endings. */
const ENDINGS = ['', '.js', '.json', '/index.js'];

/** Returns the digests of modules, and of all files that they import through relative paths. */
export function digestsOf(modules: readonly string[]): FileDigests {
  const digests: Record<string, string> = {};
  const files = new Set(modules.flatMap((url) => pathOf(url) ?? []).flatMap(filesAt));
  for (const file of files) {
    const content = readFileSync(file);
    digests[file] = digestOf(content);
    for (const [, path] of content.toString().matchAll(RELATIVE_IMPORT))
      for (const imported of filesAt(resolve(dirname(file), path!))) files.add(imported);
  }
  return digests;
}

/** @throws HostDiffersError unless this machine has the same files. */
export function assertSameFiles(digests: FileDigests): void {
  for (const [file, digest] of Object.entries(digests)) {
    if (!isFile(file)) throw new HostDiffersError(`${file} is missing`);
    if (digestOf(readFileSync(file)) !== digest)
      throw new HostDiffersError(`${file} differs from the master's file`);
  }
}

/** Returns the file that an import of a path loads, if there is one. */
function filesAt(path: string): string[] {
  const candidates = ENDINGS.map((ending) => counterpartOf(moduleUrlOf(path + ending)) ?? path + ending);
  return candidates.filter(isFile).slice(0, 1);
}

function digestOf(content: Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}
