import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathOf } from '../../../../actors/support/module-files.ts';

const UNNAMED = 'unnamed';

/**
 * Returns the default of `postgres.application`, which is the name of the package that contains the machines module. A
 * bundle may be outside of any package, so the working directory is searched next.
 */
export function defaultApplicationOf(moduleUrl: string): string {
  const path = pathOf(moduleUrl);
  const ofModule = path === undefined ? undefined : packageNameAt(dirname(path));
  return ofModule ?? packageNameAt(process.cwd()) ?? UNNAMED;
}

/** Skips a `package.json` without a name, which build tools write only to set the type of modules. */
function packageNameAt(folder: string): string | undefined {
  const name = nameIn(join(folder, 'package.json'));
  if (typeof name === 'string' && name !== '') return name;
  const parent = dirname(folder);
  return parent === folder ? undefined : packageNameAt(parent);
}

function nameIn(file: string): unknown {
  try {
    // Node.js accepts a byte order mark in this file.
    return JSON.parse(readFileSync(file, 'utf8').trimStart()).name;
  } catch {
    return undefined;
  }
}
