import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, parse } from 'node:path';

/**
 * Writes the bundle of a machines module into an empty folder. Nested links to `node_modules` let the bundle import
 * the same packages as its source.
 *
 * @returns The path of the file.
 */
export function writeBundleFile(root: string, source: URL, code: string): string {
  // webpack records the URL of the source at build time, so it may not exist here.
  const nearestFirst = [source.href, import.meta.url].flatMap(
    (url) => createRequire(url).resolve.paths('synod')!,
  );
  let folder = root;
  for (const modules of [...new Set(nearestFirst)].filter((path) => existsSync(path)).reverse()) {
    folder = join(folder, '_');
    mkdirSync(folder);
    symlinkSync(modules, join(folder, 'node_modules'), 'junction');
  }
  const path = join(folder, `${parse(source.pathname).name}.mjs`);
  writeFileSync(path, code);
  return path;
}
