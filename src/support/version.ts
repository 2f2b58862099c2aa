import { createRequire } from 'node:module';

/** Returns the version of this package. */
export function versionOfPackage(): string {
  return createRequire(import.meta.url)('synod/package.json').version;
}
