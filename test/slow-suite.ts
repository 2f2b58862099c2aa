/*
 * Runs the compiled slow tests in two Mocha processes, and passes its arguments to both.
 *
 * Tests in real time wait for timers and disks, but more of them in parallel would delay each other's timers. The
 * simulations fill the idle time instead: they run at a low priority, which cannot change their results.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { temporaryFolder } from '../src/support/temporary-folder.ts';
import { ROOT } from './files.ts';
import { packPackage } from './packed-package.ts';

const MOCHA = [
  'node_modules/mocha/bin/mocha.js',
  '--config',
  'test/compiled.mocharc.json',
  ...process.argv.slice(2),
];
const SIMULATIONS = 'dist/test/src/tools/simulation/**/*.slow.test.js';

// Several test files install the package, and share this tarball.
await using folder = await temporaryFolder();
process.env.SYNOD_TARBALL = packPackage(folder.path);

const realTime = spawn(
  process.execPath,
  [...MOCHA, '--jobs', '3', '--ignore', SIMULATIONS, 'dist/test/**/*.slow.test.js'],
  { cwd: ROOT, stdio: ['ignore', 'inherit', 'inherit'] },
);
const virtualTime = spawn(
  process.execPath,
  [...MOCHA, '--jobs', '2', '--require', './dist/test/low-priority.js', SIMULATIONS],
  { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] },
);
// The second report is held back, so that the two do not interleave.
const [report, ...exits] = await Promise.all([
  text(virtualTime.stdout),
  once(realTime, 'close'),
  once(virtualTime, 'close'),
]);
process.stdout.write(report);
process.exitCode = exits.every(([status]) => status === 0) ? 0 : 1;
