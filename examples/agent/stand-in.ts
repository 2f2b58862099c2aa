// Stands in for the model and the shop, so that the example runs without a key.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Answer, Message, ShopCall } from './services.ts';

/** Calls a tool if the last message names an order, and otherwise answers with a text. */
export function answerTo(messages: Message[]): Answer {
  const { role, content } = messages.at(-1)!;
  const [order] = /\bo-\d+/.exec(content!) ?? [];
  if (role === 'tool')
    return { role: 'assistant', content: `${content} Is there anything else I can do for you?` };
  if (order === undefined)
    return { role: 'assistant', content: 'Which order is this about? It looks like o-1.' };
  const call = { name: /refund/i.test(content!) ? 'refund' : 'track', arguments: JSON.stringify({ order }) };
  return {
    role: 'assistant',
    content: null,
    tool_calls: [{ id: `call-${messages.length}`, type: 'function', function: call }],
  };
}

export function resultOf({ name }: ShopCall): string {
  return { track: 'The order arrives tomorrow.', refund: 'The order has been refunded.' }[name] ?? 'Done.';
}

async function stream({ content, tool_calls }: Answer, response: ServerResponse): Promise<void> {
  const send = (delta: object, finish_reason?: string) =>
    response.write(`data: ${JSON.stringify({ choices: [{ index: 0, delta, finish_reason }] })}\n\n`);
  response.writeHead(200, { 'Content-Type': 'text/event-stream' });
  send({ role: 'assistant', tool_calls: tool_calls?.map((call, index) => ({ index, ...call })) });
  for (const word of content?.split(/(?= )/) ?? []) await sleep(150).then(() => send({ content: word }));
  send({}, tool_calls === undefined ? 'stop' : 'tool_calls');
  response.end('data: [DONE]\n\n');
}

export async function startStandIn() {
  const keys = new Set<unknown>();
  const server = createServer(async (request, response) => {
    const body = await json(request).catch(() => undefined);
    const key = request.headers['idempotency-key'];
    if (body === undefined) response.writeHead(400).end();
    else if (request.url !== '/shop')
      await stream(answerTo((body as { messages: Message[] }).messages), response);
    else if (keys.has(key)) response.end(resultOf(body as ShopCall));
    // The shop fails the first attempt of each call, to show the retries.
    else response.writeHead(503).end(() => keys.add(key));
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
