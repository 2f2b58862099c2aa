import { spawnSync } from 'node:child_process';

/**
 * Skips the current test or suite if the host lacks something that it needs. Under CI the test fails instead,
 * because CI must run every test.
 *
 * @param requirement Completes the sentence "This test needs ...".
 */
export function needs(context: Mocha.Context, requirement: string, isMet: boolean): asserts isMet {
  if (isMet) return;
  if (process.env.CI) throw new Error(`This test needs ${requirement}, and CI must not skip it.`);
  console.log(`      skipped: needs ${requirement}`);
  context.skip();
}

/** Returns whether a program is installed, by asking it for its version. */
export function isInstalled(program: string, versionArgument = '--version'): boolean {
  return spawnSync(program, [versionArgument]).status === 0;
}
