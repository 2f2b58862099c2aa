import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { createActorSystem, SynodError } from 'synod';
import type * as machines from './machines.ts';

const { DATABASE_URL, HOST = '127.0.0.1', PORT = '3000' } = process.env;

const options = {
  machines: new URL('./machines.ts', import.meta.url),
  onAttemptFailed: console.warn,
};
const system =
  DATABASE_URL === undefined
    ? await createActorSystem<typeof machines>({ ...options, dataDir: './data' })
    : await createActorSystem<typeof machines>({ ...options, postgres: DATABASE_URL });

const app = new Hono();
app.put('/orders/:id', async (c) => {
  const input = await c.req.json<{ item: string }>();
  const order = await system.start('order', { id: c.req.param('id'), input });
  return c.text(`${(await order.getSnapshot()).value}\n`);
});
app.post('/orders/:id', async (c) => {
  const snapshot = await system.get('order', c.req.param('id')).ask(await c.req.json());
  return c.text(`${snapshot.value}\n`);
});
app.get('/orders/:id', async (c) => {
  const snapshot = await system.get('order', c.req.param('id')).getSnapshot();
  return c.text(`${snapshot.value}\n`);
});

const STATUSES: Record<string, 400 | 404 | 409 | 422 | 503> = {
  SYNOD_BAD_OPTION: 400,
  SYNOD_NO_SUCH_ACTOR: 404,
  SYNOD_ACTOR_ENDED: 409,
  SYNOD_INVALID_DATA: 422,
  SYNOD_CLOSED: 503,
};
app.onError((error, c) => {
  const status = error instanceof SyntaxError ? 400 : error instanceof SynodError && STATUSES[error.code];
  if (status) return c.text(`${error.message}\n`, status);
  console.error(error);
  return c.text('internal error\n', 500);
});

const server = serve(
  { fetch: app.fetch, hostname: HOST, port: Number(PORT), overrideGlobalObjects: false },
  ({ port }) => console.log(`process ${process.pid} listens on http://${HOST}:${port}`),
);

// The listeners stay, because Ctrl-C can arrive twice: from the terminal, and from npm.
await new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
server.close();
// Running steps finish first. Keep this below the time after which your platform kills the process.
await system.close({ drainMs: 25_000 });
process.exit();
