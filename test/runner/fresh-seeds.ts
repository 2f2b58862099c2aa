/* Runs the simulations and property tests on new seeds until the time is up: `test:fresh -- MINUTES [PATTERN]`. */
import { randomInt } from 'node:crypto';
import { hideExtraCertificates } from '../extra-certificates.ts';
import { conclude, type FileResult, type Job, runJobs, stopOnSignals } from './file-runner.ts';
import { randomFiles } from './lanes.ts';

const REMINDER_MS = 30_000;
const SEED_MAX = 1_000_000_000;
/** A search for a planted bug starts with its pinned seed, so a new seed would change nothing. */
const FLAGS = ['--fgrep', 'planted bug', '--invert'];

function reject(problem: string): never {
  console.error(
    `${problem}\nUsage: npm run test:fresh -- MINUTES [PATTERN]\nPATTERN is a regular expression for the paths of the test files.`,
  );
  process.exit(2);
}

function filesMatching(pattern: string): string[] {
  try {
    const expression = new RegExp(pattern);
    return randomFiles().filter((file) => expression.test(file));
  } catch (error) {
    return reject((error as Error).message);
  }
}

const [minutes = '', pattern = '', ...rest] = process.argv.slice(2);
if (!(Number(minutes) > 0)) reject(`MINUTES must be a positive number, but is "${minutes}".`);
if (rest.length > 0) reject(`Unexpected argument "${rest[0]}".`);
const files = filesMatching(pattern);
if (files.length === 0) reject(`No file with random tests matches "${pattern}".`);
const deadlineMs = Date.now() + Number(minutes) * 60_000;

const running = new Set<Job>();

/** Yields every file once in each round. The order is random, so that short runs do not all miss the same files. */
function* jobs(): Generator<Job> {
  const round: string[] = [];
  while (Date.now() < deadlineMs) {
    if (round.length === 0) round.push(...files);
    const [file] = round.splice(randomInt(round.length), 1);
    const env = { SYNOD_SEED: String(randomInt(2, SEED_MAX)), SYNOD_DEADLINE: String(deadlineMs) };
    const job = { file: file!, flags: FLAGS, env };
    running.add(job);
    yield job;
  }
}

hideExtraCertificates();
stopOnSignals();
console.log(`Running new seeds for ${minutes} min. Files: ${files.length}`);
setInterval(() => {
  if (Date.now() < deadlineMs) return;
  for (const { file, env } of running)
    console.log(`The time is up. Waiting for a test of ${file}, from seed ${env!.SYNOD_SEED}`);
}, REMINDER_MS).unref();
const results: FileResult[] = [];
await runJobs(jobs(), (result, job) => {
  const { file, env } = job;
  running.delete(job);
  results.push({ ...result, output: '' });
  if (result.passed + result.failed === 0) return;
  const leftS = Math.max(0, Math.round((deadlineMs - Date.now()) / 1000));
  console.log(
    result.failure ?? `ok ${file}: ${result.passed} passed from seed ${env!.SYNOD_SEED}, ${leftS} s left`,
  );
});
conclude(results);
