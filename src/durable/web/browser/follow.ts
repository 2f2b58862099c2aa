import { isTemporary } from '../protocol.ts';
import { join, leave } from './connections.ts';
import type { Endpoint } from './endpoint.ts';
import { ConnectedActorError } from './errors.ts';
import type { Delivery, Subscription } from './streams.ts';

/** A subscription whose reader is this many characters behind leaves its connection, which must not wait for it. */
const QUEUED_LENGTH_MAX = 1_000_000;

export interface FollowOptions {
  /** Ends the stream without an error. */
  readonly signal: AbortSignal;
  readonly after?: number | undefined;
  /** Called with each temporary failure. */
  readonly onInterrupted?: (error: ConnectedActorError) => void;
}

/**
 * Yields the data of a stream's messages until the actor has finished, and undefined whenever the server confirms that
 * there is nothing new. It resumes from the last message after an interruption.
 * @throws ConnectedActorError if reconnecting cannot help.
 */
export async function* follow(
  endpoint: Endpoint,
  route: Subscription['route'],
  { signal, after, onInterrupted }: FollowOptions,
): AsyncGenerator<string | undefined, void> {
  const queue: Delivery[] = [];
  let length = 0;
  let hasExisted = false;
  let wake = (): void => {};
  const lengthOf = (delivery: Delivery): number => 100 + ('data' in delivery ? delivery.data.length : 0);
  const subscription: Subscription = {
    endpoint,
    route,
    // The server rejects an invalid offset, but it must not spoil the whole request.
    lastId: after === undefined ? undefined : encodeURIComponent(after),
    deliver(delivery) {
      if (length > QUEUED_LENGTH_MAX) leave(subscription);
      length += lengthOf(delivery);
      queue.push(delivery);
      wake();
    },
  };
  const stop = (): void => {
    leave(subscription);
    wake();
  };
  signal.addEventListener('abort', stop);
  try {
    while (!signal.aborted) {
      const delivery = queue.shift();
      if (delivery === undefined) {
        join(subscription);
        await new Promise<void>((resolve) => (wake = resolve));
        continue;
      }
      length -= lengthOf(delivery);
      if ('data' in delivery) {
        if (delivery.event === 'end') return;
        hasExisted = true;
        yield delivery.event === 'position' ? undefined : delivery.data;
      } else if (isTemporary(delivery)) onInterrupted?.(delivery);
      else if (hasExisted && delivery.code === 'SYNOD_NO_SUCH_ACTOR')
        throw new ConnectedActorError('SYNOD_ACTOR_ENDED', 'the actor was deleted', { status: 409 });
      else throw delivery;
    }
  } finally {
    signal.removeEventListener('abort', stop);
    stop();
  }
}
