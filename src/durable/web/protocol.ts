/* The messages between `synod/http` and `synod/browser`. See docs/reference/routes.md. */
import type { StateValue } from 'xstate';

/** An idle stream carries a comment this often, so that proxies keep it open and clients notice a dead link. */
export const HEARTBEAT_MS = 10_000;

/** The path of the multiplexed stream. The paths of actors have at least two segments. */
export const MULTIPLEX_PATH = 'streams';
/** The most subscriptions that one multiplexed stream carries. */
export const SUBSCRIPTIONS_MAX = 1000;

/** Marks the responses of a handler that has the `multiplex` option. */
export const MULTIPLEX_HEADER = 'synod-multiplex';
/** Marks a response that `authorize` has returned. Its status and body say nothing about the actor. */
export const UNAUTHORIZED_HEADER = 'synod-unauthorized';

/** Returns an idempotency key that no other client has. `randomUUID` exists only in secure contexts. */
export function randomKey(): string {
  return `random-${crypto.getRandomValues(new Uint32Array(4)).join('-')}`;
}

export function isRandomKey(key: string): boolean {
  return /^random(?:-\d+){4}$/.test(key);
}

/** Returns whether a later attempt may succeed. Without a status, the server has not responded. */
export function isTemporary({ status }: { readonly status: number | undefined }): boolean {
  return status === undefined || status === 408 || status === 429 || status >= 500;
}

/** Describes a refusal by the application, of which only the status is known. */
export function refusalWith(status: number): Failure['error'] {
  if (isTemporary({ status }))
    return {
      code: 'SYNOD_AUTHORIZE_FAILED',
      message: 'the server has refused this call for now. Repeat it later',
      status,
    };
  const message =
    'the server has not authorized this call. If the user has logged out or the login has expired, log in and connect again';
  return { code: 'SYNOD_UNAUTHORIZED', message, status };
}

/** One stream within a multiplexed stream. */
export interface SubscriptionRequest {
  /** The path of its own route, without `basePath`. */
  readonly path: string;
  /** The id of the last message that the client has received. */
  readonly lastId?: string | undefined;
}

/** All that a client learns about the state of an actor. */
export interface PublicSnapshot {
  readonly value: StateValue;
  readonly status: 'active' | 'done' | 'error';
  readonly tags: readonly string[];
  readonly context: unknown;
}

/** The body of an error response, and the data of a stream's `failure`. */
export interface Failure {
  readonly error: {
    readonly code: string;
    readonly message: string;
    readonly status: number;
    /** For `SYNOD_INVALID_DATA`: the parts of the event that its schema rejects. */
    readonly issues?: readonly { readonly path: readonly (string | number)[] }[];
  };
}

/** Carries the types of a handler's machines and views to `connectActor`. The property never has a value. */
export interface Serving<Actors> {
  readonly '~actors'?: Actors;
}
