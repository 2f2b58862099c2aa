import { mock } from 'node:test';
import { expect } from 'chai';
import type { ActorSystem } from 'synod';
import { until } from '../../../until.ts';
import { all, EVENTS_MAX, get, type Machines, messagesOf, outcomeOf, serve, useSystem } from './served.ts';

/** Returns a system that counts the subscriptions and the event readers that are open. */
function counting(system: ActorSystem<Machines>): ActorSystem<Machines> & { open: number } {
  const counted = {
    open: 0,
    start() {},
    get(machine: 'cart', id: string) {
      const actor = system.get(machine, id);
      return {
        machine,
        id,
        subscribe(observer: object) {
          const { unsubscribe } = actor.subscribe(observer);
          counted.open++;
          return {
            unsubscribe() {
              counted.open--;
              unsubscribe();
            },
          };
        },
        async *events(options: object) {
          counted.open++;
          using _ = { [Symbol.dispose]: () => void counted.open-- };
          yield* actor.events(options);
        },
      };
    },
  };
  return counted as never;
}

describe('the streams of createHandler', () => {
  const { system, newCart } = useSystem();

  for (const route of ['snapshots', 'events'])
    it(`ends an idle stream of ${route} when its actor cannot be reached`, async () => {
      const cart = await newCart();
      mock.timers.enable({ apis: ['setInterval'] });
      try {
        const messages = messagesOf(await serve(system())(get(`cart/${cart.id}/${route}`)));
        await messages.next();
        const next = messages.next();
        mock.method(Object.getPrototypeOf(cart), 'getSnapshot', () => Promise.reject(new Error('timed out')));
        await new Promise(setImmediate);
        mock.timers.tick(20_000);
        expect((await next).done).to.equal(true);
      } finally {
        mock.timers.reset();
        mock.restoreAll();
      }
    });

  it('sends the current snapshot and each visible change, and ends with the actor', async () => {
    const cart = await newCart();
    const response = await serve(system())(get(`cart/${cart.id}/snapshots`));
    expect(Object.fromEntries(response.headers)).to.include({
      'content-type': 'text/event-stream',
      'cache-control': 'no-store, no-transform',
    });
    const messages = all(messagesOf(response));
    await cart.send({ type: 'keep', value: 'private' });
    await cart.send({ type: 'add', item: 'a\n\ndata: b' });
    await cart.send({ type: 'close' });
    expect((await messages).map(({ event, data }) => event ?? [data.value, data.context])).to.deep.equal([
      ['open', { items: [] }],
      ['open', { items: ['a\n\ndata: b'] }],
      ['closed', { items: ['a\n\ndata: b'] }],
      'end',
    ]);
  });

  it('responds with 204 to a client that has the final snapshot, and repeats an active one', async () => {
    const cart = await newCart();
    const read = (headers = {}) => serve(system())(get(`cart/${cart.id}/snapshots`, headers));
    const live = all(messagesOf(await read({ 'last-event-id': 'other' })));
    await cart.send({ type: 'close' });
    const [active, final] = await live;
    expect([active!.id, active!.data.status]).to.deep.equal([undefined, 'active']);
    expect(await outcomeOf(read({ 'last-event-id': final!.id }))).to.equal('204');
    expect((await all(messagesOf(await read())))[0]).to.deep.equal(final);
  });

  it('passes one snapshot to the view once for all streams of a caller, whenever they have opened', async () => {
    const cart = await newCart();
    await cart.ask({ type: 'add', item: 'x'.repeat(100_000) });
    const viewed: unknown[] = [];
    const handler = serve(system(), {
      view: { cart: (snapshot) => ({ status: viewed.push(snapshot) && snapshot.status }) },
    });
    const streams: Promise<unknown[]>[] = [];
    for (let count = 0; count < 5; count++)
      streams.push(all(messagesOf(await handler(get(`cart/${cart.id}/snapshots`)))));
    await cart.send({ type: 'close' });
    expect((await Promise.all(streams)).map(({ length }) => length)).to.deep.equal(Array(5).fill(3));
    expect(viewed).to.have.length(2);
  });

  it('skips to the latest snapshots for a reader that is behind', async () => {
    const cart = await newCart();
    const response = await serve(system())(get(`cart/${cart.id}/snapshots`));
    for (let item = 0; item < 50; item++) await cart.send({ type: 'add', item });
    await Promise.all([cart.send({ type: 'close' }), cart.output()]);
    const messages = await all(messagesOf(response));
    expect(messages).to.have.length(1 + 16 + 1);
    expect(messages.at(-2)!.data).to.include({ status: 'done' });
  });

  it('resumes events from Last-Event-ID, which overrides the query', async () => {
    const cart = await newCart();
    const read = (query: string, headers = {}) =>
      serve(system())(get(`cart/${cart.id}/events${query}`, headers));
    const idsOf = async (response: Response) =>
      (await all(messagesOf(response))).map(({ id, event }) => id ?? event);
    const live = await read('');
    await cart.send({ type: 'shout', count: 3 });
    await cart.send({ type: 'close' });
    expect(await idsOf(live)).to.deep.equal(['0', '1', '2', '3', 'end']);
    expect(await idsOf(await read('?after=1'))).to.deep.equal(['2', '3', 'end']);
    expect(await idsOf(await read('?after=1', { 'last-event-id': '2' }))).to.deep.equal(['3', 'end']);
    expect(await outcomeOf(read('', { 'last-event-id': '3' }))).to.equal('204');
  });

  it('reports a missing actor and missing events with a status, or within the stream', async () => {
    const cart = await newCart();
    const handler = serve(system());
    for (const route of ['snapshots', 'events'])
      expect(await outcomeOf(handler(get(`cart/absent/${route}`)))).to.equal('404 SYNOD_NO_SUCH_ACTOR');
    const behind = await handler(get(`cart/${cart.id}/events`));
    await cart.send({ type: 'shout', count: EVENTS_MAX + 1 });
    expect(await outcomeOf(handler(get(`cart/${cart.id}/events?after=0`)))).to.equal('410 SYNOD_EVENTS_GONE');
    // The offsets after a restore are this large.
    const restored = get(`cart/${cart.id}/events?after=${2 ** 52}`);
    expect(await outcomeOf(handler(restored))).to.equal('410 SYNOD_EVENTS_GONE');
    expect(await all(messagesOf(behind))).to.containSubset([
      { event: 'failure', data: { error: { code: 'SYNOD_EVENTS_GONE', status: 410 } } },
    ]);
  });

  for (const route of ['snapshots', 'events'])
    describe(`the limits of ${route}`, () => {
      async function openStream(options = {}, signal?: AbortSignal) {
        const cart = await newCart();
        const counted = counting(system());
        const handler = serve(counted, { streamsMax: 1, ...options });
        const another = () => outcomeOf(handler(get(`cart/${cart.id}/${route}`)));
        const response = await handler(get(`cart/${cart.id}/${route}`, {}, signal));
        const untilFreed = async () => {
          await until(() => counted.open === 0);
          expect(await another()).to.equal('200');
        };
        return { cart, counted, another, response, untilFreed };
      }

      it('refuses more than streamsMax streams, and frees one whose body is cancelled', async () => {
        const { counted, another, response, untilFreed } = await openStream();
        expect([await another(), counted.open]).to.deep.equal(['429 SYNOD_OVERLOADED', 1]);
        const reader = response.body!.getReader();
        await reader.read();
        await Promise.all([reader.read(), reader.cancel()]);
        await untilFreed();
      });

      it('frees a stream whose request is aborted', async () => {
        const closed = new AbortController();
        const { response, untilFreed } = await openStream({}, closed.signal);
        closed.abort();
        await untilFreed();
        await all(messagesOf(response));
      });

      it('drops a reader that stalls in a large message', async () => {
        const { cart, response, untilFreed } = await openStream({ stallMs: 300 });
        const reader = response.body!.getReader();
        await reader.read();
        const [{ value }] = await Promise.all([
          reader.read(),
          cart.send({ type: 'add', item: 'x'.repeat(200_000) }),
        ]);
        expect(value).to.have.length(65_536);
        expect(await reader.closed.catch(String)).to.include('read nothing for 300 ms');
        await untilFreed();
      });

      it('ends a stream after streamMs, and does not count waiting for the actor as a stall', async () => {
        const { response, untilFreed } = await openStream({ streamMs: 600, stallMs: 200 });
        expect(
          (await all(messagesOf(response))).filter(({ event }) => event === 'failure' || event === 'end'),
        ).to.deep.equal([]);
        await untilFreed();
      });
    });
});
