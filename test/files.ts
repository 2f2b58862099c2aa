import { readdirSync } from 'node:fs';
import { extname, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ENGINE_FLAGS } from './engine-flags.ts';

/** `npm test` runs the compiled tests in dist/test. `npx mocha FILE` runs the sources. */
const EXTENSION = extname(fileURLToPath(import.meta.url));
export const COMPILED = EXTENSION === '.js';

/** The package root, for locating files that are not compiled. */
export const ROOT = new URL(COMPILED ? '../../' : '../', import.meta.url);

/**
 * Resolves a module path without an extension against `besideUrl`. Appends `.js` in compiled tests and `.ts`
 * otherwise.
 */
export function moduleBeside(path: string, besideUrl: string): URL {
  return new URL(`${path}${EXTENSION}`, besideUrl);
}

/** Returns the `node` arguments that run a module in a child process. */
export function nodeArguments(module: URL): string[] {
  return [...ENGINE_FLAGS, fileURLToPath(module)];
}

/** Returns the repository's path of a module's source, given the absolute path of that source or its compiled file. */
export function sourceOf(path: string): string {
  const file = relative(fileURLToPath(ROOT), path).replaceAll(sep, '/');
  return file.replace(/^dist\/(.*)\.js$/, '$1.ts');
}

export function compiledOf(source: string): string {
  return `dist/${source.replace(/\.ts$/, '.js')}`;
}

const UNTRACKED = ['.git', 'node_modules', 'dist'];

/** Returns the paths of the files in a folder of the repository and in its subfolders. */
export function filesUnder(folder: string): string[] {
  return readdirSync(new URL(`${folder}/`, ROOT), { withFileTypes: true })
    .filter(({ name }) => !UNTRACKED.includes(name))
    .flatMap((entry) => {
      const path = posix.join(folder, entry.name);
      return entry.isDirectory() ? filesUnder(path) : [path];
    });
}
