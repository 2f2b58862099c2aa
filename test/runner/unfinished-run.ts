/*
 * A Mocha plugin that fails a run which never reaches its result. If a worker of a parallel run crashes, Mocha may
 * wait forever for another file. The process then has nothing left to do, and would exit with status 0.
 */

// With the option `exit`, a finished run calls `process.exit`, which does not emit this event.
process.once('beforeExit', () => {
  console.error('Mocha has ended without a result. A worker may have crashed: run again with --no-parallel.');
  process.exitCode = 1;
});

export {};
