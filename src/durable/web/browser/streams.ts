/* One request for the messages of one or several subscriptions. */
import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { MULTIPLEX_HEADER, MULTIPLEX_PATH, type SubscriptionRequest } from '../protocol.ts';
import { type Endpoint, errorOf, parse, unexpected } from './endpoint.ts';
import type { ConnectedActorError } from './errors.ts';

const ACCEPT = { accept: 'text/event-stream' };

/** A message, or a failure that may be temporary. */
export type Delivery = EventSourceMessage | ConnectedActorError;

/** One stream of one actor. It outlasts the requests that carry it. */
export interface Subscription {
  readonly endpoint: Endpoint;
  readonly route: 'snapshots' | 'events';
  /** The id of the last message that was delivered. */
  lastId: string | undefined;
  deliver(delivery: Delivery): void;
}

export interface StreamListener {
  /** Called when the response begins, with whether the handler has the `multiplex` option. */
  opened(isMultiplexing: boolean): void;
  received(subscription: Subscription, delivery: Delivery): void;
}

/**
 * Reads a stream until the server ends it. A single subscription uses its own route, which every server has.
 * @throws ConnectedActorError if the request fails as a whole.
 */
export async function readStream(
  subscriptions: readonly Subscription[],
  listener: StreamListener,
  signal: AbortSignal,
): Promise<void> {
  const requests = subscriptions.map(
    ({ endpoint, route, lastId }): SubscriptionRequest => ({ path: `${endpoint.path}/${route}`, lastId }),
  );
  const [first] = subscriptions as [Subscription];
  const [{ path, lastId }] = requests as [SubscriptionRequest];
  const isShared = subscriptions.length > 1;
  const init = isShared
    ? { headers: { ...ACCEPT, 'content-type': 'application/json' }, body: JSON.stringify(requests) }
    : { headers: { ...ACCEPT, ...(lastId !== undefined && { 'last-event-id': lastId }) } };
  const parser = createParser({
    onEvent(message) {
      const [index, event] = isShared ? String(message.event).split(' ') : [0, message.event];
      const delivery = event === 'failure' ? errorOf(parse(message.data)) : { ...message, event };
      listener.received(subscriptions[Number(index)]!, delivery);
    },
  });
  const onResponse = ({ status, headers }: Response): void => {
    if (status !== 204) listener.opened(headers.has(MULTIPLEX_HEADER));
    else if (isShared) throw unexpected('is not a multiplexed stream', status);
    else listener.received(first, { event: 'end', data: '' });
  };
  const chunks = first.endpoint.exchange(isShared ? MULTIPLEX_PATH : path, init, signal, onResponse);
  for await (const chunk of chunks) parser.feed(chunk);
}
