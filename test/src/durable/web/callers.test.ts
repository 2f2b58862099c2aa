import { expect } from 'chai';
import { allow, type HandlerOptions } from 'synod/http';
import { waitFor } from 'xstate';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { until } from '../../../until.ts';
import { type Cart, isOpen, useClients } from './clients.ts';
import { SECRET } from './machines.ts';
import { all, get, type Handler, type Machines, outcomeOf, post, serve, useSystem } from './served.ts';

const ADD = { type: 'add', item: 'book' } as const;

const userOf = (request: Request) => request.headers.get('x-user') ?? undefined;
const errorOf = (actor: Cart) => rejectionOf(waitFor(actor, () => false));

describe('the callers of createHandler', () => {
  const { system, newCart } = useSystem();
  const connect = useClients(() => serve(system()));

  it('have separate idempotency keys, also from the server', async () => {
    const cart = await newCart();
    const handler = serve(system(), { authorize: ({ request }) => allow({ caller: userOf(request) }) });
    const replies = [await cart.request(ADD, { idempotencyKey: 'k' })];
    for (const user of ['anna', 'ben', 'anna', '']) {
      const headers = { 'x-user': user };
      replies.push(await connect(cart.id, handler, { headers }).request(ADD, { idempotencyKey: 'k' }));
    }
    expect(replies).to.deep.equal([1, 2, 3, 2, 4]);
  });

  it('must be named if two of them could share a reply or an event through a key that they choose', async () => {
    const cart = await newCart();
    const anonymous = serve(system());
    const stamping = serve(system(), {
      authorize: ({ event }) => allow({ event: event && { ...event, item: 'x' } }),
    });
    const call = (handler: Handler, route: string) =>
      outcomeOf(handler(post(`cart/${cart.id}/${route}`, ADD, { 'idempotency-key': 'k' })));
    const outcomes = await Promise.all([
      call(anonymous, 'request'),
      call(stamping, 'request'),
      call(stamping, 'send'),
    ]);
    expect(outcomes).to.deep.equal(outcomes.map(() => '403 SYNOD_UNAUTHORIZED'));
    expect(await connect(cart.id, stamping).request(ADD), 'with a random key').to.equal(1);
  });

  it('read emitted events only of the machines in publicEvents', async () => {
    const cart = await newCart();
    const handler = serve(system(), { publicEvents: ['relay'], multiplex: true });
    expect(await outcomeOf(handler(get(`cart/${cart.id}/events`)))).to.equal('403 SYNOD_UNAUTHORIZED');
    const error = await rejectionOf(all(connect(cart.id, handler).events()));
    expect(error.message).to.include('publicEvents');
    expect(() => serve(system(), { publicEvents: ['crat' as never] })).to.throw(/^publicEvents: .*crat/);
  });

  it('deliver the event of allow, and compare a repetition with the event that the client has sent', async () => {
    for (const route of ['send', 'request']) {
      const cart = await newCart();
      let stamp = 0;
      // Even an event that is modified in place is compared as it was sent.
      const handler = serve(system(), {
        authorize: ({ event }) => allow({ caller: 'anna', event: Object.assign(event!, { item: ++stamp }) }),
      });
      const call = (item: string) =>
        outcomeOf(handler(post(`cart/${cart.id}/${route}`, { ...ADD, item }, { 'idempotency-key': 'k' })));
      expect([await call('a'), await call('a'), await call('b')]).to.deep.equal([
        '200',
        '200',
        '422 SYNOD_IDEMPOTENCY_CONFLICT',
      ]);
      await handler(post(`cart/${cart.id}/${route}`, ADD));
      expect((await cart.getSnapshot()).context.items).to.deep.equal([1, 4]);
    }
  });

  it('each get their own view of a shared snapshot', async () => {
    const cart = await newCart();
    await cart.ask({ type: 'keep', value: 'x'.repeat(100_000) });
    const handler = serve(system(), {
      authorize: ({ request }) => (userOf(request) ? allow({ caller: userOf(request) }) : true),
      view: { cart: ({ context }, caller) => ({ items: [caller ?? 'nobody', ...context.items] }) },
    });
    const users = ['anna', 'ben', 'anna', ''];
    const actors = users.map((user) => connect(cart.id, handler, { headers: { 'x-user': user } }));
    for (const items of [[], ['book']]) {
      await until(() =>
        actors.every((actor) => actor.getSnapshot().context.items?.length === items.length + 1),
      );
      expect(actors.map((actor) => actor.getSnapshot().context.items)).to.deep.equal(
        users.map((user) => [user || 'nobody', ...items]),
      );
      await cart.send(ADD);
    }
    expect(await (await handler(get(`cart/${cart.id}`, { 'x-user': 'cleo' }))).text()).to.include('cleo');
  });

  it('are not allowed by a copy of the options, or by a response below 400', async () => {
    const { id } = await newCart();
    for (const result of [
      { caller: 'anna' },
      JSON.parse(JSON.stringify(allow())),
      new Response('ok'),
      Response.redirect('http://shop.test/login'),
    ])
      expect(await outcomeOf(serve(system(), { authorize: () => result })(get(`cart/${id}`)))).to.equal(
        '403 SYNOD_UNAUTHORIZED',
      );
    for (const options of [{ caller: 7 }, { event: {} }, { user: 'anna' }, 'anna'])
      expect(() => allow(options as never))
        .to.throw()
        .with.property('code', 'SYNOD_BAD_OPTION');
  });

  it('get the response with which authorize refuses, each time that it is returned', async () => {
    const refusal = new Response('log in', { status: 401, headers: { 'www-authenticate': 'Bearer' } });
    for (const authorize of [() => refusal, () => Promise.reject(refusal), () => refusal]) {
      const response = await serve(system(), { authorize })(get('cart/c'));
      expect([
        response.status,
        response.headers.get('www-authenticate'),
        await response.text(),
      ]).to.deep.equal([401, 'Bearer', 'log in']);
    }
  });
});

