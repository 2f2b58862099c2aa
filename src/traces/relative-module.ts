import { dirname, relative, resolve, sep } from 'node:path';
import { moduleExists, moduleUrlOf, pathOf } from '../../actors/support/module-files.ts';

/*
 * A file that records a run of a user's protocol names the module twice: by URL, and by its path from the file.
 * The first survives a move of the file, and the second a move of the folder that holds both.
 */

/** Returns the path from `file` to a protocol, or undefined if the protocol is not a module on disk. */
export function relativeModule(file: string, protocol: string): string | undefined {
  const path = pathOf(protocol);
  return path && relative(dirname(file), path).replaceAll(sep, '/');
}

/** Returns the protocol of a recorded run. In a copy of a folder, that is the module in the copy. */
export function movedModule(file: string, protocol: string, module: unknown): string {
  if (typeof module !== 'string') return protocol;
  const path = resolve(dirname(file), module);
  return moduleExists(path) ? moduleUrlOf(path) : protocol;
}
