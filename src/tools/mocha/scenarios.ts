import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it, type Suite } from 'mocha';
import { SynodError } from '../../../actors/support/errors.ts';
import { emitWarning, inert } from '../../../actors/support/inert.ts';
import { moduleExists, moduleUrlOf } from '../../../actors/support/module-files.ts';
import { checkOptions, flag, optionsOf, whole } from '../../../actors/support/options.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { APPLICATION_RULE } from '../../cluster/cluster-options.ts';
import type { CreateClusterOptions } from '../../cluster/create-cluster.ts';
import { MODULE } from '../../cluster/programs/start-program.ts';
import { TESTBED_RULES, type TestbedOptions, testbedOf } from '../../cluster/testbed/testbed.ts';
import { CLUSTER_PROTOCOL_NAMES } from '../built-in-protocols.ts';
import { beginSuite, runPair, scenariosOf } from '../scenario/folder.ts';
import { visible } from '../scenario/output/compare.ts';
import { isUpdateRequested, type Mismatch } from '../scenario/output/expectation.ts';
import type { ComparedLine } from '../scenario/output/line-diff.ts';

/** The default time limit of a scenario. */
const SCENARIO_TIMEOUT_MS = 60_000;

/** The options of {@link scenarios}. */
export interface ScenarioTestOptions extends TestbedOptions {
  /** Overrides the protocol that the scripts name, with a built-in one or the path of a module. */
  readonly protocol?: URL | string;
  /**
   * The applications that `execute` and `query` call, or the URL or path of a module that exports them. Overrides the directive
   * of the scripts. A script with `# simulator` runs the given objects, whereas other nodes import their `module`.
   */
  readonly application?: CreateClusterOptions['application'] | URL | string;
  /** Whether each node runs in a process of its own instead of a thread. Defaults to false. */
  readonly hosts?: boolean;
  /** The time limit of each scenario. Defaults to 60,000 ms. */
  readonly timeoutMs?: number;
}

const OPTIONS = optionsOf<ScenarioTestOptions>({
  ...TESTBED_RULES,
  protocol: {
    expected: `one of ${CLUSTER_PROTOCOL_NAMES.join(', ')}, or the URL or path of an existing module`,
    accepts: (value) => CLUSTER_PROTOCOL_NAMES.some((name) => name === value) || isExistingModule(value),
  },
  application: {
    expected: 'an application, an array of them, or the URL or path of an existing module',
    accepts: (value) => isExistingModule(value) || APPLICATION_RULE.accepts(value),
    checkInside: (value, path) => isExistingModule(value) || APPLICATION_RULE.checkInside?.(value, path),
  },
  hosts: flag,
  // Mocha's own limit, which is twice as long, must fit a timer.
  timeoutMs: whole(1, 2 ** 30 - 1),
});

function isExistingModule(value: unknown): boolean {
  return MODULE.accepts(value) && moduleExists(moduleUrlOf(value as URL | string));
}

/**
 * Defines a Mocha suite with one test for each NAME.test in a folder. Each script runs on a new cluster and
 * must print exactly the lines of NAME.sol. With the environment variable `SYNOD_UPDATE=1`, the tests write those files instead.
 * Call this function wherever you would call `describe`.
 * @returns The suite, as `describe` does.
 * @throws Error if the folder contains no NAME.test file.
 * @throws SynodError with the code `SYNOD_UNSUPPORTED` if Mocha is not running the file.
 * @throws BadOptionError if an option is unknown or invalid.
 * @example
 * ```ts
 * import { scenarios } from 'synod/mocha';
 *
 * scenarios(new URL('./scenarios', import.meta.url));
 * ```
 */
export function scenarios(folder: string | URL, options: ScenarioTestOptions = {}): Suite {
  checkOptions(OPTIONS, options);
  const path = typeof folder === 'string' ? folder : fileURLToPath(folder);
  const pairs = scenariosOf(path);
  if (pairs.length === 0) throw new Error(`no NAME.test files found in ${path}`);
  const { timeoutMs = SCENARIO_TIMEOUT_MS, on, application: given } = options;
  const protocol = options.protocol?.toString();
  const application =
    given === undefined || isExistingModule(given) ? given?.toString() : ([given].flat() as Application[]);
  // The other options may stay in a suite whose `on` comes from an environment variable.
  const hosts = on === undefined ? options.hosts : testbedOf(options);
  const place = on === undefined ? 'as processes' : `on ${on}`;
  const title = `scenarios of ${basename(path)}${protocol === undefined ? '' : ` on ${protocol}`}`;
  return defineSuite(hosts ? `${title}, ${place}` : title, () => {
    let shared: AsyncDisposable | undefined;
    before(async function () {
      this.timeout(SCENARIO_TIMEOUT_MS);
      shared = await beginSuite();
    });
    after(async function () {
      this.timeout(SCENARIO_TIMEOUT_MS);
      await shared?.[Symbol.asyncDispose]();
    });
    for (const pair of pairs) {
      it(pair.name, async () => {
        // Abort before Mocha's own timeout, so that the cluster is stopped before the test ends.
        const signal = AbortSignal.timeout(timeoutMs);
        const updates = isUpdateRequested();
        const result = await runPair(pair, {
          protocol,
          application,
          hosts,
          signal,
          updates,
          warn: emitWarning,
        });
        if (typeof result === 'object') throw failureOf(result);
      }).timeout(timeoutMs * 2);
    }
  });
}

/** Returns an error from which Mocha draws its own diff. */
function failureOf({ summary, comparison }: Mismatch): Error {
  const textWithout = (omitted: ComparedLine['kind']): string =>
    comparison
      .filter(({ kind }) => kind !== omitted)
      .map(({ kind, text }) => `${kind === 'same' ? inert(text) : visible(text)}\n`)
      .join('');
  const failure = new Error(summary);
  // The frames would only show how Synod runs a script.
  failure.stack = `${failure.name}: ${summary}`;
  return Object.assign(failure, {
    actual: textWithout('missing'),
    expected: textWithout('unexpected'),
    showDiff: true,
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
