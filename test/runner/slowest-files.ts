/*
 * A Mocha plugin that prints the slowest files at the end, or all of them with SYNOD_VERBOSE. Each process runs one
 * file at a time, and appends its times to a log that the main process reads. SYNOD_SAVE_TIMES updates the committed times.
 */
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT, sourceOf } from '../files.ts';

const FILES_SHOWN = process.env.SYNOD_VERBOSE ? Number.POSITIVE_INFINITY : 20;
const SAVED = new URL('test/processor-times.tsv', ROOT);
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

export function recordTimes(): void {
  process.env.SYNOD_TEST_TIMES = mkdtempSync(join(tmpdir(), 'synod-test-'));
}

/** The times at the end of the previous file, so that a file's times include loading it. */
let previous = { elapsedS: 0, processorS: 0 };

export const mochaHooks: Mocha.RootHookObject = {
  afterAll(this: Mocha.Context) {
    if (!process.env.SYNOD_TEST_TIMES) return;
    const root = this.test!.parent!;
    const path = (root.suites[0] ?? root.tests[0])?.file;
    const now = { elapsedS: process.uptime(), processorS: processorSeconds() };
    const time: FileTime = {
      file: sourceOf(path ?? ''),
      elapsedS: now.elapsedS - previous.elapsedS,
      processorS: now.processorS - previous.processorS,
    };
    previous = now;
    appendFileSync(logIn(process.env.SYNOD_TEST_TIMES), `${JSON.stringify(time)}\n`);
  },
};

/** Orders files by their committed times, so that no core waits for a long file at the end. A new file goes first. */
export function longestFirst<Job extends { readonly file: string }>(jobs: readonly Job[]): Job[] {
  const saved = readFileSync(SAVED, 'utf8');
  const positionOf = ({ file }: Job): number => saved.indexOf(`\t${file}`);
  return jobs.toSorted((a, b) => positionOf(a) - positionOf(b));
}

/** Replaces the rows of these files. */
function saveTimes(times: readonly FileTime[]): void {
  const [header, ...lines] = readFileSync(SAVED, 'utf8').trim().split('\n');
  const rows = new Map<string, number>();
  for (const [seconds, file] of lines.map((line) => line.split('\t')))
    if (existsSync(new URL(file!, ROOT))) rows.set(file!, Number(seconds));
  for (const { file, processorS } of times) if (file.endsWith('.test.ts')) rows.set(file, processorS);
  const sorted = [...rows]
    .sort(([, a], [, b]) => b - a)
    .map(([file, seconds]) => `${seconds.toFixed(1)}\t${file}`);
  writeFileSync(SAVED, `${[header, ...sorted].join('\n')}\n`);
}

export function printTimes(): void {
  const folder = process.env.SYNOD_TEST_TIMES!;
  const lines = existsSync(logIn(folder)) ? readFileSync(logIn(folder), 'utf8').trim().split('\n') : [];
  rmSync(folder, { recursive: true, force: true });
  const times = lines.map((line): FileTime => JSON.parse(line)).sort((a, b) => b.processorS - a.processorS);
  if (process.env.SYNOD_SAVE_TIMES) saveTimes(times);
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

// A serial run of one file leaves the table to the script that has started it.
const isParallel = !process.argv.includes('--no-parallel');
export const mochaGlobalSetup = isParallel ? [recordTimes] : [];
export const mochaGlobalTeardown = isParallel ? [printTimes] : [];
