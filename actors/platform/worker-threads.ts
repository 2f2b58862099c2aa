import { existsSync } from 'node:fs';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BundledPackageError } from '../support/errors.ts';

/**
 * A promise with its `resolve` and `reject` functions. A rejection that is never awaited does not count as
 * unhandled.
 */
export interface Deferred<T> {
  readonly promise: Promise<T>;
  resolve(value: T): void;
  reject(reason: unknown): void;
}

export function deferred<T = void>(): Deferred<T> {
  const resolvers = Promise.withResolvers<T>();
  resolvers.promise.catch(() => {});
  return resolvers;
}

/**
 * Returns the path of a thread's module next to `besideUrl`, with the same extension, so that it works in
 * both source and built form.
 *
 * @throws ModuleFailedError if the file is missing, as it is when a bundler has included this package.
 */
export function threadFile(name: string, besideUrl: string): string {
  const file = fileURLToPath(new URL(`./${name}${extname(fileURLToPath(besideUrl))}`, besideUrl));
  if (existsSync(file)) return file;
  throw new BundledPackageError(file);
}

/** Returns the options with which a Piscina pool loads a module. See pool-entry.cts. */
export function poolOptions(
  file: string,
  workerData: object = {},
): { readonly filename: string; readonly workerData: object } {
  const entry = import.meta.url.endsWith('.ts') ? './pool-entry.cts' : './pool-entry.cjs';
  return {
    filename: fileURLToPath(new URL(entry, import.meta.url)),
    workerData: { ...workerData, synodModule: file },
  };
}
