import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { type Endpoint, errorOf, isTemporary, parse, pause } from './endpoint.ts';
import type { ConnectedActorError } from './errors.ts';

/** A stream that has lasted this long was healthy, so the next failure counts as the first. */
const HEALTHY_MS = 1000;

export interface FollowOptions {
  /** Ends the stream without an error. */
  readonly signal: AbortSignal;
  readonly after?: number | undefined;
  /** Called whenever data arrives. */
  readonly onData?: () => void;
  /** Called with each temporary failure. */
  readonly onInterrupted?: (error: ConnectedActorError) => void;
}

/**
 * Yields the messages of a stream until the actor has finished, and reconnects from the last one after an interruption.
 * @throws ConnectedActorError if reconnecting cannot help.
 */
export async function* follow<Message>(
  endpoint: Endpoint,
  route: 'snapshots' | 'events',
  { signal, after, onData, onInterrupted }: FollowOptions,
): AsyncGenerator<Message, void> {
  let lastId = after?.toString();
  for (let failures = 0; !signal.aborted; await pause(failures++, signal)) {
    const messages: EventSourceMessage[] = [];
    const parser = createParser({ onEvent: (message) => messages.push(message) });
    const headers = { accept: 'text/event-stream', ...(lastId !== undefined && { 'last-event-id': lastId }) };
    let openedAt: number | undefined;
    try {
      for await (const text of endpoint.exchange(route, { headers }, signal)) {
        openedAt ??= performance.now();
        onData?.();
        parser.feed(text);
        for (const { event, id, data } of messages.splice(0)) {
          if (signal.aborted || event === 'end') return;
          if (event === 'failure') throw errorOf(parse(data));
          lastId = id ?? lastId;
          if (event !== 'position') yield parse(data);
        }
      }
      // Only the status 204 has no data. Otherwise, the server wants a new request, which is not an interruption.
      if (openedAt === undefined) return onData?.();
    } catch (thrown) {
      const error = thrown as ConnectedActorError;
      if (signal.aborted) return;
      if (!isTemporary(error)) throw error;
      onInterrupted?.(error);
    }
    if (openedAt !== undefined && performance.now() - openedAt > HEALTHY_MS) failures = 0;
  }
}
