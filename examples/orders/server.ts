import cluster from 'node:cluster';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createActorSystem, SynodError } from 'synod';
import { startDemoProvider } from './demo-provider.ts';
import type * as machines from './machines.ts';
import { isAlive, isReady, replicate } from './member.ts';

const { DATA = './data', HOST = '127.0.0.1', PORT = '0', DRAIN_MS = '0' } = process.env;
const { DATABASE_URL, METRICS, PAYMENTS_URL, PAYMENTS_TOKEN = 'demo' } = process.env;
/** How long a shutdown waits for the requests in flight. */
const FINISH_MS = 15_000;

let phase: 'starting' | 'serving' | 'stopping' = 'starting';

class BadRequest extends Error {}
class Unavailable extends Error {}

const isPositive = (value: unknown) => Number.isSafeInteger(value) && (value as number) > 0;
const isName = (value: unknown) => typeof value === 'string' && /^[\w-]{1,64}$/.test(value);

/** Handles a request and returns the response body. README.md lists the routes. */
async function handle(request: IncomingMessage): Promise<object> {
  if (request.url === '/live' || request.url === '/ready') {
    if (await passes(request.url)) return { phase };
    throw new Unavailable(`not ${request.url.slice(1)}`);
  }
  if (phase === 'starting') throw new Unavailable('the service is starting');

  const [, collection, id = '', action] = (request.url ?? '').split('/');
  const { item, card, count, cents } = JSON.parse((await text(request)) || '{}') ?? {};
  const route = `${request.method} ${collection}`;

  if (route === 'POST stock' && isPositive(count) && isPositive(cents)) {
    const stock = await system.start('stock', { id });
    return (await stock.ask({ type: 'add', count, cents })).context;
  }
  if (route === 'POST shipments' && (action === 'delivered' || action === 'lost'))
    return { state: (await system.get('shipment', id).ask({ type: action })).value };

  const order = system.get('order', id);
  if (route === 'PUT orders' && isName(item)) {
    // The client chooses the id, so repeating this request does not create a second order.
    await system.start('order', { id, input: { item } });
    await order.waitFor((snapshot) => !snapshot.matches('reserving'));
  } else if (route === 'POST orders' && action === 'pay' && isName(card)) {
    await order.send({ type: 'pay', card });
  } else if (route === 'POST orders' && (action === 'cancel' || action === 'return')) {
    await order.send({ type: action });
  } else if (route !== 'GET orders') {
    throw new BadRequest('unknown route, or a missing or invalid field');
  }
  const { value, context } = await order.getSnapshot();
  return { state: value, item: context.item, cents: context.cents };
}

async function passes(probe: '/live' | '/ready'): Promise<boolean> {
  if (phase !== 'serving') return probe === '/live';
  if (!('cluster' in system)) return true;
  return probe === '/live' ? isAlive(system) : isReady(system);
}

function statusOf(error: unknown): number {
  if (error instanceof Unavailable) return 503;
  if (error instanceof BadRequest || error instanceof SyntaxError) return 400;
  const statuses: Record<string, number> = {
    SYNOD_BAD_OPTION: 400,
    SYNOD_NO_SUCH_ACTOR: 404,
    SYNOD_ACTOR_ENDED: 409,
  };
  return (error instanceof SynodError && statuses[error.code]) || 500;
}

const server = createServer((request, response) => {
  const respond = (status: number, body: object) => {
    // A caller that keeps its connection open would otherwise never move to another member.
    if (phase === 'stopping') response.setHeader('Connection', 'close');
    response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
  };
  handle(request).then(
    (body) => respond(200, body),
    (error: Error) => {
      const status = statusOf(error);
      if (status === 500) console.error(error);
      respond(status, { error: status === 500 ? 'internal error' : error.message });
    },
  );
});

async function stop(): Promise<void> {
  // A member may be waiting for the others indefinitely, and has no requests to finish.
  if (phase === 'starting') process.exit();
  if (phase === 'stopping') return;
  phase = 'stopping';
  // Requests keep arriving until the load balancer has noticed that this process is stopping.
  await sleep(Number(DRAIN_MS));
  setTimeout(() => server.closeAllConnections(), FINISH_MS).unref();
  await once(server.close(), 'close');
  await inspector?.close();
  // Together with the waits above, this must fit into terminationGracePeriodSeconds.
  await system.close({ drainMs: 25_000 });
  if ('server' in provider) provider.server.close();
  cluster.worker?.disconnect();
}

function openSystem() {
  const options = {
    machines: new URL('./machines.ts', import.meta.url),
    config: { paymentsUrl: provider.url, paymentsToken: PAYMENTS_TOKEN },
    ...(METRICS && { listenMetrics: METRICS }),
  };
  if (DATABASE_URL !== undefined)
    return createActorSystem<typeof machines>({ ...options, postgres: DATABASE_URL });
  if (replicate) return createActorSystem<typeof machines>({ ...options, dataDir: DATA, replicate });
  return createActorSystem<typeof machines>({ ...options, dataDir: DATA });
}

// A worker can get SIGTERM twice: with its process group, and from cluster.ts.
process.once('SIGINT', stop).on('SIGTERM', stop);

const listen = () => once(server.listen(Number(PORT), HOST), 'listening');
// Listen first, so that the probes get a response while a member waits for a majority.
if (cluster.isPrimary) await listen();

const provider = PAYMENTS_URL === undefined ? await startDemoProvider() : { url: PAYMENTS_URL };
const system = await openSystem();

// The inspector serves `synod actors --url`. Its URL is a secret that allows changing any order.
const inspector = process.env.INSPECT
  ? await (await import('synod/inspector')).openInspector(system)
  : undefined;
if (inspector !== undefined) console.error(`SYNOD_INSPECTOR_URL=${inspector.url}`);

// A worker listens last, because it gets its share of the requests immediately.
if (cluster.isWorker) await listen();
phase = 'serving';
console.log(`http://${HOST}:${(server.address() as AddressInfo).port}`);
