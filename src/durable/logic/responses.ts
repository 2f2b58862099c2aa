import type { AnyActorRef, EventObject } from 'xstate';
import { BadOptionError, isSynodError } from '../../../actors/support/errors.ts';
import { checkOption, type Rule } from '../../../actors/support/options.ts';
import { type ActorKey, isInvocationPath, keyOf, type Watcher } from '../messages/addresses.ts';
import type { EndOperation, EventOperation, NoResponse } from '../messages/operations/event.ts';
import { isEvent, type Operation } from '../messages/operations.ts';
import { isFailureToStore } from './actor-errors.ts';
import type { ReplyOf } from './reply-types.ts';
import { checkNotInBody } from './steps/scope.ts';

export type { Reply, ReplyOf } from './reply-types.ts';

// Responses are the events that settle `fromRequest` and `fromOutput` invocations. The strings in this file are
// stored on disk.

export const RESPONSE = 'synod.response';
/** The property of a request event that holds the address of the invocation. */
export const REPLY_TO = 'synod.replyTo';
/** The property of an invocation's snapshot that holds its address while it waits. */
export const WAITING_AT = 'synod.waitingAt';

export interface Response extends EventObject {
  readonly type: typeof RESPONSE;
  /** `done`: the actor has reached a final state. */
  readonly kind: 'reply' | 'replyWithError' | 'done' | 'cancelled' | 'conflict' | NoResponse;
  /** The reply, the output or the error. */
  readonly value: unknown;
  /** Set if the awaited work may have succeeded, but a value could not be stored. `value` is that error. */
  readonly isUnstored?: true;
  /** Set if the actor has failed, but its retry would still do the awaited work. */
  readonly isResumable?: true;
}

/** The rule for an event that is passed to another actor. */
export const AN_EVENT: Rule = {
  expected: 'an event, which is an object with a `type`',
  accepts: (value) => typeof (value as Partial<EventObject> | null | undefined)?.type === 'string',
  isRequired: true,
};

/** Returns whether XState would stop the receiver of an event. Its shard would then count the actor as done. */
export function isStopEvent(event: unknown): boolean {
  return (event as Partial<EventObject> | null | undefined)?.type === 'xstate.stop';
}

/** @throws BadOptionError if an event for another actor is `xstate.stop`. */
export function checkNotStopEvent(event: unknown): void {
  if (!isStopEvent(event)) return;
  const message =
    "event.type: 'xstate.stop' is reserved for XState. To end an actor, delete it, or send an event that leads to a final state";
  throw new BadOptionError('event.type', undefined, '', message);
}

/**
 * Resolves the `actor.request` call or the `fromRequest` invocation that sent an event. To reply in a later
 * transition, keep the event in the context. Does nothing if the event is not a request, or if the request
 * has ended or has a reply already.
 *
 * The reply is stored together with the transition, and is not sent if the transition throws. If the event declares its
 * reply with `Reply`, the value must have that type.
 *
 * The receiver can forward the event to a child or to a third actor, which then replies.
 *
 * A reply that cannot be stored fails this actor, unless it comes from asynchronous code, is too large, or has a getter
 * or codec that throws. Such a reply is lost: a call from the application rejects, and a requesting actor fails without
 * running `catch` or `onError`. `retry({ skip: true })` lets that actor continue without the reply.
 *
 * @example
 * export const account = createMachine({
 *   context: { balance: 0 },
 *   on: { getBalance: { actions: ({ context, event }) => reply(event, context.balance) } },
 * });
 */
export function reply(request: EventObject & { readonly '~reply'?: never }, value?: unknown): void;
// The first overload also accepts an event whose type is generic.
/**
 * Resolves the `actor.request` call or the `fromRequest` invocation that sent an event, with a value of the type
 * that the event declares with `Reply`. The reply is stored together with the transition, and is not sent if
 * the transition throws. Does nothing if the event is not a request, or if the request has ended or has a
 * reply already.
 */
