import { isSynodError, SynodError } from '../../../../actors/support/errors.ts';
import { describeThrown } from '../../../durable/logic/thrown.ts';
import { issuesOf } from '../../../durable/web/requests.ts';

/** A change was requested from a source that only allows reading. Nothing was changed. */
export class ReadOnlyError extends SynodError {
  constructor(source: string, remedy: string) {
    super('SYNOD_READ_ONLY', `${source} is read-only, so nothing was changed. ${remedy}`);
  }
}

export interface ApiError extends ReturnType<typeof issuesOf> {
  readonly code: string;
  readonly message: string;
}

export function apiErrorOf(thrown: unknown): ApiError {
  return isSynodError(thrown)
    ? { code: thrown.code, message: thrown.message, ...issuesOf(thrown) }
    : { code: 'SYNOD_INTERNAL', message: describeThrown(thrown) };
}

export function readOnlyInspector(): ReadOnlyError {
  return new ReadOnlyError('this inspector', 'Open one without the readOnly option');
}
