import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { expect } from 'chai';
import { build } from 'esbuild';
import { connectActor } from 'synod/browser';
import { createConsoleHandler } from 'synod/inspector';
import { waitFor } from 'xstate';
import { codeOf } from '../../../errors.ts';
import { ROOT } from '../../../files.ts';
import { installFixture } from '../../../fixture-packages.ts';
import { until } from '../../../until.ts';
import { listening } from './listening.ts';
import { type Handler, outcomeOf, serve, useSystem } from './served.ts';

installFixture('servers');
const { createFastify, express, getRequestListener, Hono } = await import(
  '../../../../fixtures/servers/index.ts'
);

/** Keeps the adapter from replacing `Request` and `Response` for the other tests of this process. */
const adapt = (handler: Handler) => getRequestListener(handler, { overrideGlobalObjects: false });

/** The mounts that docs/actors/web.md shows. */
const SERVERS: Record<string, (handler: Handler) => RequestListener | Promise<RequestListener>> = {
  'node:http': adapt,
  Hono(handler) {
    const hono = new Hono().all('/api/actors/*', (context) => handler(context.req.raw));
    return adapt(async (request) => hono.fetch(request));
  },
  Express: (handler) => express().all('/api/actors{/*path}', adapt(handler)).use(express.json()),
  async Fastify(handler) {
    const [fastify, listener] = [createFastify(), adapt(handler)];
    for (const path of ['/api/actors', '/api/actors/*'])
      fastify.all(
        path,
        { onRequest: (request, reply) => void listener(request.raw, reply.hijack().raw) },
        () => {},
      );
    await fastify.ready();
    return fastify.routing;
  },
};

for (const [name, mount] of Object.entries(SERVERS))
  describe(`createHandler in ${name}`, () => {
    const { system, newCart } = useSystem();

    it('serves a client, refuses a large body, and frees the streams of closed connections', async () => {
      using server = await listening(await mount(serve(system(), { streamsMax: 2, bodyBytesMax: 1000 })));
      const id = `${name}/ü ${'x'.repeat(200)}`;
      await system().start('cart', { id });
      const actor = connectActor({ url: `${server.url}/api/actors`, machine: 'cart', id });
      using _ = { [Symbol.dispose]: () => actor.stop() };
      const events = actor.events();
      const first = events.next();
      expect(await actor.request({ type: 'add', item: 'book' })).to.equal(1);
      expect((await first).value).to.deep.include({ offset: 1, event: { type: 'added', item: 'book' } });
      await waitFor(actor, ({ context }) => context.items?.length === 1);
      expect(await codeOf(actor.send({ type: 'add', item: 'x'.repeat(100_000) }))).to.equal(
        'SYNOD_BAD_REQUEST',
      );

      const open = () => fetch(`${server.url}/api/actors/cart/${encodeURIComponent(id)}/snapshots`);
      expect(await outcomeOf(open())).to.equal('429 SYNOD_OVERLOADED');
      actor.stop();
      const reopened: Response[] = [];
      await until(async () => {
        const response = await open();
        return response.ok && reopened.push(response) === 2;
      });
    });

    it('is mounted in a way that also serves the console without a trailing slash', async () => {
      const handler = createConsoleHandler(system(), { basePath: '/api/actors', authorize: () => true });
      using server = await listening(await mount(handler as Handler));
      expect(await (await fetch(`${server.url}/api/actors`)).text()).to.include('./actors/page.js');
    });

    it('passes on HEAD, OPTIONS, a trailing slash and a multiplexed stream', async () => {
      const { id } = await newCart();
      for (const multiplex of [false, true]) {
        using server = await listening(await mount(serve(system(), { multiplex })));
        const url = `${server.url}/api/actors`;
        for (const [method, suffix, outcome] of [
          ['HEAD', '', '200'],
          ['HEAD', '/events', '200'],
          ['OPTIONS', '/send', '204'],
          ['GET', '/', '200'],
        ] as const)
          expect(await outcomeOf(fetch(`${url}/cart/${id}${suffix}`, { method })), method + suffix).to.equal(
            outcome,
          );
        const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '[]' };
        expect(await outcomeOf(fetch(`${url}/streams`, init))).to.equal(multiplex ? '200' : '204');
      }
    });

    it('drops a socket that does not read', async () => {
      const cart = await newCart();
      using server = await listening(await mount(serve(system(), { streamsMax: 1, stallMs: 300 })));
      const path = `/api/actors/cart/${cart.id}/events`;
      const socket = connect(Number(new URL(server.url).port), '127.0.0.1').on('error', () => {});
      using _ = { [Symbol.dispose]: () => void socket.destroy() };
      socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
      await once(socket, 'readable');
      // More than the kernel buffers.
      for (let round = 0; round < 5; round++)
        await cart.send({ type: 'shout', count: 30, text: 'x'.repeat(100_000) });
      await until(async () => (await outcomeOf(fetch(`${server.url}${path}?after=150`))) === '200');
      await once(socket.resume(), 'close').catch(() => {});
    });
  });

describe('synod/browser', () => {
  it('bundles for a browser in under 13 kB compressed, with XState', async () => {
    const stdin = { contents: "export * from 'synod/browser'", resolveDir: fileURLToPath(ROOT) };
    const { outputFiles } = await build({ stdin, bundle: true, minify: true, format: 'esm', write: false });
    expect(gzipSync(outputFiles[0]!.contents).byteLength).to.be.below(13_000);
  });
});
