/* Carries many streams in one response. Each behaves like a request to its own route. */
import type { Failure, SubscriptionRequest } from '../protocol.ts';
import { END, failureMessageOf, type Message } from './event-streams.ts';

/** What a multiplexed stream needs from its handler. */
export interface Router {
  readonly basePath: string;
  /** Parses and authorizes a request for a stream, and then continues as `Subscriptions.follow` does. */
  follow(request: Request, signal: AbortSignal): AsyncGenerator<Message, boolean>;
  describe(thrown: unknown, request: Request): Failure;
}

/** Yields the messages of all subscriptions until each has ended. The name of a message starts with its subscription's index. */
export function multiplex(
  request: Request,
  subscriptions: readonly SubscriptionRequest[],
  router: Router,
  signal: AbortSignal,
): AsyncGenerator<Message, void> {
  async function* messagesOf({ path, lastId }: SubscriptionRequest): AsyncGenerator<Message, void> {
    // A source that ends early is opened again here, because the client would have to reopen all the others too.
    while (!signal.aborted) {
      const own = requestFor(request, router.basePath + path, lastId);
      const messages = router.follow(own, signal);
      try {
        let next = await messages.next();
        for (; !next.done; next = await messages.next()) {
          lastId = next.value.id ?? lastId;
          yield next.value;
        }
        if (next.value) return yield END;
      } catch (error) {
        if (!signal.aborted) yield failureMessageOf(router.describe(error, own));
        return;
      }
    }
  }
  return merge(subscriptions.map(messagesOf));
}

/** Returns the request that the client would make without multiplexing. */
function requestFor(shared: Request, pathname: string, lastId: string | undefined): Request {
  const headers = new Headers(shared.headers);
  for (const name of ['content-type', 'content-length', 'last-event-id']) headers.delete(name);
  if (lastId !== undefined) headers.set('last-event-id', lastId);
  return new Request(Object.assign(new URL(shared.url), { pathname }).href, { headers });
}

/** Each stream has at most one message waiting, so a busy one cannot crowd out the others. */
async function* merge(streams: readonly AsyncGenerator<Message, void>[]): AsyncGenerator<Message, void> {
  const ready: [index: number, message: Message | undefined][] = [];
  let wake = (): void => {};
  const pull = async (index: number): Promise<void> => {
    ready.push([index, (await streams[index]!.next()).value ?? undefined]);
    wake();
  };
  for (const index of streams.keys()) void pull(index);
  for (let open = streams.length; open > 0;) {
    if (ready.length === 0) await new Promise<void>((resolve) => (wake = resolve));
    const [index, message] = ready.shift()!;
    if (message === undefined) open -= 1;
    else {
      yield { ...message, event: `${index} ${message.event ?? 'message'}` };
      void pull(index);
    }
  }
}
