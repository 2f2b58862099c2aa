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
  { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] },
);
const virtualTime = spawn(
  process.execPath,
  [...MOCHA, '--jobs', '2', '--require', './dist/test/low-priority.js', SIMULATIONS],
  { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] },
);
let firstReport = '';
realTime.stdout.setEncoding('utf8').on('data', (part: string) => {
  firstReport += part;
  process.stdout.write(part);
});
// The second report is held back, so that the two do not interleave.
const [report, ...exits] = await Promise.all([
  text(virtualTime.stdout),
  once(realTime, 'close'),
  once(virtualTime, 'close'),
]);
process.stdout.write(report);
// A reader of a long log sees only its end, so the failures of the first report are repeated there.
if (realTime.exitCode !== 0) {
  const summary = /^.* \d+ passing\b/m.exec(firstReport);
  const end = firstReport.slice(summary?.index ?? -2000).replace(/^ +elapsed +processor.*/ms, '');
  console.log(`\nThe tests in real time failed (${realTime.signalCode ?? realTime.exitCode}):\n${end}`);
}
process.exitCode = exits.every(([status]) => status === 0) ? 0 : 1;
