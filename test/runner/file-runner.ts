/* Runs each compiled test file in a process of its own, so that no file can disturb another. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism, constants, getPriority, setPriority } from 'node:os';
import { ENGINE_FLAGS, GLIBC_TUNABLES, SIMULATION_FLAGS } from '../engine-flags.ts';
import { compiledOf, ROOT } from '../files.ts';
import { BACKGROUND_TEST_MS_MAX, CLOSING_MS_MAX, TEST_MS_MAX } from '../timeouts.ts';
import { REPEAT_PREFIX, repeatCommand } from './repeat-command.ts';

const MOCHA = [
  'node_modules/mocha/bin/mocha.js',
  '--config',
  'test/compiled.mocharc.json',
  '--no-parallel',
  '--no-color',
];
const LAST_LINES = 40;

export interface Job {
  /** The path of the source file. */
  readonly file: string;
  /** Arguments for Mocha. */
  readonly flags?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** Whether to use the processor mostly when other files leave it idle. */
  readonly isBackground?: boolean;
}

export interface FileResult {
  readonly output: string;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** Describes the failures, and how to repeat them. Undefined if the file has passed. */
  readonly failure: string | undefined;
}

const running = new Set<ChildProcess>();
let isInterrupted = false;

/** Makes Ctrl-C stop the running files, so that the caller can still report the completed ones. */
export function stopOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.on(signal, () => {
      isInterrupted = true;
      for (const child of running) child.kill(signal);
    });
}

export async function runFile({ file, flags = [], env: variables, isBackground }: Job): Promise<FileResult> {
  const env = { GLIBC_TUNABLES, ...process.env, ...variables };
  const engine = isBackground ? SIMULATION_FLAGS : ENGINE_FLAGS;
  const child = spawn(process.execPath, [...engine, ...MOCHA, ...flags, compiledOf(file)], {
    cwd: ROOT,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  if (isBackground)
    setPriority(child.pid!, Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  running.add(child);
  let output = '';
  // Mocha's timeout cannot end a loop that never yields.
  const watchdog = setTimeout(
    () => {
      output += '\nThe next test hangs.\n';
      child.kill('SIGKILL');
    },
    (isBackground ? BACKGROUND_TEST_MS_MAX : TEST_MS_MAX) + CLOSING_MS_MAX,
  );
  const streams = [child.stdout, child.stderr];
  for (const stream of streams)
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      watchdog.refresh();
    });

  const closed = once(child, 'close');
  const [status, signal] = await once(child, 'exit');
  running.delete(child);
  let problem = status === 0 ? undefined : `Its process has exited with ${signal ?? `status ${status}`}.`;
  const cutOff = setTimeout(
    () => {
      problem ??= 'It has left a process running, which holds its output open.';
      for (const stream of streams) stream.destroy();
    },
    isInterrupted ? 0 : CLOSING_MS_MAX,
  );
  await closed;
  clearTimeout(watchdog);
  clearTimeout(cutOff);
  return resultOf(file, env, output, problem);
}

function resultOf(
  file: string,
  env: NodeJS.ProcessEnv,
  output: string,
  problem: string | undefined,
): FileResult {
  const summary = /^ {2}(\d+) passing .*\n(?: {2}(\d+) pending\n)?(?: {2}(\d+) failing\n([\s\S]*))?/m.exec(
    output,
  );
  const [, passed = 0, skipped = 0, failed = 1, failures] = summary ?? [];
  const result = { output, passed: Number(passed), skipped: Number(skipped) };
  if (summary !== null && failures === undefined && problem === undefined)
    return { ...result, failed: 0, failure: undefined };
  const lastLines = output.trimEnd().split('\n').slice(-LAST_LINES).join('\n');
  const details =
    failures?.trimEnd() ?? `${lastLines}\n${problem ?? 'Its process has exited before its last test.'}`;
  const command = details.includes(REPEAT_PREFIX) ? '' : `\n${repeatCommand(file, env)}`;
  return { ...result, failed: Number(failed), failure: `FAILED ${file}\n${details}${command}\n` };
}

/** Runs one job on each core until none is left. */
export async function runJobs(
  jobs: IterableIterator<Job>,
  onResult: (result: FileResult, job: Job) => void,
): Promise<void> {
  async function work(): Promise<void> {
    for (const job of jobs) {
      const result = await runFile(job);
      if (isInterrupted) return;
      onResult(result, job);
    }
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work));
}

/** Prints the failures and the totals, and sets the exit status. */
export function conclude(results: readonly FileResult[]): void {
  const total = (count: 'passed' | 'failed' | 'skipped'): number =>
    results.reduce((sum, result) => sum + result[count], 0);
  const failures = results.flatMap(({ failure }) => failure ?? []);
  if (total('passed') + total('failed') === 0) console.log('No test has run.');
  if (failures.length > 0) console.log(`\nFailures:\n\n${failures.join('\n')}`);
  console.log(
    `\n${isInterrupted ? 'Interrupted: ' : ''}${total('passed')} passed, ${total('failed')} failed, ${total('skipped')} skipped`,
  );
  if (isInterrupted) process.exitCode = 130;
  else if (failures.length > 0 || total('passed') === 0) process.exitCode = 1;
}
