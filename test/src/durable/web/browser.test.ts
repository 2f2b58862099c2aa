import { mock } from 'node:test';
import { useSelector } from '@xstate/react';
import { expect } from 'chai';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { connectActor } from 'synod/browser';
import { Actor, createActor, createMachine, sendTo, waitFor } from 'xstate';
import { codeOf, rejectionOf } from '../../../errors.ts';
import fc from '../../../fast-check.ts';
import { seeds } from '../../../seeds.ts';
import { until } from '../../../until.ts';
import { type Cart, cutAfter, isOpen, unreachable, useClients } from './clients.ts';
import { all, BASE, EVENTS_MAX, type Handler, serve, useSystem } from './served.ts';

describe('connectActor', () => {
  const { system, newCart } = useSystem();
  const connect = useClients(() => serve(system()));

  it('keeps an idle stream while its heartbeats arrive, and gives it up after 30 s of silence', async () => {
    await system().start('cart', { id: 'idle' });
    const handler = serve(system());
    let isCut = false;
    const link = new TransformStream({ transform: (chunk, out) => void (isCut || out.enqueue(chunk)) });
    const advance = async (seconds: number) => {
      for (let second = 0; second < seconds; second++) {
        // Between the handler and the client there are only promises, which have all settled by then.
        await new Promise(setImmediate);
        mock.timers.tick(1000);
      }
      await new Promise(setImmediate);
    };
    mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
    try {
      const actor = connect('idle', async (request) => {
        const response = await handler(request);
        return new Response(response.body!.pipeThrough(link), response);
      });
      await isOpen(actor);
      await advance(100);
      isCut = true;
      await advance(29);
      expect(actor.getSnapshot().connection).to.equal('open');
      await advance(1);
      expect(actor.getSnapshot().connection).to.equal('reconnecting');
      actor.stop();
    } finally {
      mock.timers.reset();
    }
  });

  it('is an XState actor that mirrors the snapshots until the actor is done', async () => {
    await system().start('cart', { id: 'a/b ü?' });
    const actor = connect('a/b ü?', undefined, { url: `${BASE}/` });
    const seen: unknown[] = [];
    const record = ({ connection, status, value, matches, hasTag }: ReturnType<Cart['getSnapshot']>) =>
      seen.push([connection, status, value, matches('paying'), hasTag('editable')]);
    record(actor.getSnapshot());
    actor.subscribe({ next: record, complete: () => seen.push('complete') });
    expect(actor).to.be.instanceOf(Actor);
    expect((await isOpen(actor)).context).to.deep.equal({ items: [] });
    void actor.send({ type: 'pay' });
    void actor.send({ type: 'close' });
    await waitFor(actor, ({ status }) => status === 'done');
    expect(seen).to.deep.equal([
      ['connecting', 'active', undefined, false, false],
      ['open', 'active', 'open', false, true],
      ['open', 'active', { paying: 'card' }, true, false],
      ['closed', 'done', 'closed', false, false],
      'complete',
    ]);
  });

  it('carries data that JSON lacks in both directions, and hides errors', async () => {
    const actor = connect((await newCart()).id);
    const value = {
      at: new Date(5),
      $ref: new Map([[1n, new Set([Number.NaN])]]),
      bytes: Buffer.from([0, 255]),
    };
    expect(await actor.request({ type: 'echo', value })).to.deep.equal(value);
    expect(await actor.request({ type: 'echo', value: undefined })).to.equal(undefined);
    const leaked = await actor.request<Map<string, Error>>({ type: 'leak' });
    expect(String(leaked.get('cause'))).to.equal('Error: hidden by the server');
  });

  for (const seed of seeds(2, 50))
    it(`applies each call once and in order, and misses no event, on a faulty network (seed ${seed})`, async () => {
      const draws = await fc.sample(fc.noBias(fc.nat(999)), { seed, numRuns: 1000 });
      const faults = new Set<number>();
      const faulty: Handler = async (request) => {
        const draw = draws.pop()!;
        const fault = draw % 16;
        faults.add(fault);
        if (fault === 0) return unreachable();
        const response = await serve(system())(request);
        if (request.method === 'GET') return cutAfter(response, 200 + draw);
        if (fault === 1) return unreachable();
        if (fault === 2) return new Response('Bad Gateway', { status: 502 });
        return fault === 3 ? cutAfter(response, 1) : response;
      };
      const items = Array.from({ length: 12 }, (_, index) => `ü${index}`);
      const runClient = async () => {
        const actor = connect((await newCart()).id, faulty);
        const events = all(actor.events());
        const sends = items.slice(0, -1).map((item) => actor.send({ type: 'add', item }));
        expect(await actor.request({ type: 'add', item: items.at(-1) })).to.equal(items.length);
        await Promise.all([...sends, actor.send({ type: 'close' })]);
        expect((await events).map(({ offset, event }) => [offset, event])).to.deep.equal(
          items.map((item, index) => [index + 1, { type: 'added', item }]),
        );
        expect((await waitFor(actor, ({ status }) => status === 'done')).context).to.deep.equal({ items });
      };
      await Promise.all(Array.from({ length: 8 }, runClient));
      expect([...faults]).to.include.members([0, 1, 2, 3]);
    });

  it('keeps its snapshot while it reconnects, and delivers an event of the outage after stop', async () => {
    const cart = await newCart();
    let isUp = true;
    const handler = serve(system(), { streamMs: 500 });
    const actor = connect(cart.id, (request) => (isUp ? handler(request) : unreachable()));
    await isOpen(actor);
    isUp = false;
    const interrupted = await waitFor(actor, ({ connection }) => connection === 'reconnecting');
    expect([interrupted.value, interrupted.connectionError?.code]).to.deep.equal([
      'open',
      'SYNOD_NOT_REACHED',
    ]);
    isUp = true;
    expect((await isOpen(actor)).connectionError).to.equal(undefined);
    isUp = false;
    const [sent, events] = [actor.send({ type: 'add', item: 1 }), all(actor.events())];
    actor.stop();
    expect([await events, actor.getSnapshot()]).to.containSubset([
      [],
      { status: 'stopped', connection: 'closed' },
    ]);
    isUp = true;
    await sent;
    expect((await cart.getSnapshot()).context.items).to.deep.equal([1]);
  });

  it('is authorized again with fresh headers after streamMs, without reporting an interruption', async () => {
    let token = 0;
    const handler = serve(system(), {
      streamMs: 300,
      authorize: ({ request }) => Number(request.headers.get('authorization')) < 3,
    });
    const actor = connect((await newCart()).id, handler, {
      headers: async () => ({ Authorization: String(++token) }),
    });
    const states = new Set<string>();
    const error = await new Promise((error) =>
      actor.subscribe({ next: ({ connection }) => states.add(connection), error }),
    );
    expect([error, [...states], token]).to.containSubset([
      { code: 'SYNOD_UNAUTHORIZED', status: 403 },
      ['open'],
      3,
    ]);
    expect(states.size).to.equal(1);
    expect(actor.getSnapshot()).to.include({ status: 'error', connection: 'closed', error });
  });

  it('gets the status error if the actor is missing or fails, and is done if the actor is deleted', async () => {
    const [failing, deleted] = [await newCart(), await newCart()];
    const actors = ['absent', failing.id, deleted.id].map((id) => connect(id));
    await Promise.all(actors.slice(1).map(isOpen));
    await Promise.all([failing.send({ type: 'throw' }), deleted.delete()]);
    await until(() => actors.every((actor) => actor.getSnapshot().connection === 'closed'));
    expect(
      actors.map((actor) => actor.getSnapshot().error?.code ?? actor.getSnapshot().status),
    ).to.deep.equal(['SYNOD_NO_SUCH_ACTOR', 'SYNOD_ACTOR_FAILED', 'done']);
  });

  it('rejects a refused call immediately, and continues with the next', async () => {
    let posts = 0;
    const handler = serve(system(), { authorize: ({ event }) => event?.type !== 'pay' });
    const actor = connect((await newCart()).id, (request) => {
      if (request.method === 'POST') posts++;
      return handler(request);
    });
    const calls = [
      actor.send({ type: 'xstate.stop' } as never),
      actor.send({ type: 'pay' }),
      actor.send({ type: 'add', item: () => {} }),
      actor.send({ type: 'add', item: 1 }, { idempotencyKey: 'a\nb' }),
      actor.request({ type: 'refuse' }),
    ].map(codeOf);
    await actor.send({ type: 'add', item: 2 }, { idempotencyKey: '鍵' });
    const stored = system().get('cart', actor.id);
    await stored.send({ type: 'add', item: 2 }, { idempotencyKey: '鍵' });
    expect((await stored.getSnapshot()).context.items).to.deep.equal([2]);
    expect([await Promise.all(calls), posts]).to.deep.equal([
      [
        'SYNOD_BAD_REQUEST',
        'SYNOD_UNAUTHORIZED',
        'SYNOD_BAD_OPTION',
        'SYNOD_BAD_OPTION',
        'SYNOD_REQUEST_REJECTED',
      ],
      4,
    ]);
  });

  it('does not hold back an event behind a request that waits for it', async () => {
    const cart = await newCart();
    const actor = connect(cart.id);
    const held = actor.request({ type: 'hold' });
    await cart.waitFor(({ context }) => context.held !== undefined);
    await actor.send({ type: 'release' });
    expect(await held).to.equal('released');
  });

  it('gives up a call at its timeout or its signal, also while it waits for an earlier one', async () => {
    const actor = connect('c', unreachable);
    const stop = new AbortController();
    const first = codeOf(
      actor.send({ type: 'pay' }, { signal: stop.signal, timeoutMs: Number.POSITIVE_INFINITY }),
    );
    expect(await codeOf(actor.send({ type: 'pay' }, { timeoutMs: 10 }))).to.equal('SYNOD_TIMEOUT');
    stop.abort();
    expect(await first).to.equal('SYNOD_GIVEN_UP');
    const { cause } = await rejectionOf(actor.send({ type: 'pay' }, { timeoutMs: 300 }));
    expect(cause).to.include({ code: 'SYNOD_NOT_REACHED' });
  });

  it('ends a stream of events at a gap, at its signal and when the reader returns or throws', async () => {
    const cart = await newCart();
    await cart.send({ type: 'shout', count: EVENTS_MAX + 1 });
    const actor = connect(cart.id, serve(system(), { streamsMax: 2 }));
    expect(await codeOf(all(actor.events({ after: 0 })))).to.equal('SYNOD_EVENTS_GONE');
    const stop = new AbortController();
    const after = EVENTS_MAX + 1;
    const aborted = actor.events({ after, signal: stop.signal, onOpen: () => stop.abort() });
    expect(await codeOf(all(aborted))).to.equal('SYNOD_GIVEN_UP');
    const returned = actor.events({ after, onOpen: () => void returned.return() });
    expect(await all(returned)).to.deep.equal([]);
    const thrown = actor.events({
      after,
      onOpen: () => void thrown.throw(new Error('planned')).catch(() => {}),
    });
    expect(await all(thrown)).to.deep.equal([]);
  });

  it('reports a gap if it misses events before it has received its first', async () => {
    const cart = await newCart();
    const handler = serve(system(), { streamMs: 200 });
    let hasOpened = false;
    const actor = connect(cart.id, async (request) => {
      if (hasOpened && request.url.endsWith('/events'))
        await cart.ask({ type: 'shout', count: EVENTS_MAX + 1 });
      return handler(request);
    });
    const events = actor.events({ onOpen: () => (hasOpened = true) });
    expect(await codeOf(events.next())).to.equal('SYNOD_EVENTS_GONE');
  });

  it('stops reading at an emitted event that has no JSON form', async () => {
    const cart = await newCart();
    await cart.ask({ type: 'add', item: /a/ });
    const logged: unknown[] = [];
    const actor = connect(cart.id, serve(system(), { view: {}, onError: (error) => logged.push(error) }));
    expect(await codeOf(actor.events().next())).to.equal('SYNOD_UNSUPPORTED');
    expect(String(logged)).to.include('not RegExp');
  });

  it('explains a URL that does not lead to the handler', async () => {
    for (const status of [200, 404]) {
      const actor = connect(
        'c',
        async () => new Response('<html>', { status, headers: { 'content-type': 'text/html' } }),
      );
      const error = await rejectionOf(isOpen(actor));
      expect([error.code, await codeOf(actor.send({ type: 'pay' }))]).to.deep.equal(
        Array(2).fill('SYNOD_BAD_RESPONSE'),
      );
      expect(error.message).to.include('basePath');
    }
    const other = connect('c', async () => Response.json({ ok: true }));
    expect(await codeOf(other.send({ type: 'pay' }))).to.equal('SYNOD_BAD_RESPONSE');
  });

  it('blames a `headers` function that throws, and not the server', async () => {
    const actor = connect('c', undefined, { headers: () => Promise.reject(new Error('no token')) });
    const { connectionError } = await waitFor(actor, ({ connection }) => connection === 'reconnecting');
    expect(connectionError?.message).to.include('`headers`');
  });

  it('receives the events that a local machine sends to it', async () => {
    const actor = connect((await newCart()).id);
    createActor(createMachine({ entry: sendTo(() => actor, { type: 'pay' }) })).start();
    await waitFor(actor, (snapshot) => snapshot.matches({ paying: 'card' }));
  });

  it('renders on a server with a relative URL, and rejects any other use of it there', async () => {
    const actor = connect('c', () => expect.fail('a request was made'), { url: '/actors' });
    const Status = () => useSelector(actor, ({ connection }) => connection);
    expect(renderToString(createElement(Status))).to.equal('connecting');
    expect(() => actor.subscribe({})).to.throw('url: expected');
    expect(await codeOf(actor.send({ type: 'pay' }))).to.equal('SYNOD_BAD_OPTION');
  });

  it('renders the initial snapshot on a server after it has connected, without hiding the current one from others', async () => {
    const actor = connect((await newCart()).id);
    await until(() => actor.getSnapshot().connection === 'open');
    expect(actor.getSnapshot()).to.include({ status: 'active', value: 'open' });
    const Status = () => useSelector(actor, ({ connection }) => connection);
    expect(renderToString(createElement(Status))).to.equal('connecting');
    actor.subscribe({});
    expect(renderToString(createElement(Status))).to.equal('open');
  });

  it('rejects invalid options, and on()', () => {
    for (const id of ['', '..', '\ud800', 7]) expect(() => connect(id as string)).to.throw('id: expected');
    expect(() => connectActor(undefined as never)).to.throw('url: expected');
    expect(() => connect('absent').on('*', () => {})).to.throw('Use events()');
  });
});
