import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { UnreadableTextError } from '../../errors.ts';
import { readTextFile, whyUnreadable } from '../../support/text-file.ts';
import { compareLines, expectedLines } from './compare.ts';
import { BadScenarioError } from './errors.ts';
import type { ComparedLine } from './line-diff.ts';
import type { RunOptions } from './run-script.ts';
import { parseScenario } from './scenario.ts';

/** A script and its expected-output file. */
export interface ScenarioPair {
  readonly name: string;
  readonly test: string;
  /** The path of NAME.sol, which may not exist. */
  readonly expected: string;
}

/** Lists the scripts (NAME.test) in a folder, sorted by name. */
export function scenariosOf(folder: string): ScenarioPair[] {
  const names = readdirSync(folder)
    .filter((name) => name.endsWith('.test'))
    .map((name) => name.slice(0, -'.test'.length));
  return names.sort().map((name) => ({
    name,
    test: join(folder, `${name}.test`),
    expected: join(folder, `${name}.sol`),
  }));
}

/** Options for running a script and comparing its output. */
export interface PairOptions extends Omit<RunOptions, 'dataDir' | 'print'> {
  readonly protocol?: string | undefined;
}

/**
 * Runs a script in a fresh temporary folder and compares its output with NAME.sol. Returns the diff, or
 * undefined if they match.
 * @throws BadScenarioError if the script is invalid or NAME.sol is missing.
 */
export async function runPair(
  pair: ScenarioPair,
  { protocol, ...options }: PairOptions = {},
): Promise<readonly ComparedLine[] | undefined> {
  const scenario = parseScenario(pair.test, await readTextFile(pair.test), protocol);
  const expected = await readExpected(pair.expected);
  const printed: string[] = [];
  await scenario.run({ ...options, print: (line) => void printed.push(line) });
  return compareLines(expected, printed);
}

/** Reads the lines of an expected-output file. @throws BadScenarioError if the file cannot be read. */
export async function readExpected(file: string): Promise<string[]> {
  try {
    return expectedLines(await readTextFile(file));
  } catch (cause) {
    if (cause instanceof UnreadableTextError) throw cause;
    const what = `the expected output cannot be read: ${whyUnreadable(cause)}`;
    throw new BadScenarioError(file, [{ line: undefined, what }]);
  }
}
