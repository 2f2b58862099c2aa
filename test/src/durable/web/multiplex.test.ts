import { mock } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { HandlerOptions } from 'synod/http';
import { waitFor } from 'xstate';
import { codeOf } from '../../../errors.ts';
import fc from '../../../fast-check.ts';
import { seeds } from '../../../seeds.ts';
import { until } from '../../../until.ts';
import { type Cart, cutAfter, isOpen, unreachable, useClients } from './clients.ts';
import {
  all,
  BASE,
  type Handler,
  type Machines,
  messagesOf,
  outcomeOf,
  post,
  serve,
  useSystem,
} from './served.ts';

const ADD = { type: 'add', item: 'book' } as const;

const hasItems = (actor: Cart, count: number) =>
  waitFor(actor, ({ context }) => context.items?.length === count);
const outcomeOfActor = (actor: Cart) => actor.getSnapshot().error?.code ?? actor.getSnapshot().connection;

/** Records the paths of the streams that were requested, and of those that are open. */
function recording(handler: Handler) {
  const requests: Request[] = [];
  const pathsOf = (list: Request[]) => list.map(({ url }) => url.slice(BASE.length + 1));
  const recorded: Handler = (request) => {
    if (request.headers.get('accept') === 'text/event-stream') requests.push(request);
    return handler(request);
  };
  return Object.assign(recorded, {
    requested: () => pathsOf(requests),
    open: () => pathsOf(requests.filter(({ signal }) => !signal.aborted)),
  });
}

