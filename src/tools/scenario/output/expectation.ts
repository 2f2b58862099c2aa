/* Runs a script against the file with its expected output. */
import { existsSync, writeFileSync } from 'node:fs';
import { inert } from '../../../../actors/support/inert.ts';
import { UnreadableTextError } from '../../../errors.ts';
import { shortened } from '../../../support/text.ts';
import { readTextFile, whyUnreadable } from '../../../support/text-file.ts';
import { BadScenarioError, type CommandLine, locationOf } from '../errors.ts';
import type { RunOptions } from '../run-script.ts';
import type { Scenario } from '../scenario.ts';
import { compareLines, drawComparison, expectedLines, visible } from './compare.ts';
import type { ComparedLine } from './line-diff.ts';

const QUOTED_LENGTH_MAX = 200;

export interface ExpectOptions extends Omit<RunOptions, 'print'>, Partial<Pick<RunOptions, 'print'>> {
  /** Whether to write the output to the file if that differs or is missing. */
  readonly updates?: boolean | undefined;
}

/** How the output of a script differs from the expected one. */
export interface Mismatch {
  /** Names the command at the first difference. */
  readonly summary: string;
  readonly comparison: readonly ComparedLine[];
}

interface PrintedLine {
  readonly text: string;
  readonly command: CommandLine | undefined;
}

/** Returns whether the environment asks for the `.sol` files to be rewritten. */
export function isUpdateRequested(): boolean {
  return process.env.SYNOD_UPDATE === '1';
}

/**
 * Runs a script, and compares its output with a file. Returns undefined if they match, and `updated` if the file was written.
 * @throws BadScenarioError if the file cannot be read or written.
 */
export async function runExpecting(
  scenario: Scenario,
  file: string,
  { updates = false, print, ...options }: ExpectOptions,
): Promise<Mismatch | 'updated' | undefined> {
  if (updates && !file.endsWith('.sol'))
    throw new BadScenarioError(file, [
      { line: undefined, what: 'SYNOD_UPDATE rewrites only files whose names end with .sol. Rename it' },
    ]);
  const isNew = updates && !existsSync(file);
  const expected = isNew ? [] : await readExpected(file);
  const printed: PrintedLine[] = [];
  await scenario.run({
    ...options,
    print(text, command) {
      printed.push({ text, command });
      print?.(text, command);
    },
  });
  const lines = printed.map(({ text }) => text);
  const comparison = compareLines(expected, lines);
  if (updates && (isNew || comparison !== undefined)) {
    writeExpected(file, lines);
    return 'updated';
  }
  return comparison && { summary: summaryOf(scenario.file, expected, printed), comparison };
}

export function drawMismatch(
  { summary, comparison }: Mismatch,
  colors: Parameters<typeof drawComparison>[1],
): string {
  return `${inert(summary)}\n${drawComparison(comparison, colors)}`;
}

function summaryOf(script: string, expected: readonly string[], printed: readonly PrintedLine[]): string {
  const quoted = (text: string): string => `"${visible(shortened(text, QUOTED_LENGTH_MAX))}"`;
  const locate = (line: PrintedLine | undefined): string =>
    line?.command === undefined ? `${script}: the script` : locationOf(script, line.command);
  const index = printed.findIndex(({ text }, at) => ![text, inert(text)].includes(expected[at]!));
  if (index === -1) {
    const output = printed.length === 0 ? 'nothing' : 'the last line';
    return `${locate(printed.at(-1))} printed ${output}, but ${quoted(expected[printed.length]!)} should follow`;
  }
  const wanted = index < expected.length ? quoted(expected[index]!) : 'no further line';
  return `${locate(printed[index])} printed ${quoted(printed[index]!.text)}, but ${wanted} was expected`;
}

async function readExpected(file: string): Promise<string[]> {
  try {
    return expectedLines(await readTextFile(file));
  } catch (cause) {
    if (cause instanceof UnreadableTextError) throw cause;
    const remedy = existsSync(file) ? '' : '. To create it from the output, set SYNOD_UPDATE=1';
    const what = `the expected output cannot be read: ${whyUnreadable(cause)}${remedy}`;
    throw new BadScenarioError(file, [{ line: undefined, what }]);
  }
}

function writeExpected(file: string, lines: readonly string[]): void {
  try {
    writeFileSync(file, lines.map((line) => `${inert(line)}\n`).join(''));
  } catch (cause) {
    const what = `the expected output cannot be written: ${whyUnreadable(cause)}`;
    throw new BadScenarioError(file, [{ line: undefined, what }]);
  }
}
