/*
 * A Mocha plugin for parallel runs, which prints the slowest files at the end. Each worker process runs one
 * file at a time, and appends its times to a log that the main process reads.
 */
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const FILES_SHOWN = 20;
const TICKS_PER_SECOND = 100;

interface FileTime {
  readonly file: string;
  readonly elapsedS: number;
  readonly processorS: number;
}

/** Returns the processor time of this process. On Linux, it includes the child processes that have exited. */
function processorSeconds(): number {
  const { user, system } = process.cpuUsage();
  const ownS = (user + system) / 1e6;
  if (process.platform !== 'linux') return ownS;
  // The fields after the command's name include `cutime` and `cstime`. See proc(5).
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return ownS + (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

const logIn = (folder: string): string => join(folder, 'times.jsonl');

export function mochaGlobalSetup(): void {
  process.env.SYNOD_TEST_TIMES = mkdtempSync(join(tmpdir(), 'synod-test-'));
}

/** The times at the end of the previous file, so that a file's times include loading it. */
let previous = { elapsedS: process.uptime(), processorS: processorSeconds() };

export const mochaHooks: Mocha.RootHookObject = {
  afterAll(this: Mocha.Context) {
    const root = this.test!.parent!;
    const path = (root.suites[0] ?? root.tests[0])?.file;
    const now = { elapsedS: process.uptime(), processorS: processorSeconds() };
    const time: FileTime = {
      file: relative(fileURLToPath(new URL('..', import.meta.url)), path ?? '').replace(/\.js$/, '.ts'),
      elapsedS: now.elapsedS - previous.elapsedS,
      processorS: now.processorS - previous.processorS,
    };
    previous = now;
    appendFileSync(logIn(process.env.SYNOD_TEST_TIMES!), `${JSON.stringify(time)}\n`);
  },
};

export function mochaGlobalTeardown(): void {
  const folder = process.env.SYNOD_TEST_TIMES!;
  const lines = existsSync(logIn(folder)) ? readFileSync(logIn(folder), 'utf8').trim().split('\n') : [];
  rmSync(folder, { recursive: true, force: true });
  const times = lines.map((line): FileTime => JSON.parse(line)).sort((a, b) => b.elapsedS - a.elapsedS);
  const total: FileTime = {
    file: `the whole run of ${times.length} files`,
    elapsedS: process.uptime(),
    processorS: times.reduce((sum, { processorS }) => sum + processorS, 0),
  };
  const cell = (seconds: number): string => `${seconds.toFixed(1)} s`.padStart(11);
  console.log('    elapsed  processor  slowest files');
  for (const { file, elapsedS, processorS } of [...times.slice(0, FILES_SHOWN), total])
    console.log(`${cell(elapsedS)}${cell(processorS)}  ${file}`);
}