describe('multiplexed streams', () => {
  const { system, newCart } = useSystem();
  const newCarts = (length: number) => Promise.all(Array.from({ length }, newCart));
  const multiplexing = (options: Partial<HandlerOptions<Machines>> = {}) =>
    recording(serve(system(), { multiplex: true, onError() {}, ...options }));
  const connect = useClients(multiplexing);
  beforeEach(() => void mock.method(console, 'warn', () => {}));
  afterEach(() => mock.restoreAll());

  it('carry all actors and events with equal options, and authorize each with its own URL', async () => {
    const carts = await newCarts(20);
    const calls: string[] = [];
    const handler = multiplexing({
      authorize: ({ request: { method, url, headers }, action }) =>
        calls.push([method, url, headers.get('x-user'), action].join(' ')) > 0,
    });
    const actors = carts.map(({ id }) =>
      connect(id, handler, { url: `${BASE}?tenant=1`, headers: { 'x-user': 'anna' } }),
    );
    const event = actors[0]!.events().next();
    await Promise.all(carts.map((cart) => cart.send(ADD)));
    await Promise.all([event, ...actors.map((actor) => hasItems(actor, 1))]);
    expect(handler.requested()).to.deep.equal(['streams?tenant=1']);
    expect(calls).to.have.members([
      ...carts.map(({ id }) => `GET ${BASE}/cart/${id}/snapshots?tenant=1 anna snapshot`),
      `GET ${BASE}/cart/${carts[0]!.id}/events?tenant=1 anna events`,
    ]);
    for (const actor of actors) actor.stop();
    expect(handler.open()).to.deep.equal([]);
  });

  it('are separate for other headers, also after an object has changed, and beyond 1,000 subscriptions', async () => {
    const { id } = await newCart();
    const handler = multiplexing({ authorize: ({ request }) => request.headers.get('x-user') !== 'ben' });
    const changing = { 'x-user': 'anna' };
    const headers = [{ 'x-user': 'anna' }, changing, { 'x-user': 'cleo' }, () => ({ 'x-user': 'anna' })];
    const actors = headers.map((headers) => connect(id, handler, { headers }));
    await Promise.all(actors.map(isOpen));
    expect(handler.open()).to.have.length(3);
    changing['x-user'] = 'ben';
    await Promise.all(
      Array.from({ length: 1001 }, () => isOpen(connect(id, handler, { headers: { 'x-user': 'anna' } }))),
    );
    await until(() => actors.map(outcomeOfActor).join() === 'open,SYNOD_UNAUTHORIZED,open,open');
    expect(handler.open()).to.have.length(4);
  });

  it('let each subscription end, fail and recover by itself', async () => {
    const carts = await newCarts(6);
    const [healthy, finished, deleted, failed, refused, flaky] = carts;
    let isSick = true;
    const handler = multiplexing({
      authorize: ({ id }) => (id === flaky!.id && isSick ? expect.fail() : id !== refused!.id),
    });
    const actors = [...carts.map(({ id }) => id), 'absent'].map((id) => connect(id, handler));
    const seen: string[] = [];
    actors[0]!.subscribe(({ connection, context }) => seen.push(`${connection} ${context.items!.length}`));
    let isReading = false;
    const ofDeleted = codeOf(all(actors[2]!.events({ onOpen: () => (isReading = true) })));
    await Promise.all([...actors.slice(0, 4).map(isOpen), until(() => isReading)]);
    await Promise.all([
      finished!.send({ type: 'close' }),
      deleted!.delete(),
      failed!.send({ type: 'throw' }),
    ]);
    const expected =
      'open,closed,closed,SYNOD_ACTOR_FAILED,SYNOD_UNAUTHORIZED,reconnecting,SYNOD_NO_SUCH_ACTOR';
    await until(() => actors.map(outcomeOfActor).join() === expected);
    isSick = false;
    await Promise.all([isOpen(actors[5]!), healthy!.send(ADD), hasItems(actors[0]!, 1)]);
    expect([seen, await ofDeleted]).to.deep.equal([['open 0', 'open 1'], 'SYNOD_ACTOR_ENDED']);
  });

  it('count each subscription for streamsMax, and free those that are stopped', async () => {
    const handler = multiplexing({ streamsMax: 2 });
    const actors = (await newCarts(3)).map(({ id }) => connect(id, handler));
    const { connectionError } = await waitFor(actors[2]!, ({ connection }) => connection === 'reconnecting');
    expect(connectionError).to.include({ code: 'SYNOD_OVERLOADED', status: 429 });
    actors[0]!.stop();
    await Promise.all(actors.slice(1).map(isOpen));
  });

  it('do not wait for a slow reader of events, which misses none', async () => {
    const cart = await newCart();
    const handler = multiplexing();
    const actor = connect(cart.id, handler);
    const events = actor.events();
    await Promise.all([events.next(), cart.send(ADD)]);
    await cart.send({ type: 'shout', count: 30, text: 'x'.repeat(100_000) });
    await until(() => handler.open().join() === `cart/${cart.id}/snapshots`);
    await Promise.all([cart.send(ADD), hasItems(actor, 2)]);
    await cart.send({ type: 'close' });
    expect((await all(events)).map(({ offset }) => offset)).to.deep.equal(
      Array.from({ length: 31 }, (_, index) => index + 2),
    );
  });

  it('open although their set changes faster than the server responds', async () => {
    const { id } = await newCart();
    const handler = multiplexing({ authorize: () => sleep(200, true) });
    const first = connect(id, handler);
    while (first.getSnapshot().connection !== 'open') await sleep(10, connect(id, handler));
    expect(handler.requested()).to.have.length.below(4);
  });

  it('serve new actors while a slow one waits for authorize, never starve that one, and merge again', async () => {
    const [slow, other] = await newCarts(2);
    let release = (_: boolean): void => {};
    const allowed = new Promise<boolean>((resolve) => (release = resolve));
    let calls = 0;
    const handler = multiplexing({ authorize: ({ id }) => id !== slow!.id || (++calls > 0 && allowed) });
    const [waiting] = [slow!, other!].map(({ id }) => connect(id, handler));
    await until(() => calls === 1);
    for (let count = 0; count < 3; count++) await isOpen(connect(other!.id, handler));
    expect([calls, handler.open().length]).to.deep.equal([1, 2]);
    release(true);
    await isOpen(waiting!);
    await until(() => calls === 2 && handler.open().length === 1);
    await Promise.all([slow!.send(ADD), hasItems(waiting!, 1)]);
  });

  it('are not refused because of the stream that they replace', async () => {
    const { id } = await newCart();
    const handler = multiplexing({ streamsMax: 3 });
    // The server learns late that a client has closed its stream.
    const lagging: Handler = async (request) => {
      const { body, headers } = await handler(new Request(request, { signal: null }));
      const reader = body!.getReader();
      const pull = async (out: ReadableStreamDefaultController) => out.enqueue((await reader.read()).value);
      return new Response(new ReadableStream({ pull, cancel: () => sleep(50).then(() => reader.cancel()) }), {
        headers,
      });
    };
    const actors = [connect(id, lagging), connect(id, lagging)];
    await Promise.all(actors.map(isOpen));
    actors.push(connect(id, lagging));
    const seen = new Set<string>();
    for (const actor of actors) actor.subscribe(({ connection }) => seen.add(connection));
    await Promise.all([system().get('cart', id).send(ADD), ...actors.map((actor) => hasItems(actor, 1))]);
    expect([...seen]).to.deep.equal(['open']);
  });

  it('resume soon after a replica of an earlier release has rejected one', async () => {
    const [current, earlier] = [
      serve(system(), { multiplex: true }),
      async () => new Response('', { status: 404 }),
    ];
    const handler = recording((request) => (handler.requested().length === 1 ? earlier() : current(request)));
    const actors = (await newCarts(3)).map(({ id }) => connect(id, handler));
    await Promise.all(actors.map(isOpen));
    await until(() => handler.open().join() === 'streams');
  });

  it('reject an invalid offset by itself', async () => {
    const handler = multiplexing();
    const actor = connect((await newCart()).id, handler);
    const codes = ['a\nb', -1, ''].map((after) => codeOf(actor.events({ after: after as number }).next()));
    expect(await Promise.all(codes)).to.deep.equal(Array(3).fill('SYNOD_BAD_REQUEST'));
    expect(handler.requested()).to.deep.equal(['streams']);
  });

  for (const seed of seeds(2, 50))
    it(`repeat, reorder and skip nothing while their set changes on a faulty network (seed ${seed})`, async () => {
      const draws = await fc.sample(fc.noBias(fc.nat(999)), { seed, numRuns: 5000 });
      const replicas = [multiplexing(), multiplexing()];
      const isFaulty = seed % 2 === 0;
      // The pauses grow with each fault.
      let faultsLeft = isFaulty ? 8 : 0;
      const balancer: Handler = async (request) => {
        const draw = draws.pop()!;
        const hasFault = faultsLeft-- > 0;
        if (hasFault && draw % 5 === 0) return unreachable();
        const response = await replicas[draw % 2]!(request);
        return hasFault ? cutAfter(response, 3000 + 5 * draw) : response;
      };
      const carts = await newCarts(5);
      const followers = carts.map(({ id }) => {
        const actor = connect(id, balancer);
        const seen: [string, number][] = [];
        actor.subscribe(({ connection, context }) => seen.push([connection, context.items?.length ?? -1]));
        return { actor, seen, events: all(actor.events()) };
      });
      const items = Array.from({ length: 30 }, (_, index) => index);
      const passers: Cart[] = [];
      for (const item of items) {
        if (draws.pop()! % 3 === 0) passers.shift()?.stop();
        else passers.push(connect(carts[item % 5]!.id, balancer));
        await Promise.all([
          sleep(draws.pop()! % 30),
          ...carts.map((cart) => cart.send({ type: 'add', item })),
        ]);
      }
      await Promise.all(carts.map((cart) => cart.send({ type: 'close' })));
      for (const { actor, seen, events } of followers) {
        expect((await events).map(({ event }) => event)).to.deep.equal(
          items.map((item) => ({ type: 'added', item })),
        );
        expect((await waitFor(actor, ({ status }) => status === 'done')).context).to.deep.equal({ items });
        const counts = seen.map(([, count]) => count);
        expect(counts).to.deep.equal(counts.toSorted((a, b) => a - b));
        // Without faults, observers are called only for a change.
        if (!isFaulty)
          expect(seen.slice(0, -1)).to.deep.equal(
            [...new Set(counts.slice(0, -1))].map((count) => ['open', count]),
          );
      }
    });

  describe('without the option', () => {
    const respondWith = (status: number) => async () => new Response('', { status });
    const SERVERS: Record<string, (handler: Handler) => Handler> = {
      'this release': (handler) => handler,
      'an earlier release': () => respondWith(404),
      'middleware that refuses unknown paths': () => respondWith(401),
      'middleware that fails at unknown paths': () => respondWith(500),
    };
    for (const [name, sharedRoute] of Object.entries(SERVERS))
      it(`do not bypass a guard by path, behind ${name}`, async () => {
        const [secret, ...carts] = await newCarts(3);
        const handler = serve(system());
        const guarded: Handler = (request) => {
          if (request.url.includes(`/${secret!.id}/`)) return respondWith(403)();
          return (request.url.endsWith('/streams') ? sharedRoute(handler) : handler)(request);
        };
        const actors = [secret!, ...carts].map(({ id }) => connect(id, guarded));
        await until(() => actors.map(outcomeOfActor).join() === 'SYNOD_UNAUTHORIZED,open,open');
        await Promise.all([carts[0]!.send(ADD), hasItems(actors[1]!, 1)]);
      });

    it('do not interrupt a stream for a later subscription', async () => {
      const handler = recording(serve(system()));
      const carts = await newCarts(3);
      for (const { id } of carts) await isOpen(connect(id, handler));
      expect(handler.requested()).to.deep.equal(carts.map(({ id }) => `cart/${id}/snapshots`));
    });
  });

  describe('on the wire', () => {
    const open = async (list: object[]) => messagesOf(await multiplexing()(post('streams', list)));

    it('confirm a snapshot that the client has, instead of repeating it', async () => {
      const cart = await newCart();
      const path = `cart/${cart.id}/snapshots`;
      const first = await open([{ path }]);
      const { id: lastId } = (await first.next()).value!;
      await cart.ask({ type: 'keep', value: 'private' });
      const second = await open([{ path, lastId }]);
      expect((await second.next()).value).to.deep.equal({ event: '0 position', id: lastId, data: {} });
      await cart.send({ type: 'close' });
      expect((await all(second)).map(({ event }) => event)).to.deep.equal(['0 message', '0 end']);
      await all(first);
    });

    it('refuse paths that are not streams, and malformed or excessive lists', async () => {
      const cart = await newCart();
      const paths = [
        `cart/${cart.id}`,
        `cart/${cart.id}/send`,
        'streams',
        '../other/snapshots',
        '//other.test/a/events',
        'cart/%ff/events',
        '',
      ];
      const messages = await all(await open(paths.map((path) => ({ path }))));
      expect(messages.map(({ event }) => event)).to.have.members(paths.map((_, index) => `${index} failure`));
      for (const { data } of messages) expect(data.error).to.include({ code: 'SYNOD_BAD_REQUEST' });
      for (const body of [
        {},
        [null],
        [{ path: 1 }],
        [{ path: '', lastId: 'a\nb' }],
        Array(1001).fill({ path: '' }),
      ])
        expect(await outcomeOf(multiplexing()(post('streams', body)))).to.equal('400 SYNOD_BAD_REQUEST');
    });
  });
});
