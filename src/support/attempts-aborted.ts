import { SynodError } from '../../actors/support/errors.ts';

/** A warning that a close or a move has aborted attempts. Only its message passes between threads, so that starts with their number. */
export class AttemptsAbortedError extends SynodError {
  constructor(count: number) {
    super(
      'SYNOD_ATTEMPTS_ABORTED',
      `${count} running ${count === 1 ? 'attempt was' : 'attempts were'} aborted by a close or a move. A durable system repeats ` +
        'an aborted attempt with its idempotency key. To let attempts finish, set `drainMs` to the duration of your ' +
        'longest step (docs/actors/shutdown.md). On PostgreSQL, a move to another process aborts the promises of ' +
        'statecharts despite `drainMs`. A lost lease, as in a database outage, aborts both',
    );
  }
}
