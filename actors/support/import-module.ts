import { createRequire } from 'node:module';
import { extname, isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isSynodError } from './errors.ts';
import { moduleFailure } from './module-failure.ts';
import { counterpartOf, moduleUrlOf } from './module-files.ts';
import { isError, isObject, isObjectLiteral } from './realms.ts';

type Module = Record<string, unknown>;

const require = createRequire(import.meta.url);

/**
 * Caches imports by URL, because every `import()` makes a round trip to the thread of a source loader, if one
 * is registered.
 */
const imported = new Map<string, Promise<Module>>();
/** The CommonJS modules among them. A watcher, such as Mocha's, reloads one by removing it from `require.cache`. */
const commonJs = new Map<string, NodeJS.Module>();

/**
 * Imports an ES or CommonJS module by URL, path or package name, on any thread. If a TypeScript file is
 * missing, its compiled file is imported instead, and the reverse, so that one URL works before and after tsc.
 *
 * @throws ModuleFailedError if the import fails. A `SynodError` thrown by the module is rethrown unchanged.
 */
export function importModule(module: string): Promise<Module> {
  const isPath = isAbsolute(module) || /^(?:\.\.?|[a-z]:)[\\/]/i.test(module);
  const url = isPath ? moduleUrlOf(module) : module;
  const known = imported.get(url);
  if (known !== undefined && !isEvicted(url)) return known;
  const importing = importOrRequire(url).catch((error: unknown) => {
    if (isSynodError(error)) throw error;
    const counterpart = counterpartOf(url);
    if (counterpart === undefined) throw moduleFailure(url, error);
    return importModule(counterpart);
  });
  imported.set(url, importing);
  importing.catch(() => imported.delete(url));
  return importing;
}

function isEvicted(url: string): boolean {
  const loaded = commonJs.get(url);
  return loaded !== undefined && require.cache[loaded.filename] !== loaded;
}

/**
 * Falls back to `require`, because source loaders such as tsx may hook a worker thread's `require` but not
 * its `import`.
 */
async function importOrRequire(url: string): Promise<Module> {
  if (isEvicted(url)) return withCommonJsExports(url, { default: require(commonJs.get(url)!.filename) });
  try {
    return withCommonJsExports(url, await import(url));
  } catch (error) {
    const hasLoader = ['.ts', extname(url)].some((extension) => extension in require.extensions);
    if (!(hasLoader && isError(error) && 'code' in error && error.code === 'ERR_UNKNOWN_FILE_EXTENSION'))
      throw error;
    return require(fileURLToPath(url));
  }
}

/** Adds the exports of a CommonJS module that Node.js did not find when it scanned the source for names. */
function withCommonJsExports(url: string, namespace: Module): Module {
  const exports = namespace.default;
  if (!isObject(exports)) return namespace;
  const loaded = Object.values(require.cache).findLast((module) => module?.exports === exports);
  if (loaded === undefined) return namespace;
  commonJs.set(url, loaded);
  // Node.js repeats the default export under this name.
  const { 'module.exports': _, ...found } = namespace;
  // The names that were found stay first, because stored locations of actor logic depend on their order.
  return isObjectLiteral(exports) || '__esModule' in exports ? { ...found, ...exports } : found;
}
