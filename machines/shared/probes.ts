import type { Address, Message, Received } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import { BULKY_BYTES_MIN } from '../../actors/core/response-times.ts';

/*
 * On a slow link, a timeout does not show that a large message is lost, and each copy would delay the data behind it.
 * So a role that has timed out sends a small probe. Links keep their order. If the reply to the probe arrives first,
 * the request or its response is lost, and only then is the request repeated. Safety does not depend on that order.
 */

/** A message of up to this size is simply repeated. */
export const REPEATED_BYTES_MAX = BULKY_BYTES_MIN;

/** `request` is the number of the sender's latest request to the receiver. */
export type Probe = { readonly type: 'probe'; readonly request: number };
export type ProbeReply = { readonly type: 'probeReply'; readonly request: number };

/** The number of the latest request to each receiver. It defaults to 0. */
export type Requests = ReadonlyMap<Address, number>;

export const NO_REQUESTS: Requests = new Map();

export function withRequest(requests: Requests, receiver: Address): Requests {
  return new Map(requests).set(receiver, (requests.get(receiver) ?? 0) + 1);
}

export function probe(requests: Requests, receiver: Address): Effect {
  return send<Probe>(receiver, { type: 'probe', request: requests.get(receiver) ?? 0 });
}

/** Replies after the flush, so that the reply cannot overtake the response to an earlier request. */
export function answerProbe({ event }: { readonly event: { readonly type: string } }): Effect {
  const { from, request } = event as Received<Probe>;
  return send<ProbeReply>(from, { type: 'probeReply', request });
}

/** Returns whether the probe was sent after the latest request. If that request is unanswered, it is lost. */
export function followsLatestRequest(requests: Requests, { from, request }: Received<ProbeReply>): boolean {
  return request === (requests.get(from) ?? 0);
}

/** Returns a message that may be on its way already if it is small, and otherwise a probe. */
export function repeatOrProbe(
  requests: Requests,
  receiver: Address,
  message: Message,
  bytes: number,
): Effect {
  return bytes <= REPEATED_BYTES_MAX ? send(receiver, message) : probe(requests, receiver);
}

/** A role that numbers its requests in place. */
interface Requester {
  requests: Requests;
}

/** Returns whether the event is a reply to a probe that was sent after the latest request. */
export function isUnanswered({ requests }: Requester, event: { readonly type: string }): boolean {
  return event.type === 'probeReply' && followsLatestRequest(requests, event as Received<ProbeReply>);
}

/** Repeats a request that a probe has shown to be lost. */
export function sendAgain<Request extends Message>(
  requester: Requester,
  receiver: Address,
  message: Request,
): Effect {
  requester.requests = withRequest(requester.requests, receiver);
  return send(receiver, message);
}
