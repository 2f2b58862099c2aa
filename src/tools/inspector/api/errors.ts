import { SynodError } from '../../../../actors/support/errors.ts';

/** A change was requested from a source that only allows reading. Nothing was changed. */
export class ReadOnlyError extends SynodError {
  constructor(source: string, remedy: string) {
    super('SYNOD_READ_ONLY', `${source} is read-only, so nothing was changed. ${remedy}`);
  }
}

/** An HTTP request was rejected before its arguments were read. */
export class BadRequestError extends SynodError {
  readonly status: number;

  constructor(status: number, message: string) {
    super(status === 401 || status === 403 ? 'SYNOD_UNAUTHORIZED' : 'SYNOD_BAD_REQUEST', message);
    this.status = status;
  }
}
