/*
 * A Mocha plugin for tests that run in virtual time, so that they use the processor mostly when other tests
 * leave it idle.
 */
import { getPriority, setPriority } from 'node:os';

const NICENESS = 10;
const NICENESS_MAX = 19;
/** On a busy machine, a test with a low priority gets only a few percent of a core. */
const TIMEOUT_MS_MIN = 1_800_000;

/** The worker processes start later, and inherit the priority. */
export function mochaGlobalSetup(): void {
  setPriority(Math.min(getPriority() + NICENESS, NICENESS_MAX));
}

export const mochaHooks: Mocha.RootHookObject = {
  beforeEach(this: Mocha.Context) {
    const test = this.currentTest!;
    test.timeout(Math.max(test.timeout(), TIMEOUT_MS_MIN));
  },
};
