import { inert, inertLines } from '../../actors/support/inert.ts';
import { isError } from '../../actors/support/realms.ts';
import { UnreadableTextError } from '../errors.ts';
import { EXIT_BAD_INPUT, EXIT_FAILED, EXIT_OK, UsageError } from '../support/exit-status.ts';
import { BadScenarioError } from '../tools/scenario/errors.ts';
import {
  beginSuite,
  type PairOptions,
  runPair,
  type ScenarioPair,
  scenariosOf,
} from '../tools/scenario/folder.ts';
import { drawMismatch, type Mismatch } from '../tools/scenario/output/expectation.ts';
import { colorsFor } from '../tools/shell/terminal.ts';

type Result = 'passed' | 'updated' | 'differs' | 'failed' | 'bad';

interface Outcome {
  readonly result: Result;
  readonly tookMs: number;
  /** If the script could not finish, `error` is set instead. */
  readonly mismatch?: Mismatch;
  readonly error?: string;
}

interface FolderOptions extends PairOptions {
  readonly json: boolean;
  readonly signal: AbortSignal;
}

/** Runs every NAME.test in a folder against its NAME.sol. Prints one line per script, then the totals. */
export async function runFolder(folder: string, options: FolderOptions): Promise<number> {
  const pairs = scenariosOf(folder);
  if (pairs.length === 0) throw new UsageError(`no NAME.test files found in ${folder}`);
  const tally: Record<Result, number> = { passed: 0, updated: 0, differs: 0, failed: 0, bad: 0 };
  const width = Math.max(...pairs.map(({ name }) => name.length));
  const startedMs = performance.now();
  await using _ = await beginSuite();
  for (const pair of pairs) {
    const outcome = await runOne(pair, options);
    tally[outcome.result]++;
    if (options.json) printJson(pair, outcome);
    else printOutcome(pair, outcome, width);
  }
  if (!options.json) printTally(tally, performance.now() - startedMs);
  if (tally.bad > 0) return EXIT_BAD_INPUT;
  return tally.passed + tally.updated === pairs.length ? EXIT_OK : EXIT_FAILED;
}

async function runOne(pair: ScenarioPair, options: FolderOptions): Promise<Outcome> {
  const startedMs = performance.now();
  const took = () => performance.now() - startedMs;
  try {
    const mismatch = await runPair(pair, options);
    if (typeof mismatch !== 'object') return { result: mismatch ?? 'passed', tookMs: took() };
    return { result: 'differs', tookMs: took(), mismatch };
  } catch (error) {
    options.signal.throwIfAborted();
    const message = isError(error) ? error.message : String(error);
    const isBad = error instanceof BadScenarioError || error instanceof UnreadableTextError;
    return { result: isBad ? 'bad' : 'failed', tookMs: took(), error: message };
  }
}

function printOutcome(pair: ScenarioPair, { result, tookMs, mismatch, error }: Outcome, width: number): void {
  const colors = colorsFor(process.stdout);
  const fail = colors.red('fail');
  const words = {
    passed: colors.green('pass'),
    updated: colors.yellow('new '),
    differs: fail,
    failed: fail,
    bad: colors.red('bad '),
  };
  process.stdout.write(
    `${words[result]}  ${inert(pair.name).padEnd(width)}  ${colors.dim(`${(tookMs / 1000).toFixed(2)} s`)}\n`,
  );
  if (mismatch !== undefined) process.stdout.write(`${indent(drawMismatch(mismatch, colors))}\n`);
  if (error !== undefined) process.stdout.write(`${indent(inertLines(error))}\n`);
}

function printJson(pair: ScenarioPair, { result, tookMs, mismatch, error }: Outcome): void {
  const differences = mismatch?.comparison.filter(({ kind }) => kind !== 'same');
  const row = {
    scenario: pair.name,
    result,
    tookMs: Math.round(tookMs),
    summary: mismatch?.summary,
    differences,
    error,
  };
  process.stdout.write(`${inert(JSON.stringify(row))}\n`);
}

function printTally({ passed, updated, differs, failed, bad }: Record<Result, number>, tookMs: number): void {
  const parts = [`${passed} passed`];
  if (updated > 0) parts.push(`${updated} updated`);
  if (differs > 0) parts.push(`${differs} differ`);
  if (failed > 0) parts.push(`${failed} failed`);
  if (bad > 0) parts.push(`${bad} bad`);
  process.stdout.write(`\n${parts.join(', ')} in ${(tookMs / 1000).toFixed(1)} s\n`);
}

function indent(lines: string): string {
  return lines.replace(/^/gm, '      ');
}
