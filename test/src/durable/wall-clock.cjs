// A `node --require` preload that lets a test shift the wall clock of all threads.
// The monotonic clock is not affected.
const threads = require('node:worker_threads');

const KEY = 'synod.test.wallClockHours';
const hours = threads.getEnvironmentData(KEY) ?? new Int32Array(new SharedArrayBuffer(4));
threads.setEnvironmentData(KEY, hours);

const systemNow = Date.now;
Date.now = () => systemNow() + Atomics.load(hours, 0) * 3_600_000;