describe('the endings of a connected actor', () => {
  const { system, newCart } = useSystem();
  const connect = useClients(() => serve(system()));
  const missing = { error: { code: 'SYNOD_NO_SUCH_ACTOR', message: '', status: 404 } };
  const LOGOUTS: Record<string, [status: number, HandlerOptions<Machines>['authorize']]> = {
    false: [403, () => false],
    'a 401': [401, () => new Response(null, { status: 401 })],
    'a response that imitates a missing actor': [404, () => Response.json(missing, { status: 404 })],
    'the error of a missing session': [
      403,
      async () => !(await system().get('vault', 'absent').getSnapshot()),
    ],
  };

  for (const multiplex of [false, true])
    for (const [name, [status, refuse]] of Object.entries(LOGOUTS))
      it(`reports ${name} from authorize as unauthorized${multiplex ? ', in a multiplexed stream' : ''}`, async () => {
        let isLoggedIn = true;
        const handler = serve(system(), {
          multiplex,
          streamMs: 100,
          authorize: (call) => isLoggedIn || refuse(call),
        });
        const actor = connect((await newCart()).id, handler);
        const reading = rejectionOf(all(actor.events()));
        await isOpen(actor);
        isLoggedIn = false;
        for (const error of [await errorOf(actor), await reading, await rejectionOf(actor.send(ADD))])
          expect(error)
            .to.include({ code: 'SYNOD_UNAUTHORIZED', status })
            .and.to.match(/logged out/);
      });

  it("reports a refusal or a redirect from the application's middleware as unauthorized", async () => {
    const redirected = () =>
      Object.defineProperties(new Response('<form>'), {
        redirected: { value: true },
        url: { value: '/login' },
      });
    for (const [respond, detail] of [
      [() => Response.json({ error: { status: 401 } }, { status: 401 }), 'status 401'],
      [() => new Response('no', { status: 403 }), 'status 403'],
      [redirected, 'redirected to /login'],
    ] as const) {
      const actor = connect('c', async () => respond());
      for (const error of await Promise.all([
        errorOf(actor),
        rejectionOf(all(actor.events())),
        rejectionOf(actor.send(ADD)),
      ]))
        expect(error).to.include({ code: 'SYNOD_UNAUTHORIZED' }).and.to.match(new RegExp(detail));
    }
  });

  it('is done if authorize finds that the actor itself was deleted', async () => {
    const cart = await newCart();
    const actor = connect(
      cart.id,
      serve(system(), { authorize: async () => Boolean(await cart.getSnapshot()) }),
    );
    await isOpen(actor);
    await cart.delete();
    await waitFor(actor, ({ status }) => status === 'done');
  });

  it('is done if the actor is deleted, even if it is started again immediately', async () => {
    const cart = await newCart();
    const actor = connect(cart.id);
    await isOpen(actor);
    await Promise.all([cart.delete(), system().start('cart', { id: cart.id })]);
    await waitFor(actor, ({ status }) => status === 'done');
  });

  it('takes neither a rate limit for a logout, nor a bad option for a temporary failure', async () => {
    const limited = connect('c', serve(system(), { authorize: () => new Response(null, { status: 429 }) }));
    const { connectionError } = await waitFor(limited, ({ connection }) => connection === 'reconnecting');
    expect(connectionError).to.include({ code: 'SYNOD_AUTHORIZE_FAILED', status: 429 });
    const handler = serve(system(), { authorize: () => allow({ caller: 7 as never }), onError() {} });
    expect(await codeOf(connect('c', handler).send(ADD))).to.equal('SYNOD_INTERNAL');
  });

  it('does not take the error of another actor for its own', async () => {
    const relay = await system().start('relay', { id: 'r' });
    const actor = connect('r', undefined, { machine: 'relay' });
    await isOpen(actor);
    const failed = errorOf(actor);
    expect(await codeOf(relay.request({ type: 'pass' }))).to.equal('SYNOD_NO_SUCH_ACTOR');
    expect(await codeOf(actor.request({ type: 'pass' } as never))).to.equal('SYNOD_REQUEST_REJECTED');
    await relay.send({ type: 'fail' });
    expect((await failed).code).to.equal('SYNOD_ACTOR_FAILED');
    const paths = ['', '/snapshots', '/events'].map((route) => get(`relay/r${route}`));
    for (const request of [...paths, post('relay/r/send', ADD), post('relay/r/request', ADD)])
      expect(await outcomeOf(serve(system())(request)), request.url).to.equal('409 SYNOD_ACTOR_FAILED');
  });

  it('repeats a call with the same key while authorize throws, and reports the error only on the server', async () => {
    const cart = await newCart();
    const [keys, reported]: [unknown[], unknown[]] = [[], []];
    const handler = serve(system(), {
      authorize({ request, event }) {
        if (event && keys.push(request.headers.get('idempotency-key')) !== 3) throw new Error(SECRET);
        return true;
      },
      onError: (error) => reported.push(String(error)),
    });
    expect(await connect(cart.id, handler).request(ADD)).to.equal(1);
    expect([keys, reported]).to.deep.equal([Array(3).fill(keys[0]), Array(2).fill(`Error: ${SECRET}`)]);
    const response = await handler(post(`cart/${cart.id}/send`, ADD));
    expect([response.status, (await response.text()).includes(SECRET)]).to.deep.equal([503, false]);
  });

  for (const route of ['send', 'request'])
    it(`completes a ${route} whose client disconnects during authorize`, async () => {
      const cart = await newCart();
      const page = new AbortController();
      const handler = serve(system(), { authorize: () => page.abort() ?? true });
      await handler(new Request(post(`cart/${cart.id}/${route}`, ADD), { signal: page.signal }));
      expect((await cart.getSnapshot()).context.items).to.deep.equal(['book']);
    });
});
