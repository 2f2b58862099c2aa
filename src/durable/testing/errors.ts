import { SynodError } from '../../../actors/support/errors.ts';

const WAITS_SHOWN = 10;
const NAMES_SHOWN = 3;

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
  /** The file that `synod replay --inspect` opens. Undefined if the run has no steps, or the file could not be written. */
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

/** The `cause` of a {@link RaceFoundError} if the test and the actors wait, and nothing is left to end any wait. */
export class RunStuckError extends SynodError {
  /** A sentence for each paused queue that has jobs, and for what each call of the test and each actor waits for. */
  readonly waits: readonly string[];

  constructor(waits: readonly string[]) {
    const more = waits.length > WAITS_SHOWN ? [`and ${waits.length - WAITS_SHOWN} more`] : [];
    const lines = [
      'the run is stuck, because no message, result or delay is left to end these waits:',
      ...waits.slice(0, WAITS_SHOWN),
      ...more,
    ];
    super('SYNOD_RUN_STUCK', lines.join('\n  '));
    this.waits = waits;
  }
}

/** `testRaces` got different results from the same order. */
export class UnrepeatableTestError extends SynodError {
  constructor(message: string, cause: unknown) {
    super('SYNOD_UNREPEATABLE_TEST', message, { cause });
  }
}

/** A warning that a test system has waited for real timers or I/O for all of `realWaitMs`. */
export class RealWaitExpiredError extends SynodError {
  /**
   * @param pending The actions and invocations that have not completed.
   * @param addresses The remote addresses of the open connections.
   * @param resources Whatever else was active.
   */
  constructor(
    waitMs: number,
    pending: readonly string[],
    addresses: readonly string[],
    resources: readonly string[],
  ) {
    const causes = [...resources, ...addresses.map((address) => `an open connection to ${address}`)];
    const sentences = [
      `the test system has waited ${waitMs} ms (realWaitMs) for ${listOf(causes) || 'real timers or I/O'}, on which ${listOf(pending) || 'the test'} may depend, and continues without it`,
      'If real work needs more time, increase realWaitMs',
      'If the fake is meant to stay pending, lower it, or set realWaitMs: 0 if no fake does real work',
      ...(addresses.length > 0
        ? [
            'A pool causes no wait if it releases its idle connections: pass allowExitOnIdle: true to pg, or a short idle timeout to another client',
          ]
        : []),
    ];
    super('SYNOD_REAL_WAIT_EXPIRED', sentences.join('. '));
  }
}

function listOf(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  const more = distinct.length > NAMES_SHOWN ? ` and ${distinct.length - NAMES_SHOWN} more` : '';
  return distinct.slice(0, NAMES_SHOWN).join(', ') + more;
}
