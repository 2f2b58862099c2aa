import { expect } from 'chai';
import { type ActorCall, createHandler } from 'synod/http';
import { createTestSystem } from 'synod/testing';
import { randomKey } from '../../../../src/durable/web/protocol.ts';
import * as machines from './machines.ts';
import {
  all,
  BASE,
  get,
  type Machines,
  messagesOf,
  openSystem,
  outcomeOf,
  post,
  serve,
  useSystem,
} from './served.ts';

const { SECRET } = machines;
const ADD = { type: 'add', item: 'book' };
const FORBIDDEN = '403 SYNOD_UNAUTHORIZED';

const nested = (depth: number) => `{"type":"add","item":${'['.repeat(depth)}${']'.repeat(depth)}}`;

describe('createHandler', () => {
  const { system, newCart } = useSystem();
  const jsonOf = async (request: Request) => (await serve(system())(request)).json();

  it('shows the value, status and tags of an actor, and only the context of its view', async () => {
    const cart = await newCart();
    await cart.send({ type: 'add', item: new Date(0) });
    const response = await serve(system())(get(`cart/${cart.id}`));
    expect(Object.fromEntries(response.headers)).to.deep.equal({
      'cache-control': 'no-store',
      'content-type': 'application/json',
      'x-content-type-options': 'nosniff',
    });
    const context = { items: [{ $date: '1970-01-01T00:00:00.000Z' }] };
    expect(await response.json()).to.deep.equal({
      value: 'open',
      status: 'active',
      tags: ['editable'],
      context,
    });
    await cart.send({ type: 'close' });
    expect(await jsonOf(get(`cart/${cart.id}`))).to.deep.equal({
      value: 'closed',
      status: 'done',
      tags: [],
      context,
    });
  });

  it('shows no context of a machine without a view, and decodes the id', async () => {
    await system().start('vault', { id: 'a/ü ?%' });
    expect(await jsonOf(get(`vault/${encodeURIComponent('a/ü ?%')}`))).to.deep.include({
      value: 'locked',
      context: {},
    });
  });

  it('applies a call once for each idempotency key, which it shares with the server', async () => {
    const cart = await newCart();
    const call = (route: string, key: string, event = ADD) =>
      post(`cart/${cart.id}/${route}`, event, { 'idempotency-key': Buffer.from(key).toString('latin1') });
    expect([await jsonOf(call('send', 'ü')), await jsonOf(call('send', 'ü'))]).to.deep.equal([{}, {}]);
    await cart.send({ type: 'add', item: 'book' }, { idempotencyKey: 'ü' });
    const key = randomKey();
    for (const _ of [1, 2]) expect(await jsonOf(call('request', key))).to.deep.equal({ reply: 2 });
    const conflict = serve(system())(call('send', 'ü', { ...ADD, item: 'pen' }));
    expect(await outcomeOf(conflict)).to.equal('422 SYNOD_IDEMPOTENCY_CONFLICT');
    expect((await cart.getSnapshot()).context.items).to.deep.equal(['book', 'book']);
  });

  it('serves a test system', async () => {
    await using system = await createTestSystem({ machines });
    await system.start('cart', { id: 'c' });
    const handler = createHandler(system, { authorize: () => true });
    const response = await handler(new Request('http://shop.test/cart/c/request', post('', ADD)));
    expect(await response.json()).to.deep.equal({ reply: 1 });
  });

  describe('conventions', () => {
    const call = (method: string, path: string) => new Request(`${BASE}/${path}`, { method });

    it('responds to HEAD as to GET, without a body and without keeping a stream', async () => {
      const { id } = await newCart();
      const handler = serve(system(), { streamsMax: 1, authorize: (call) => call.id !== 'private' });
      for (const path of [id, `${id}/snapshots`, `${id}/events`, 'absent', 'private']) {
        const head = await handler(call('HEAD', `cart/${path}`));
        const full = await handler(call('GET', `cart/${path}`));
        expect([head.status, [...head.headers], head.body], path).to.deep.equal([
          full.status,
          [...full.headers],
          null,
        ]);
        await full.body!.cancel();
      }
    });

    it('lists the methods of a path for OPTIONS, without calling authorize', async () => {
      const handler = serve(system(), { authorize: () => false });
      for (const [path, allowed] of [
        ['cart/c', 'GET, HEAD, OPTIONS'],
        ['cart/c/send/', 'POST, OPTIONS'],
      ] as const) {
        const { status, headers } = await handler(call('OPTIONS', path));
        expect([status, headers.get('allow')]).to.deep.equal([204, allowed]);
      }
    });

    it('redirects a trailing slash past middleware, and ignores it with multiplex', async () => {
      const { id } = await newCart();
      for (const path of [id, `${id}/events`]) {
        const request = get(`cart/${path}/?after=0`);
        const { status, headers } = await serve(system())(request);
        expect([status, new URL(headers.get('location')!, request.url).href]).to.deep.equal([
          308,
          `${BASE}/cart/${path}?after=0`,
        ]);
        expect(await outcomeOf(serve(system(), { multiplex: true })(request))).to.equal('200');
      }
    });
  });

  describe('authorization', () => {
    const everyRoute = (id: string) => [
      ...['', '/snapshots', '/events'].map((route) => get(`cart/${id}${route}`)),
      ...['/send', '/request'].map((route) => post(`cart/${id}${route}`, ADD)),
    ];

    it('passes every call to authorize', async () => {
      const { id } = await newCart();
      const calls: ActorCall<Machines>[] = [];
      const handler = serve(system(), { authorize: async (call) => calls.push(call) > 0 });
      const requests = everyRoute(id);
      for (const request of requests) expect(await outcomeOf(handler(request))).to.equal('200');
      expect(calls).to.deep.equal(
        ['snapshot', 'snapshot', 'events', 'send', 'request'].map((action, index) => {
          return {
            request: requests[index],
            action,
            machine: 'cart',
            id,
            event: index > 2 ? ADD : undefined,
          };
        }),
      );
    });

    it('refuses every result but true, whether or not the actor exists', async () => {
      const cart = await newCart();
      for (const result of [false, undefined, null, 1, 'true', {}, Promise.resolve('yes')])
        for (const request of [cart.id, 'absent'].flatMap(everyRoute))
          expect(await outcomeOf(serve(system(), { authorize: () => result as never })(request))).to.equal(
            FORBIDDEN,
          );
      expect((await cart.getSnapshot()).context.items).to.deep.equal([]);
    });

    it('lets authorize start the actor', async () => {
      const authorize = async ({ id }: ActorCall<Machines>) =>
        (await system().start('cart', { id })).id === id;
      for (const [index] of everyRoute('').entries())
        expect(await outcomeOf(serve(system(), { authorize })(everyRoute(`new-${index}`)[index]!))).to.equal(
          '200',
        );
    });
  });

  describe('origins', () => {
    const OTHER = 'https://other.test';
    const CASES: [string, Record<string, string>, string][] = [
      ['a request without Origin', {}, '200'],
      ['its own origin', { origin: 'http://shop.test' }, '200'],
      ['the origin of the Host header', { origin: 'https://public.test', host: 'public.test' }, '200'],
      ['its own page behind a proxy', { origin: OTHER, 'sec-fetch-site': 'same-origin' }, '200'],
      ['another origin', { origin: OTHER }, FORBIDDEN],
      ['another port', { origin: 'http://shop.test:81' }, FORBIDDEN],
      ['a sandboxed page', { origin: 'null' }, FORBIDDEN],
      ['another site that hides its origin', { 'sec-fetch-site': 'cross-site' }, FORBIDDEN],
      ['a sibling domain', { origin: 'http://a.shop.test', 'sec-fetch-site': 'same-site' }, FORBIDDEN],
      ...[
        'text/plain',
        'text/plain; application/json',
        'application/x-www-form-urlencoded',
        'multipart/form-data',
        '',
      ].map((type): [string, Record<string, string>, string] => [
        `a form of the type '${type}'`,
        { 'content-type': type },
        '415 SYNOD_BAD_REQUEST',
      ]),
    ];
    for (const [name, headers, outcome] of CASES)
      it(`responds to ${name} with ${outcome}`, async () => {
        const cart = await newCart();
        expect(await outcomeOf(serve(system())(post(`cart/${cart.id}/send`, ADD, headers)))).to.equal(
          outcome,
        );
        expect((await cart.getSnapshot()).context.items).to.have.length(outcome === '200' ? 1 : 0);
      });

    it('blames a proxy only if the Host header has decided', async () => {
      const messageOf = async (headers: Record<string, string>) =>
        (await serve(system())(post('cart/c/send', ADD, { origin: OTHER, ...headers }))).text();
      expect(await messageOf({}))
        .to.include('reverse proxy')
        .and.include(`add ${OTHER} to`);
      expect(await messageOf({ 'sec-fetch-site': 'cross-site' }))
        .to.include(`add ${OTHER} to`)
        .and.not.include('proxy');
    });

    it('allows the listed origins, with a preflight and readable errors', async () => {
      const handler = serve(system(), { origins: [OTHER] });
      const preflight = (origin: string) => {
        const headers = { origin, 'access-control-request-headers': 'idempotency-key' };
        return handler(new Request(`${BASE}/cart/absent/send`, { method: 'OPTIONS', headers }));
      };
      const cors = { 'access-control-allow-origin': OTHER, 'access-control-allow-credentials': 'true' };
      const allowed = await preflight(OTHER);
      expect(allowed.status).to.equal(204);
      expect(Object.fromEntries(allowed.headers)).to.include({
        ...cors,
        'access-control-allow-headers': 'idempotency-key',
      });
      const missing = await handler(
        post('cart/absent/send', ADD, { origin: OTHER, 'sec-fetch-site': 'cross-site' }),
      );
      expect([missing.status, Object.fromEntries(missing.headers)]).to.containSubset([404, cors]);
      const refused = await preflight('https://third.test');
      expect([refused.status, refused.headers.get('access-control-allow-origin')]).to.deep.equal([403, null]);
    });
  });

  describe('refusals before authorization', () => {
    const send = (body: object | string, headers?: Record<string, string>) => () =>
      post('cart/c/send', body, headers);
    const endless = () =>
      new ReadableStream({ pull: (controller) => controller.enqueue(new Uint8Array(65_536)) });
    const REFUSALS: Record<string, [() => Request, number, string]> = {
      'a path outside basePath': [
        () => new Request('http://shop.test/api/actors2/cart/c'),
        404,
        'unknown path',
      ],
      'a path without an id': [() => get('cart'), 404, 'use /api/actors/MACHINE/ID'],
      'an unknown route': [() => post('cart/c/delete', {}), 404, 'unknown path'],
      'an unknown machine': [() => get('constructor/c'), 404, 'unknown machine'],
      'an export that is not a machine': [() => get('SECRET/c'), 404, 'unknown machine'],
      'a GET that sends': [() => get('cart/c/send'), 405, 'POST, OPTIONS'],
      'a POST that reads': [() => post('cart/c', ADD), 405, 'GET, HEAD, OPTIONS'],
      'a malformed id': [() => get('cart/%ff'), 400, 'percent-encoded'],
      'a long id': [() => get(`cart/${'x'.repeat(513)}`), 400, 'id: expected'],
      'a malformed offset': [() => get('cart/c/events', { 'last-event-id': '1e3' }), 400, 'offset'],
      'an empty key': [send(ADD, { 'idempotency-key': '' }), 400, 'Idempotency-Key: expected'],
      'a long key': [send(ADD, { 'idempotency-key': 'k'.repeat(513) }), 400, 'Idempotency-Key: expected'],
      'a body that is not JSON': [send('{"type":'), 400, 'must be JSON'],
      'a body that is not UTF-8': [send(Buffer.from('{"type":"ü"}', 'latin1')), 400, 'UTF-8'],
      'a body that breaks off': [
        () => send(new ReadableStream({ pull: (body) => body.error() }))(),
        400,
        'incomplete',
      ],
      'an announced large body': [send(ADD, { 'content-length': '1048577' }), 413, '1048576 bytes'],
      'an endless body': [() => send(endless())(), 413, '1048576 bytes'],
      'deep nesting': [send(nested(101)), 400, 'at most 100 levels'],
      'very deep nesting': [send(nested(400_000)), 400, 'at most 100 levels'],
      'an event without a type': [send({ type: 1 }), 400, 'event: expected'],
      'null as an event': [send('null'), 400, 'event: expected'],
      ...Object.fromEntries(
        ['', '*', 'xstate.stop', 'xstate.done.actor.pay', 'synod.response'].map((type) => [
          `the type '${type}'`,
          [send({ type }), 400, 'event.type: expected'],
        ]),
      ),
      'a reply address': [send({ ...ADD, 'synod.replyTo': {} }), 400, 'reserved'],
      'a nested reply address': [send({ ...ADD, item: { $set: [{ 'synod.replyTo': 1 }] } }), 400, 'reserved'],
      'a reference': [send({ ...ADD, item: { $actor: { machine: 'vault', id: 'v' } } }), 400, '$actor'],
      "XState's marker of a child": [send({ ...ADD, item: { xstate$$type: 1, id: 'pay' } }), 400, 'reserved'],
      'a prototype': [send('{"type":"add","__proto__":{}}'), 400, 'reserved'],
      'an integer that would be rounded': [send('{"type":"add","item":9007199254740993}'), 400, '$bigint'],
      'a huge number': [send({ ...ADD, item: { $bigint: '9'.repeat(1001) } }), 400, '1000 digits'],
    };
    for (const [name, [request, status, message]] of Object.entries(REFUSALS))
      it(`responds to ${name} with ${status}`, async () => {
        const response = await serve(system(), { authorize: () => expect.fail('authorize was called') })(
          request(),
        );
        const { error } = (await response.json()) as { error: { message: string } };
        expect([response.status, error]).to.containSubset([status, { code: 'SYNOD_BAD_REQUEST', status }]);
        expect(error.message).to.have.length.below(301).and.include(message).and.not.include('vault');
        expect(response.headers.get('allow')).to.equal(status === 405 ? message : null);
      });

    it('accepts a body at its limits', async () => {
      const { id } = await newCart();
      const call = (body: string) =>
        outcomeOf(serve(system(), { bodyBytesMax: 222 })(post(`cart/${id}/request`, body)));
      expect([await call(nested(100)), await call(`${nested(100)} `)]).to.deep.equal([
        '200',
        '413 SYNOD_BAD_REQUEST',
      ]);
    });

    it('refuses a body that stalls', async () => {
      const response = serve(system(), { stallMs: 20 })(post('cart/c/send', new ReadableStream()));
      expect(await outcomeOf(response)).to.equal('408 SYNOD_BAD_REQUEST');
    });
  });

  describe('errors', () => {
    /** Returns the outcome of a request, and checks that its response reveals nothing. */
    async function hidden(pending: Promise<Response>): Promise<string> {
      const response = await pending;
      expect(await response.clone().text()).to.not.match(new RegExp(`${SECRET}|\\.[jt]s\\b|stack`));
      return outcomeOf(pending);
    }

    it('reports the state of an actor by a code', async () => {
      const { id } = await newCart();
      const call = (type: string, actor = id) =>
        hidden(serve(system())(post(`cart/${actor}/request`, { type })));
      expect(await call('add', 'absent')).to.equal('404 SYNOD_NO_SUCH_ACTOR');
      expect(await call('count')).to.equal('409 SYNOD_UNHANDLED_REQUEST');
      expect(await call('refuse')).to.equal('409 SYNOD_REQUEST_REJECTED');
      expect(await call('close')).to.equal('409 SYNOD_ACTOR_ENDED');
    });

    it('hides why an actor has failed, on every route', async () => {
      const { id } = await newCart();
      const handler = serve(system());
      for (const route of ['request', 'send'])
        expect(await hidden(handler(post(`cart/${id}/${route}`, { type: 'throw' })))).to.equal(
          '409 SYNOD_ACTOR_FAILED',
        );
      await system().start('broken', { id });
      for (const machine of ['cart', 'broken']) {
        expect(await hidden(handler(get(`${machine}/${id}`)))).to.equal('200');
        expect(await jsonOf(get(`${machine}/${id}`))).to.include({ status: 'error' });
        for (const route of ['snapshots', 'events'])
          expect(await hidden(handler(get(`${machine}/${id}/${route}`)))).to.equal('409 SYNOD_ACTOR_FAILED');
      }
    });

    it('hides the errors in a view, a reply and an emitted event', async () => {
      const cart = await newCart();
      const HIDDEN = { $error: {} };
      expect(await jsonOf(post(`cart/${cart.id}/request`, { type: 'leak' }))).to.deep.equal({
        reply: { $map: [['cause', HIDDEN]] },
      });
      await cart.send({ type: 'close' });
      expect(await jsonOf(get(`cart/${cart.id}`))).to.deep.include({ context: { items: [HIDDEN] } });
      const [first] = await all(messagesOf(await serve(system())(get(`cart/${cart.id}/events`))));
      expect(first!.data.event).to.deep.equal({ type: 'leaked', error: HIDDEN });
    });

    it('passes an unexpected error only to onError', async () => {
      const { id } = await newCart();
      const fail = () => {
        throw new Error(SECRET);
      };
      const cycle: unknown[] = [];
      cycle.push(cycle);
      const CAUSES = [
        [{ view: { cart: fail } }, SECRET],
        [{ view: { cart: async () => ({}) } }, 'the result of view.cart: expected data, not a promise'],
        [{ view: { cart: () => ({ cycle }) } }, 'no cycle'],
      ] as const;
      for (const [options, message] of CAUSES)
        for (const route of ['', '/snapshots']) {
          const reported: unknown[] = [];
          const handler = serve(system(), { ...options, onError: (error) => reported.push(error) });
          expect(await hidden(handler(get(`cart/${id}${route}`)))).to.equal('500 SYNOD_INTERNAL');
          expect(reported.join()).to.include(message);
        }
    });

    it('logs a missing `emitted` option, and responds with 503 once the system is closed', async () => {
      await using system = await openSystem(false);
      await system.start('cart', { id: 'c' });
      const reported: unknown[] = [];
      const handler = serve(system, { onError: (error) => reported.push(error) });
      expect(await hidden(handler(get('cart/c/events')))).to.equal('409 SYNOD_UNSUPPORTED');
      const open = messagesOf(await handler(get('cart/c/snapshots')));
      await system.close();
      expect(await all(open)).to.have.length(1);
      for (const request of [
        get('cart/c'),
        get('cart/c/snapshots'),
        get('cart/c/events'),
        post('cart/c/send', ADD),
      ])
        expect(await hidden(handler(request)), request.url).to.equal('503 SYNOD_CLOSED');
      expect(reported).to.have.length(1);
      expect(String(reported[0])).to.include('emitted: { eventsMax }');
    });
  });

  it('rejects invalid options', () => {
    const INVALID = {
      authorize: { authorize: undefined },
      basePath: { basePath: '/actors/*' },
      origins: { origins: ['https://app.test/'] },
      'view.cart': { view: { cart: ['items'] } },
      view: { view: { carts: () => ({}) } },
      stallMs: { stallMs: 0 },
      veiw: { veiw: {} },
    };
    for (const [name, options] of Object.entries(INVALID))
      expect(() => serve(system(), options as never))
        .to.throw(`${name}: `)
        .with.property('code', 'SYNOD_BAD_OPTION');
    expect(() => serve(Promise.resolve(system()) as never)).to.throw(
      'system: expected an actor system (await it first)',
    );
  });
});
