import { SynodError } from '../../../../actors/support/errors.ts';

/**
 * The `provide` function of a machines module threw, or returned invalid implementations. The error has no
 * `cause`, because the thrown value may contain secrets from `config`.
 */
export class ProvideFailedError extends SynodError {
  constructor(problem: string) {
    super('SYNOD_PROVIDE_FAILED', `provide ${problem}`);
  }
}

/** Warns that a function registered with `onClose` threw or did not finish. The other functions have run. */
export class CloseFailedError extends SynodError {
  constructor(failures: readonly string[]) {
    super(
      'SYNOD_CLOSE_FAILED',
      `closing what provide opened failed: ${failures.join('; ')}. Handle errors and timeouts in the functions passed to onClose`,
    );
  }
}

/** `snapshot.can` needs a guard that exists only on the executor threads. */
export class GuardUnavailableError extends SynodError {
  constructor(guard: string, type: string) {
    super(
      'SYNOD_GUARD_UNAVAILABLE',
      `can() cannot evaluate the event '${type}': its guard '${guard}' comes from provide, which does not run on the ` +
        'calling thread. Send the event with ask, or define the guard in setup and keep its data in the context',
    );
  }
}
