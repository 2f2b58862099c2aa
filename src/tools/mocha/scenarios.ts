import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it, type Suite } from 'mocha';
import picocolors from 'picocolors';
import { SynodError } from '../../../actors/support/errors.ts';
import { emitWarning } from '../../../actors/support/inert.ts';
import { checkOptions, optionsOf } from '../../../actors/support/options.ts';
import { TESTBED_RULES, type TestbedOptions, testbedOf } from '../../cluster/testbed/testbed.ts';
import { drawComparison } from '../scenario/compare.ts';
import { runPair, scenariosOf } from '../scenario/folder.ts';

/** The default time limit of a scenario. */
const SCENARIO_TIMEOUT_MS = 60_000;

/** The options of {@link scenarios}. */
export interface ScenarioTestOptions extends TestbedOptions {
  /** Overrides the protocol that the scripts name, with a built-in one or the path of a module. */
  readonly protocol?: string;
  /** Whether each node runs in a process of its own instead of a thread. Defaults to false. */
  readonly hosts?: boolean;
  /** The time limit of each scenario. Defaults to 60,000 ms. */
  readonly timeoutMs?: number;
}

/**
 * Defines a Mocha suite with one test for each NAME.test in a folder. Each script runs on a new cluster and
 * must print exactly the lines of NAME.sol. Call this function wherever you would call `describe`.
 * @returns The suite, as `describe` does.
 * @throws Error if the folder contains no NAME.test file.
 * @throws SynodError with the code `SYNOD_UNSUPPORTED` if Mocha is not running the file.
 * @throws BadOptionError if an option for other machines is invalid.
 * @example
 * ```ts
 * import { scenarios } from 'synod/mocha';
 *
 * scenarios(new URL('./scenarios', import.meta.url));
 * ```
 */
export function scenarios(folder: string | URL, options: ScenarioTestOptions = {}): Suite {
  const path = typeof folder === 'string' ? folder : fileURLToPath(folder);
  const pairs = scenariosOf(path);
  if (pairs.length === 0) throw new Error(`no NAME.test files found in ${path}`);
  const { protocol, timeoutMs = SCENARIO_TIMEOUT_MS, on, via, tls, insecure } = options;
  checkOptions(optionsOf(TESTBED_RULES), { on, via, tls, insecure });
  // The other options may stay in a suite whose `on` comes from an environment variable.
  const hosts = on === undefined ? options.hosts : testbedOf(options);
  const place = on === undefined ? 'as processes' : `on ${on}`;
  const title = `scenarios of ${basename(path)}${protocol === undefined ? '' : ` on ${protocol}`}`;
  return defineSuite(hosts ? `${title}, ${place}` : title, () => {
    for (const pair of pairs) {
      it(pair.name, async () => {
        // Abort before Mocha's own timeout, so that the cluster is stopped before the test ends.
        const signal = AbortSignal.timeout(timeoutMs);
        const warn = emitWarning;
        const comparison = await runPair(pair, { protocol, hosts, signal, warn });
        if (comparison !== undefined) {
          throw new Error(
            `${pair.name} did not print the expected output\n${drawComparison(comparison, picocolors)}`,
          );
        }
      }).timeout(timeoutMs * 2);
    }
  });
}

/** Like `describe`, which throws an obscure TypeError unless Mocha has loaded the calling file. */
function defineSuite(title: string, defineTests: () => void): Suite {
  let isInSuite = false;
  try {
    return describe(title, () => {
      isInSuite = true;
      defineTests();
    });
  } catch (cause) {
    if (isInSuite) throw cause;
    throw new SynodError(
      'SYNOD_UNSUPPORTED',
      '`scenarios` defines tests for Mocha, which is not running this file. Run it with `npx mocha FILE`',
      { cause },
    );
  }
}
