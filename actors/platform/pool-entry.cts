/*
 * The file that Piscina loads on each thread. Piscina would load an ES module with `require`, and Node.js can
 * abort the process if a thread is terminated while `require` links one. `import()` has no such fault.
 */
const { pathToFileURL } = require('node:url');
const { workerData } = require('node:worker_threads');
const file: string = workerData.synodModule;
const codeCache: string | undefined = workerData.synodCodeCache;

// See code-cache.ts. If the folder has been removed since this thread was created, Node.js would create it again.
if (codeCache !== undefined && require('node:fs').existsSync(codeCache))
  require('node:module').enableCompileCache?.(codeCache);

// With this mark, Piscina awaits the promise and finds the handlers among the module's exports.
module.exports = Object.assign(import(pathToFileURL(file).href), { __esModule: true });
