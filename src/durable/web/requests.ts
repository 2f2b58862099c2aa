/* What `synod/http` and the inspector's HTTP API have in common: bodies, keys, events and statuses. */

import { isSynodError, SynodError } from '../../../actors/support/errors.ts';
import { checkOption, type Rule } from '../../../actors/support/options.ts';
import { roundingProblemIn } from '../../support/json-text.ts';
import type { InvalidDataError } from '../client/errors.ts';
import { AN_EVENT } from '../logic/responses.ts';
import type { Failure } from './protocol.ts';

export const BODY_BYTES_MAX = 1024 * 1024;
export const STALL_MS = 30_000;

/** Prevents caching and content sniffing. */
export const PRIVATE_HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' } as const;

const STATUSES: Readonly<Record<string, number>> = {
  SYNOD_BAD_OPTION: 400,
  SYNOD_DATA_LOSS: 400,
  SYNOD_READ_ONLY: 403,
  SYNOD_NO_SUCH_ACTOR: 404,
  SYNOD_EVENTS_GONE: 410,
  SYNOD_RECORD_TOO_LARGE: 413,
  SYNOD_IDEMPOTENCY_CONFLICT: 422,
  SYNOD_INVALID_DATA: 422,
  SYNOD_MAILBOX_FULL: 429,
  SYNOD_OVERLOADED: 429,
  SYNOD_INTERNAL: 500,
  SYNOD_AUTHORIZE_FAILED: 503,
  SYNOD_CLOSED: 503,
  SYNOD_INDEX_NOT_READY: 503,
  SYNOD_NO_QUORUM: 503,
  SYNOD_TIMEOUT: 504,
  SYNOD_UNKNOWN_OUTCOME: 504,
  SYNOD_RESULT_FORGOTTEN: 504,
};
/** The remaining errors are about the state of an actor. */
const CONFLICT = 409;

export function statusOf(code: string): number {
  return STATUSES[code] ?? CONFLICT;
}

/** Returns the `issues` for the response to an error. Their messages are left out, because they may quote the server's data. */
export function issuesOf(error: unknown): Pick<Failure['error'], 'issues'> {
  const issues =
    isSynodError(error) && error.code === 'SYNOD_INVALID_DATA' && (error as InvalidDataError).issues;
  return issues ? { issues: issues.map(({ path }) => ({ path })) } : {};
}

/** An HTTP request was rejected before its arguments were read. */
export class BadRequestError extends SynodError {
  readonly status: number;

  constructor(status: number, message: string) {
    super(status === 401 || status === 403 ? 'SYNOD_UNAUTHORIZED' : 'SYNOD_BAD_REQUEST', message);
    this.status = status;
  }
}

/** @throws BadRequestError unless a body of this size is allowed. */
function checkBodySize(bytes: number, bytesMax: number): void {
  if (bytes > bytesMax) throw new BadRequestError(413, `the request body must be at most ${bytesMax} bytes`);
}

/** @throws BadRequestError if the body is too large, is not JSON, or has an integer that would be rounded. */
export async function bodyOf(body: AsyncIterable<Uint8Array>, bytesMax = BODY_BYTES_MAX): Promise<unknown> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.byteLength;
    checkBodySize(bytes, bytesMax);
    chunks.push(chunk);
  }
  let text: string;
  let value: unknown;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(Buffer.concat(chunks));
    value = JSON.parse(text);
  } catch {
    const hint = bytes === 0 ? '. It is empty, or a body parser of the server has consumed it' : '';
    throw new BadRequestError(400, `the request body must be JSON, in UTF-8${hint}`);
  }
  const problem = roundingProblemIn(text, true);
  if (problem !== undefined) throw new BadRequestError(400, problem);
  return value;
}

/** Like {@link bodyOf}, for a request whose body must arrive within `stallMs`. */
export async function requestBodyOf(
  request: Request,
  bodyBytesMax: number,
  stallMs: number,
): Promise<unknown> {
  checkBodySize(Number(request.headers.get('content-length')), bodyBytesMax);
  const reader = request.body?.getReader();
  if (reader === undefined) throw new BadRequestError(400, 'the request needs a body');
  // Cancelling the body would make some servers close the connection before they have sent the refusal.
  const chunks = {
    [Symbol.asyncIterator]: () => ({
      next: () =>
        reader.read().catch(() => {
          throw new BadRequestError(400, 'the request body is incomplete');
        }) as Promise<IteratorResult<Uint8Array>>,
    }),
  };
  let timer: NodeJS.Timeout | undefined;
  const stalled = new Promise((_, reject) => {
    const message = `the request body must arrive within ${stallMs} ms`;
    timer = setTimeout(() => reject(new BadRequestError(408, message)), stallMs);
  });
  return Promise.race([bodyOf(chunks, bodyBytesMax), stalled]).finally(() => {
    clearTimeout(timer);
    reader.releaseLock();
  });
}

/** Returns the key in an `Idempotency-Key` header, which servers decode as Latin-1. */
export function keyInHeader(header: string): string {
  return Buffer.from(header, 'latin1').toString();
}

/**
 * Returns a check of events from outside the process. XState acts on its own events without a transition: `xstate.stop`
 * ends an actor in any state, for example.
 */
export function eventCheck(...reserved: readonly string[]): (event: unknown) => void {
  const type: Rule = {
    expected: `a type that is not empty or '*', and does not start with '${reserved.join("' or '")}'`,
    accepts: (type) =>
      type !== '' && type !== '*' && !reserved.some((start) => String(type).startsWith(start)),
  };
  return (event) => {
    checkOption({ ...AN_EVENT, expected: 'an event: an object with a `type`' }, event, 'event');
    checkOption(type, (event as { readonly type: string }).type, 'event.type');
  };
}