export function reply<Event extends EventObject>(
  request: Event,
  ...value: undefined extends ReplyOf<Event> ? [value?: ReplyOf<Event>] : [value: ReplyOf<Event>]
): void;
export function reply(request: EventObject, value?: unknown): void {
  respond(request, { type: RESPONSE, kind: 'reply', value });
}

/**
 * Rejects the `actor.request` call or the `fromRequest` invocation that sent an event, without failing the receiver. Otherwise, it behaves
 * like {@link reply}.
 *
 * @example
 * export const frozenAccount = createMachine({
 *   on: { withdraw: { actions: ({ event }) => replyWithError(event, new Error('the account is frozen')) } },
 * });
 */
export function replyWithError(request: EventObject, error: unknown): void {
  respond(request, { type: RESPONSE, kind: 'replyWithError', value: error });
}

function respond(request: EventObject, response: Response): void {
  checkOption(AN_EVENT, request, 'request');
  checkNotInBody(`the imported \`${response.kind}\``);
  (request as { readonly [REPLY_TO]?: { send?(response: Response): void } })[REPLY_TO]?.send?.(response);
}

/** `failure`: the actor has failed with the error. `reply`: it has passed the error to `replyWithError`. */
export type ErrorOrigin = 'failure' | 'reply';

const origins = new WeakMap<object, ErrorOrigin>();

/** Records that a value has come from an actor, if it is one of Synod's errors. Returns the value. */
export function withOrigin(value: unknown, origin: ErrorOrigin): unknown {
  if (isSynodError(value)) origins.set(value, origin);
  return value;
}

/**
 * Returns how an actor has passed on one of Synod's errors, or undefined if the error is about the call itself.
 * The code of an error that was passed on may describe another actor.
 */
export function originOf(error: object): ErrorOrigin | undefined {
  return origins.get(error);
}

/** Returns the only segment of a child's {@link invocationPath} if the child is waiting for a response. */
export function waitingAddressOf(child: AnyActorRef): string | undefined {
  return child.getSnapshot()[WAITING_AT];
}

/** Returns the address and the target of an invocation from its stored snapshot, if it is waiting for a response. */
export function storedWaitOf(snapshot: object): readonly [address: string, target: ActorKey] | undefined {
  const { [WAITING_AT]: address, target } = snapshot as { [WAITING_AT]?: string; target?: ActorKey };
  return address === undefined ? undefined : [address, target!];
}

export function isResponse(operation: Operation): boolean {
  return isEvent(operation) && isInvocationPath(operation.path);
}

/** Returns the invocation that sent an operation, if the operation is a request. */
export function requesterOf(operation: Operation): Watcher | undefined {
  return operation.kind === 'post' || operation.kind === 'ask' ? operation.requester : undefined;
}

/**
 * Returns the operation that rejects a request, or undefined if the operation is not a request.
 * @param reason Undefined if the receiver has failed, and keeps the request for its retry.
 */
export function rejectionOf(
  operation: Operation,
  reason: NoResponse | undefined,
  error?: Uint8Array,
): EndOperation | undefined {
  const requester = requesterOf(operation);
  if (requester === undefined) return undefined;
  const { machine, id, path } = requester;
  const request = (operation as EventOperation).data;
  return { kind: 'error', machine, id, data: error, path, watched: keyOf(operation), reason, request };
}

/** Converts the notification of a watcher to a response. A stopped actor is `done` without an output. */
export function responseOf({ kind, data, reason, isCancelled }: EndOperation, value: unknown): Response {
  const end = kind === 'error' ? 'failed' : data === undefined ? 'stopped' : 'done';
  const isResumable = end === 'failed' && reason === undefined;
  const isUnstored = isResumable && isFailureToStore(value);
  return {
    type: RESPONSE,
    kind: isCancelled ? 'cancelled' : (reason ?? end),
    value,
    ...(isUnstored && { isUnstored }),
    ...(isResumable && { isResumable }),
  };
}
