import { type ActorSystem, createActorSystem } from 'synod';
import { createHandler, type HandlerOptions } from 'synod/http';
import { moduleBeside } from '../../../files.ts';

export type Machines = typeof import('./machines.ts');
export type Handler = (request: Request) => Promise<Response>;

export const BASE = 'http://shop.test/api/actors';
export const EVENTS_MAX = 200;

export function openSystem(isEmitting = true): Promise<ActorSystem<Machines>> {
  return createActorSystem<Machines>({
    machines: moduleBeside('./machines', import.meta.url),
    threads: 1,
    ...(isEmitting && { emitted: { eventsMax: EVENTS_MAX } }),
    onActorFailed() {},
    onDeadLetter() {},
    onWarning() {},
  });
}

export function serve(
  system: ActorSystem<Machines>,
  options: Partial<HandlerOptions<Machines>> = {},
): Handler {
  return createHandler(system, {
    basePath: '/api/actors',
    authorize: () => true,
    publicEvents: ['broken', 'cart', 'relay'],
    view: {
      cart: ({ context }) => ({ items: context.items }),
      broken: ({ context }) => ({ total: (context as { items: unknown[] }).items.length }),
    },
    ...options,
  });
}

/** Opens one system for a suite. `newCart` starts an actor that no other test uses. */
export function useSystem() {
  let system: ActorSystem<Machines>;
  let count = 0;
  before(async () => {
    system = await openSystem();
  });
  after(() => system.close());
  return { system: () => system, newCart: () => system.start('cart', { id: `c-${++count}` }) };
}

export function get(path: string, headers: Record<string, string> = {}, signal?: AbortSignal): Request {
  return new Request(`${BASE}/${path}`, { headers, signal: signal ?? null });
}

/** @param body An event, or the text of the body. */
export function post(path: string, body: object | string, headers: Record<string, string> = {}): Request {
  const isRaw = typeof body === 'string' || body instanceof Uint8Array || body instanceof ReadableStream;
  return new Request(`${BASE}/${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: isRaw ? body : JSON.stringify(body),
    duplex: 'half',
  });
}

/** Returns the status of a response, followed by the code of its error. */
export async function outcomeOf(pending: Promise<Response>): Promise<string> {
  const response = await pending;
  if (response.ok) await response.body?.cancel();
  const { error } = response.ok ? {} : ((await response.json()) as { error?: { code: string } });
  return [response.status, error?.code ?? []].flat().join(' ');
}

export interface Message {
  readonly id?: string;
  readonly event?: string;
  readonly data: Record<string, unknown>;
}

/** Yields the server-sent events of a response. Returning early cancels its body. */
export async function* messagesOf(response: Response): AsyncGenerator<Message, void> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of response.body!) {
    const blocks = (text + decoder.decode(chunk, { stream: true })).split('\n\n');
    text = blocks.pop()!;
    for (const block of blocks) {
      const fields = Object.fromEntries(
        [...block.matchAll(/^(\w+): ([^\n]*)/gm)].map(([, ...field]) => field),
      );
      if ('data' in fields) yield { ...fields, data: JSON.parse(fields.data) };
    }
  }
}

export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}
