/* What a client learns about an error. The messages of errors can contain user data, addresses and file names. */
import { isSynodError, type SynodError } from '../../../../actors/support/errors.ts';
import { originOf } from '../../logic/responses.ts';
import { type Failure, refusalWith } from '../protocol.ts';
import { BadRequestError, issuesOf, statusOf } from '../requests.ts';

const UNAVAILABLE = 'the server is unavailable. Repeat the call later, with the same idempotency key';

/** The codes that clients see. */
const MESSAGES = {
  SYNOD_NO_SUCH_ACTOR: 'the actor does not exist. Start it on the server first',
  SYNOD_ACTOR_ENDED: 'the actor has finished or was deleted',
  SYNOD_ACTOR_FAILED: 'the actor has failed. An operator can see the cause, and retry it',
  SYNOD_UNHANDLED_REQUEST: 'the actor has no transition for the event in its current state',
  SYNOD_REQUEST_REJECTED: 'the actor has replied with an error, which the server does not reveal',
  SYNOD_IDEMPOTENCY_CONFLICT: 'the idempotency key belongs to a different call. Use a new key',
  SYNOD_INVALID_DATA: "the data does not match the machine's schemas. Correct the paths in `issues`",
  SYNOD_EVENTS_GONE:
    'the events that follow this offset are no longer kept. Read the snapshot, and omit the offset',
  SYNOD_RECORD_TOO_LARGE: 'the event is too large to be stored',
  SYNOD_MAILBOX_FULL: 'the actor has too many unprocessed events. Repeat the call later',
  SYNOD_OVERLOADED: 'the server has too many calls or streams. Repeat the call later',
  SYNOD_CLOSED: UNAVAILABLE,
  SYNOD_AUTHORIZE_FAILED:
    "the server could not check the authorization. Repeat the call later, or see the server's log",
  SYNOD_TIMEOUT: 'the actor has not responded in time. Repeat the call with the same idempotency key',
  SYNOD_RESULT_FORGOTTEN: "the event was accepted, but its reply is lost. Read the actor's snapshot",
  SYNOD_UNSUPPORTED: "the actor system does not support this call. See the server's log",
  SYNOD_INTERNAL: "an unexpected error occurred. See the server's log",
} as const;

export type PublicCode = keyof typeof MESSAGES;

/** Codes whose details concern only operators, and the codes that clients see instead. */
const EQUIVALENTS: Readonly<Record<string, PublicCode>> = {
  SYNOD_POISONOUS_EVENT: 'SYNOD_ACTOR_FAILED',
  SYNOD_GIVEN_UP: 'SYNOD_CLOSED',
  SYNOD_NO_QUORUM: 'SYNOD_CLOSED',
  SYNOD_SESSION_EXPIRED: 'SYNOD_TIMEOUT',
  SYNOD_UNKNOWN_OUTCOME: 'SYNOD_TIMEOUT',
};

/** A message repeats parts of the request, which can be large. */
const MESSAGE_LENGTH_MAX = 300;

/** An error for which the handler has chosen the code. */
export class Refusal extends Error {
  readonly code: PublicCode;

  /** @param options Its `cause` is reported to `onError`. */
  constructor(code: PublicCode, options?: ErrorOptions) {
    super(MESSAGES[code], options);
    this.code = code;
  }
}

/** `authorize` has refused a call with a response of its own. */
export class RefusedWithResponse extends Error {
  readonly response: Response;

  constructor(response: Response) {
    super();
    this.response = response;
  }

  /** The application may return the same response again, and its headers may be immutable. */
  copy(): Response {
    const { status, headers, bodyUsed } = this.response;
    return new Response(bodyUsed ? null : this.response.clone().body, {
      status,
      headers: new Headers(headers),
    });
  }
}

/** Returns whether an error describes this actor. The message of such an error starts with the actor's name. */
export function isAbout(error: SynodError, { machine, id }: { machine: string; id: string }): boolean {
  return [`${machine} '${id}' `, `${machine}/${id} `].some((name) => error.message.startsWith(name));
}

function codeOf(error: SynodError): string {
  const origin = originOf(error);
  if (origin === 'reply') return 'SYNOD_REQUEST_REJECTED';
  // An unreadable actor has not failed: it continues once fitting code is deployed.
  if (origin === 'failure' && error.code !== 'SYNOD_ACTOR_UNREADABLE') return 'SYNOD_ACTOR_FAILED';
  return EQUIVALENTS[error.code] ?? error.code;
}

/** Returns what the client may see of an error, and reports the errors that need a developer. */
export function failureOf(thrown: unknown, report: (error: unknown) => void): Failure {
  if (thrown instanceof RefusedWithResponse) return { error: refusalWith(thrown.response.status) };
  if (thrown instanceof BadRequestError) {
    const { code, message, status } = thrown;
    return { error: { code, message: message.slice(0, MESSAGE_LENGTH_MAX), status } };
  }
  const known = isSynodError(thrown) ? codeOf(thrown) : '';
  const code = Object.hasOwn(MESSAGES, known) ? (known as PublicCode) : 'SYNOD_INTERNAL';
  if (thrown instanceof Refusal && 'cause' in thrown) report(thrown.cause);
  else if (code === 'SYNOD_INTERNAL' || code === 'SYNOD_UNSUPPORTED') report(thrown);
  const issues = code === 'SYNOD_INVALID_DATA' && issuesOf(thrown);
  return { error: { code, message: MESSAGES[code], status: statusOf(code), ...issues } };
}
