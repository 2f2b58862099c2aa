/* A Mocha plugin that applies the limit of timeouts.ts to every test and hook, and the deadline of `test:fresh`. */
import { getPriority } from 'node:os';
import Mocha from 'mocha';
import { BACKGROUND_TEST_MS_MAX, TEST_MS_MAX } from '../timeouts.ts';

const { run } = Mocha.Runnable.prototype;
Mocha.Runnable.prototype.run = function (this: Mocha.Runnable, done) {
  // Mocha sets the timeout to 0 for a debugger.
  if (this.timeout() > 0) this.timeout(getPriority() > 0 ? BACKGROUND_TEST_MS_MAX : TEST_MS_MAX);
  // The hooks still run, so that the file closes what it has opened.
  if (this instanceof Mocha.Test && Date.now() > Number(process.env.SYNOD_DEADLINE))
    this.fn = () => this.skip();
  run.call(this, done);
};
