/*
 * The file that Piscina loads on each thread. Piscina would load an ES module with `require`, and Node.js can
 * abort the process if a thread is terminated while `require` links one. `import()` has no such fault.
 */
const { pathToFileURL } = require('node:url');
const file: string = require('node:worker_threads').workerData.synodModule;

// With this mark, Piscina awaits the promise and finds the handlers among the module's exports.
module.exports = Object.assign(import(pathToFileURL(file).href), { __esModule: true });
