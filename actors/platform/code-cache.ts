import { workerData } from 'node:worker_threads';

/*
 * Threads can share the code that V8 has compiled, through the compile cache of Node.js. Each thread still evaluates its
 * own modules, and Node.js compiles a module again if its source has changed. pool-entry.cts enables the cache.
 */

let folder: string | undefined;

/** Makes the threads that start before the result is disposed cache their compiled code in a folder. */
export function cacheCodeIn(path: string): Disposable {
  folder = path;
  return {
    [Symbol.dispose]() {
      if (folder === path) folder = undefined;
    },
  };
}

/** Returns the part of a new thread's `workerData` that names the cache. */
export function codeCacheData(): { readonly synodCodeCache: string | undefined } {
  return { synodCodeCache: folder };
}

/** Adds this thread's modules to the cache, if it has one. Node.js does that only when a thread exits by itself. */
export function saveCompiledCode(): void {
  // Other runtimes may lack the function.
  if (workerData?.synodCodeCache !== undefined) process.getBuiltinModule('node:module').flushCompileCache?.();
}
