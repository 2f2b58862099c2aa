import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { createActorSystem } from 'synod';
import type * as machines from './machines.ts';
import { startStandIn } from './stand-in.ts';

const standIn = await startStandIn();
const {
  DATA = './data',
  PORT = '0',
  MODEL_URL = standIn,
  MODEL_KEY = 'none',
  MODEL = 'stand-in',
} = process.env;

const system = await createActorSystem<typeof machines>({
  machines: new URL('./machines.ts', import.meta.url),
  dataDir: DATA,
  emitted: { eventsMax: 10_000 },
  config: { modelUrl: MODEL_URL, modelKey: MODEL_KEY, model: MODEL, shopUrl: `${standIn}/shop` },
});

/** Returns the body of the response, unless it streams one. README.md lists the routes. */
async function handle(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const [, tenant = '', name, action] = request.url!.split('/');
  const route = `${request.method} ${name === undefined ? 'approvals' : (action ?? 'history')}`;
  const id = `${tenant}/${name}`;
  const conversation = system.get('conversation', id);
  // With a key, a caller can repeat a request whose response it has missed.
  const keyed = { idempotencyKey: request.headers['idempotency-key'] as string | undefined };

  if (route === 'POST messages') {
    await system.start('conversation', { id, input: { tenant } });
    await conversation.send({ type: 'message', text: await text(request) }, keyed);
  } else if (request.method === 'POST' && (action === 'approve' || action === 'reject')) {
    await conversation.send({ type: action, call: await text(request) }, keyed);
  } else if (route === 'GET history') {
    const { value, context } = await conversation.getSnapshot();
    return { state: value, messages: context.messages };
  } else if (route === 'GET approvals') {
    const ids: string[] = [];
    const filter = { machine: 'conversation', matches: 'approval', attributes: { tenant } } as const;
    for await (const actor of system.list(filter)) ids.push(actor.id);
    return ids;
  } else if (route === 'GET events') {
    await streamEvents(id, request.headers['last-event-id'], response);
  } else {
    response.statusCode = 404;
  }
}

async function streamEvents(id: string, lastId: unknown, response: ServerResponse): Promise<void> {
  const closed = new AbortController();
  response.on('close', () => closed.abort());
  const options = { after: lastId === undefined ? undefined : Number(lastId), signal: closed.signal };
  const conversation = system.get('conversation', id);
  const events = conversation.events(options);
  await conversation.describe(); // Rejects if the conversation does not exist.
  response.writeHead(200, { 'Content-Type': 'text/event-stream' }).flushHeaders();
  for await (const { offset, event, run } of events)
    if (!response.write(`id: ${offset}\ndata: ${JSON.stringify({ ...event, run })}\n\n`))
      await once(response, 'drain', options);
}

const STATUSES: Record<string, number> = {
  SYNOD_BAD_OPTION: 400,
  SYNOD_NO_SUCH_ACTOR: 404,
  SYNOD_IDEMPOTENCY_CONFLICT: 409,
  SYNOD_RECORD_TOO_LARGE: 413,
};

const server = createServer((request, response) => {
  handle(request, response).then(
    (body) => response.end(body === undefined ? undefined : `${JSON.stringify(body, undefined, 2)}\n`),
    (error: Error & { code?: string }) => {
      if (response.destroyed) return;
      if (response.headersSent) return void response.end(`event: failure\ndata: ${error.code}\n\n`);
      const status = STATUSES[error.code ?? ''];
      if (status === undefined) console.error(error);
      response.writeHead(status ?? 500).end(status === undefined ? undefined : `${error.message}\n`);
    },
  );
});
await once(server.listen(Number(PORT), '127.0.0.1'), 'listening');
console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
server.close().closeAllConnections();
await system.close();
