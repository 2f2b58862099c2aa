/*
 * Runs the compiled slow tests. The leading arguments may name lanes, and the others are for Mocha.
 *
 * Tests in real time wait for timers and disks, but more than one on a core would delay each other's timers. The
 * simulations fill the idle time instead: they run at a low priority, which cannot change their results.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { text } from 'node:stream/consumers';
import { temporaryFolder } from '../src/support/temporary-folder.ts';
import { ROOT } from './files.ts';
import { filesOf, LANES, type Lane } from './lanes.ts';
import { packPackage } from './packed-package.ts';

const given = process.argv.slice(2);
const named = LANES.filter((lane) => given.includes(lane));
const lanes = (named.length > 0 ? named : LANES).filter((lane) => lane !== 'quick');
const flags = given.filter((argument) => !named.includes(argument as Lane));
// With a single job, Mocha would run the hooks of its plugins only once.
const jobs = String(Math.max(2, availableParallelism()));

/** Resolves with whether the lanes passed, and with their report if that was held back. */
async function run(
  some: readonly Lane[],
  isHeldBack: boolean,
  ...plugins: readonly string[]
): Promise<[boolean, string]> {
  if (some.length === 0) return [true, ''];
  const files = some.flatMap(filesOf).map((file) => `dist/${file.replace(/ts$/, 'js')}`);
  const options = ['--config', 'test/compiled.mocharc.json', '--jobs', jobs, ...plugins, ...flags];
  const mocha = spawn(process.execPath, ['node_modules/mocha/bin/mocha.js', ...options, ...files], {
    cwd: ROOT,
    stdio: ['ignore', isHeldBack ? 'pipe' : 'inherit', 'inherit'],
  });
  const [[status], report] = await Promise.all([
    once(mocha, 'close'),
    mocha.stdout ? text(mocha.stdout) : '',
  ]);
  return [status === 0, report];
}

// Several test files install the package, and share this tarball.
await using folder = await temporaryFolder();
if (lanes.includes('package')) process.env.SYNOD_TARBALL = packPackage(folder.path);

const realTime = lanes.filter((lane) => lane !== 'simulations');
const virtualTime = lanes.filter((lane) => lane === 'simulations');
const results = await Promise.all([
  run(realTime, false),
  // The two reports must not interleave.
  run(virtualTime, realTime.length > 0, '--require', './dist/test/low-priority.js'),
]);
for (const [, report] of results) process.stdout.write(report);
process.exitCode = results.every(([hasPassed]) => hasPassed) ? 0 : 1;
