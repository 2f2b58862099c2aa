import { type ConnectActorOptions, type ConnectedActor, connectActor } from 'synod/browser';
import { waitFor } from 'xstate';
import type { cart } from './machines.ts';
import { BASE, type Handler } from './served.ts';

export type Cart = ConnectedActor<typeof cart, { items: unknown[] }>;

export const isOpen = (actor: Cart) => waitFor(actor, ({ connection }) => connection === 'open');
export const unreachable = () => Promise.reject(new TypeError('fetch failed'));

/** Returns a response whose body fails after a number of bytes. */
export function cutAfter(response: Response, bytes: number): Response {
  let left = bytes;
  const cut = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      controller.enqueue(chunk.subarray(0, left));
      left -= chunk.byteLength;
      if (left <= 0) controller.error(new TypeError('terminated'));
    },
  });
  return new Response(response.body?.pipeThrough(cut), response);
}

/**
 * Returns a function that connects to a cart, and stops it after the test. The clients of one handler have the same
 * `fetch`, so they can share a connection.
 */
export function useClients(defaultHandler: () => Handler) {
  const connected: Cart[] = [];
  const fetches = new WeakMap<Handler, NonNullable<ConnectActorOptions['fetch']>>();
  afterEach(() => {
    for (const actor of connected.splice(0)) actor.stop();
  });
  return (id: string, handler = defaultHandler(), options: Partial<ConnectActorOptions> = {}): Cart => {
    const fetch = fetches.get(handler) ?? ((url, init) => handler(new Request(url, init)));
    fetches.set(handler, fetch);
    connected.push(connectActor({ url: BASE, machine: 'cart', id, fetch, ...options }));
    return connected.at(-1)!;
  };
}
