import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { seededRandom } from '../../actors/core/world.ts';
import { FIRST_SEED } from '../seeds.ts';
import type { Pod } from './pods.ts';

const random = seededRandom(FIRST_SEED);

const ITEMS = ['book', 'lamp', 'pen', 'vase'];
/** Limits the load, which would otherwise use all the processor time there is. */
const PAUSE_MS_MAX = 500;

/** Callers that restock, order and pay without ever retrying, and the payment provider that charges them. */
export class Shoppers implements Disposable {
  /** The pods to which the Service sends requests. */
  readonly endpoints = new Set<Pod>();
  readonly #keysByOrder = new Map<string, Set<unknown>>();
  readonly #provider = createServer(async (request, response) => {
    const { order } = (await json(request).catch(() => ({}))) as { order: string };
    this.#keysByOrder.get(order)?.add(request.headers['idempotency-key']);
    response.end();
  });
  #calls = 0;

  /** Starts the payment provider, and returns its URL. */
  async listen(): Promise<string> {
    await once(this.#provider.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#provider.address() as AddressInfo).port}`;
  }

  /** Shops for as long as an action takes, and for at least one round. Rejects if a call fails. */
  async during(action: () => Promise<void>): Promise<void> {
    let isDone = false;
    const shop = async (item: string) => {
      while (!isDone) await this.#buy(item);
    };
    const shopping = Promise.allSettled(ITEMS.map(shop));
    try {
      await action();
    } finally {
      isDone = true;
    }
    for (const outcome of await shopping) if (outcome.status === 'rejected') throw outcome.reason;
  }

  /** Checks that each call took effect exactly once. */
  async verify(): Promise<void> {
    const [pod] = this.endpoints;
    for (const [order, keys] of this.#keysByOrder) {
      const isShipping = async () => (await this.#call('GET', `/orders/${order}`)).state === 'shipping';
      await pod!.until(`${order} is shipping`, isShipping);
      expect(keys.size, `the idempotency keys of ${order}`).to.equal(1);
    }
    for (const item of ITEMS) await this.#restock(item);
  }

  [Symbol.dispose](): void {
    this.#provider.close().closeAllConnections();
  }

  async #buy(item: string): Promise<void> {
    await this.#restock(item);
    const order = `${item}-${this.#ordersOf(item)}`;
    this.#keysByOrder.set(order, new Set());
    expect(await this.#call('PUT', `/orders/${order}`, { item })).to.include({ state: 'awaitingPayment' });
    await this.#call('POST', `/orders/${order}/pay`, { card: '4242' });
    await sleep(PAUSE_MS_MAX * random.next());
  }

  /** Each round adds two items and reserves one, so a lost or repeated event changes the count. */
  async #restock(item: string): Promise<void> {
    const stock = await this.#call('POST', `/stock/${item}`, { count: 2, cents: 100 });
    expect(stock, item).to.include({ available: this.#ordersOf(item) + 2 });
  }

  #ordersOf(item: string): number {
    return [...this.#keysByOrder.keys()].filter((order) => order.startsWith(item)).length;
  }

  async #call(method: string, path: string, body?: object): Promise<{ state?: string }> {
    const pod = [...this.endpoints][this.#calls++ % this.endpoints.size]!;
    const response = await fetch(pod.url + path, { method, ...(body && { body: JSON.stringify(body) }) });
    expect(response.status, `${method} ${path}\n${pod.log}`).to.equal(200);
    return (await response.json()) as { state?: string };
  }
}
