import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { serve } from '@hono/node-server';
import { build } from 'esbuild';
import { Hono } from 'hono';
import { pino } from 'pino';
import { createActorSystem } from 'synod';
import { currentActor } from 'synod/actor';
import { createHandler } from 'synod/http';
import type * as machines from './machines.ts';
import { createShop } from './stand-in.ts';
import { isAllowed, viewOf } from './web.ts';

const {
  DATA = './data',
  DATABASE_URL,
  PORT = '0',
  MODEL_URL,
  MODEL_KEY = 'none',
  MODEL = 'default',
} = process.env;

const logger = pino({ mixin: () => currentActor() ?? {} });
const options = {
  machines: new URL('./machines.ts', import.meta.url),
  emitted: { eventsMax: 10_000 },
  config: { baseURL: MODEL_URL, apiKey: MODEL_KEY, model: MODEL },
  services: { shop: createShop((order) => logger.info({ order }, 'refunded')) },
  onAttemptFailed: (_: unknown, err: unknown) => logger.warn({ err }, 'an attempt has failed'),
};
const system = DATABASE_URL
  ? await createActorSystem<typeof machines>({ ...options, postgres: DATABASE_URL })
  : await createActorSystem<typeof machines>({ ...options, dataDir: DATA });

export const handler = createHandler(system, {
  basePath: '/actors',
  multiplex: true,
  cancellable: ['conversation'],
  publicEvents: ['conversation'],
  view: { conversation: viewOf },
  // A real service would also identify the user here, and let only its staff approve a refund.
  async authorize({ machine, id, event }) {
    const [, tenant] = /^(\w+)\.[\w-]+$/.exec(id) ?? [];
    if (machine !== 'conversation' || tenant === undefined || (event && !isAllowed(event))) return false;
    await system.start('conversation', { id, input: { tenant } });
    return true;
  },
});

const app = new Hono();
app.all('/actors/*', ({ req }) => handler(req.raw));
app.get('/approvals/:tenant', async ({ req, json }) => {
  const ids: string[] = [];
  const attributes = { tenant: req.param('tenant'), needsApproval: true };
  for await (const { id } of system.list({ machine: 'conversation', attributes })) ids.push(id);
  return json(ids);
});

// Bundling at the start saves this example a build step.
const { outputFiles } = await build({
  absWorkingDir: fileURLToPath(new URL('./page', import.meta.url)),
  entryPoints: ['index.html', 'main.tsx', 'style.css'],
  loader: { '.html': 'copy' },
  jsx: 'automatic',
  bundle: true,
  minify: true,
  outdir: '.',
  write: false,
});
for (const [path, end, type] of [
  ['/', '.html', 'text/html'],
  ['/main.js', '.js', 'text/javascript'],
  ['/style.css', '.css', 'text/css'],
] as const) {
  const { text } = outputFiles.find((file) => file.path.endsWith(end))!;
  app.get(path, ({ body }) => body(text, 200, { 'Content-Type': `${type}; charset=utf-8` }));
}

const server = serve({
  fetch: app.fetch,
  hostname: '127.0.0.1',
  port: Number(PORT),
  overrideGlobalObjects: false,
});
await once(server, 'listening');
console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);

await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
// A running answer finishes first, so that its tokens are not paid for twice.
await system.close({ drainMs: 25_000 });
process.exit();
