import { createRequire } from 'node:module';
import { dirname } from 'node:path';

/** Returns the version of this package. */
export function versionOfPackage(): string {
  return createRequire(import.meta.url)('synod/package.json').version;
}

/** Returns the folder in which this package is installed. */
export function folderOfPackage(): string {
  return dirname(createRequire(import.meta.url).resolve('synod/package.json'));
}
