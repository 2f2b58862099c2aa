import type { Failure } from '../protocol.ts';

/** The error of a connected actor. Its `code` is listed in docs/errors.md. */
export class ConnectedActorError extends Error {
  override readonly name = 'ConnectedActorError';
  /**
   * Identifies the kind of error, such as `SYNOD_UNAUTHORIZED`. Unlike the message, it is stable across releases.
   *
   * The code is `SYNOD_UNAUTHORIZED` for a 401, a 403 or a redirect to a login page.
   */
  readonly code: string;
  /** The HTTP status, if the server has responded. */
  readonly status: number | undefined;
  /** For `SYNOD_INVALID_DATA`: the paths in the event that its schema rejects. */
  readonly issues: Failure['error']['issues'];

  constructor(code: string, message: string, options?: ErrorOptions & Partial<Failure['error']>) {
    super(message, options);
    this.code = code;
    this.status = options?.status;
    this.issues = options?.issues;
  }
}

export function badOption(name: string, expected: string): ConnectedActorError {
  return new ConnectedActorError('SYNOD_BAD_OPTION', `${name}: expected ${expected}`);
}

export function givenUp(signal: AbortSignal): ConnectedActorError {
  const message = 'the signal was aborted. An event may still take effect';
  return new ConnectedActorError('SYNOD_GIVEN_UP', message, { cause: signal.reason });
}
