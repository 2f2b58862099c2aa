import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { cacheCodeIn } from '../../../actors/platform/code-cache.ts';
import { reuseDiskThreads } from '../../../actors/storage/disk/disk-thread-pool.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { readTextFile } from '../../support/text-file.ts';
import { type ExpectOptions, runExpecting } from './output/expectation.ts';
import { loadScenario } from './scenario.ts';
import type { Overrides } from './user-code.ts';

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

/** Makes each script start sooner, with the compiled code and the disk threads of the earlier ones, until the result is disposed. */
export async function beginSuite(): Promise<AsyncDisposable> {
  const shared = new AsyncDisposableStack();
  // A script in the simulator or in memory needs no temporary folder, and any other reports the error itself.
  const cache = await temporaryFolder().catch(() => undefined);
  if (cache !== undefined) {
    shared.use(cache);
    shared.use(cacheCodeIn(cache.path));
  }
  shared.use(reuseDiskThreads());
  return shared;
}

/** Options for running a script and comparing its output. */
export interface PairOptions extends Omit<ExpectOptions, 'dataDir'>, Overrides {}

/**
 * Runs a script in a fresh temporary folder and compares its output with NAME.sol, as {@link runExpecting} does.
 * @throws BadScenarioError if the script is invalid or NAME.sol is missing.
 */
export async function runPair(
  pair: ScenarioPair,
  { protocol, application, ...options }: PairOptions = {},
): ReturnType<typeof runExpecting> {
  const scenario = await loadScenario(pair.test, await readTextFile(pair.test), { protocol, application });
  return runExpecting(scenario, pair.expected, options);
}
