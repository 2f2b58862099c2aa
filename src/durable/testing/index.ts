/**
 * Runs actors in the thread of a test, on virtual time, and searches for the crashes and races that break
 * them.
 *
 * @module
 */

export { type CrashOptions, type CrashTestResult, testCrashes } from './crashes/test-crashes.ts';
export { createTestSystem } from './create-test-system.ts';
export {
  CrashTestFailedError,
  CrashTestIncompleteError,
  DeadlockError,
  RaceFoundError,
  RealWaitExpiredError,
  RunStuckError,
  UnrepeatableTestError,
} from './errors.ts';
export { interleave } from './machine-scope.ts';
export { testRaces } from './races/test-races.ts';
export type { RaceOptions, RaceTestResult, Snapshots, UncoveredTransition } from './races/types.ts';
export type {
  ReplicatedTestSystem,
  ReplicatedTestSystemOptions,
  TestCode,
  TestControls,
  TestSystem,
  TestSystemOptions,
} from './types.ts';
