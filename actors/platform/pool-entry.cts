/*
 * The file that Piscina loads on each thread. Piscina would load an ES module with `require`, and Node.js 20
 * aborts the process if a thread is terminated while `require` links one. `import()` has no such fault.
 */
const { pathToFileURL } = require('node:url');
const file: string = require('node:worker_threads').workerData.synodModule;

// A source loader such as tsx may hook only the `require` of a worker thread.
const loading = file.endsWith('.ts') ? Promise.resolve(require(file)) : import(pathToFileURL(file).href);

// With this mark, Piscina awaits the promise and finds the handlers among the module's exports.
module.exports = Object.assign(loading, { __esModule: true });
