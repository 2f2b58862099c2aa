import { SynodError } from '../../../actors/support/errors.ts';

/** A test failed in a run of `testCrashes`. `cause` is the error of the test. */
export class CrashTestFailedError extends SynodError {
  /** The value for the `crashPoint` option that replays the failure. Undefined if the run had no crash. */
  readonly crashPoint: number | undefined;

  constructor(account: string, crashPoint: number | undefined, cause: unknown) {
    super('SYNOD_CRASH_TEST_FAILED', account, { cause });
    this.crashPoint = crashPoint;
  }
}

/** `testCrashes` cannot try every crash point of a test. */
export class CrashTestIncompleteError extends SynodError {
  constructor(message: string, options?: ErrorOptions) {
    super('SYNOD_CRASH_TEST_INCOMPLETE', message, options);
  }
}

/** A test failed in a run of `testRaces`. `cause` is the failure. */
export class RaceFoundError extends SynodError {
  /** The value for the `replay` option that repeats the run. */
  readonly replay: string;
  /** The file that `synod replay --inspect` opens. Undefined if it could not be written. */
  readonly traceFile: string | undefined;

  constructor(account: string, replay: string, traceFile: string | undefined, cause: unknown) {
    super('SYNOD_RACE_FOUND', account, { cause });
    this.replay = replay;
    this.traceFile = traceFile;
  }
}

/** The `cause` of a {@link RaceFoundError} if actors wait for each other, and nothing is left to end the wait. */
export class DeadlockError extends SynodError {
  /** The actors as `machine/id`. Each waits for the next, and the last for the first. */
  readonly cycle: readonly string[];

  constructor(cycle: readonly string[]) {
    const [first, ...others] = cycle;
    super(
      'SYNOD_DEADLOCK',
      `deadlock: ${first} waits for ${[...others, first].join(', which waits for ')}. Let one of them reply while it waits, or limit a wait with a delay`,
    );
    this.cycle = cycle;
  }
}

/** `testRaces` got different results from the same order. */
export class UnrepeatableTestError extends SynodError {
  constructor(message: string, cause: unknown) {
    super('SYNOD_UNREPEATABLE_TEST', message, { cause });
  }
}
