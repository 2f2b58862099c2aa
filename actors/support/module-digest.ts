import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import modules from 'node:module';
import { counterpartOf, moduleUrlOf } from './module-files.ts';

/** 96 bits in Base64. */
const DIGEST_LENGTH = 16;

/** The files that each module of this thread has imported, by URL. Synod itself is left out. */
const imports = new Map<string, Set<string>>();
/** A thread loads a module once, so a later edit of its files does not change its code. */
const digests = new Map<string, string>();

/** Notes which files the modules import while `load` runs. */
export async function traceImports<Result>(load: () => Promise<Result>): Promise<Result> {
  // Not every runtime has these hooks.
  const hooks = modules.registerHooks?.({
    resolve(specifier, context, nextResolve) {
      const resolved = nextResolve(specifier, context);
      const { parentURL } = context;
      if (parentURL !== undefined && isUsersFile(specifier, resolved.url))
        imports.getOrInsertComputed(parentURL, () => new Set()).add(resolved.url);
      return resolved;
    },
  });
  try {
    return await load();
  } finally {
    hooks?.deregister();
  }
}

/**
 * Returns a digest of a module that {@link traceImports} has loaded, and of the files that it imports, directly or not. It
 * does not depend on their paths.
 */
export function moduleDigestOf(module: string): string {
  return digests.getOrInsertComputed(module, () => {
    const root = moduleUrlOf(module);
    const urls = new Set([counterpartOf(root) ?? root]);
    for (const url of urls) for (const imported of imports.get(url) ?? []) urls.add(imported);
    return hashOf(Array.from(urls, contentDigestOf).sort().join());
  });
}

function isUsersFile(specifier: string, url: string): boolean {
  const isSynod = specifier === 'synod' || specifier.startsWith('synod/');
  return !isSynod && url.startsWith('file:');
}

/** A loader may provide a module that has no file. */
function contentDigestOf(url: string): string {
  try {
    return hashOf(readFileSync(new URL(url)));
  } catch {
    return '';
  }
}

function hashOf(data: string | Uint8Array): string {
  return createHash('sha256').update(data).digest('base64url').slice(0, DIGEST_LENGTH);
}
