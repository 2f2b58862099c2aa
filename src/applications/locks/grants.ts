import type { Cancel } from '../../../actors/core/world.ts';
import { Client, type ClientServices } from '../../client/client.ts';
import { type LockRequest, lockService, REQUESTS } from './application.ts';

/** The watch outlasts its last waiter by this long, because opening one costs more than a handover. */
const LINGER_MS = 1000;

const byClient = new WeakMap<Client, Grants>();

/** The grant of one request. */
export interface ExpectedGrant extends Disposable {
  /**
   * Returns a signal that is aborted, with the token as its reason, once the request is granted under the lease of this attempt. A
   * grant after an earlier attempt may have expired since, or may be from before a restore.
   */
  signalFor(attempt: number): AbortSignal;
}

/** Tells the waiters of one client when their requests are granted. They share one watch. */
export class Grants {
  readonly #client: Client;
  readonly #services: ClientServices;
  /** The ids of the client's requests begin with it. */
  readonly #prefix: string;
  readonly #listeners = new Map<string, (granted: LockRequest) => void>();
  readonly #waiting = new Set<string>();
  #watching: AbortController | undefined;
  #cancelLingering: Cancel | undefined;

  static of(client: Client): Grants {
    return byClient.getOrInsertComputed(client, () => new Grants(client));
  }

  private constructor(client: Client) {
    this.#client = client;
    this.#services = Client.servicesOf(client);
    this.#prefix = `${this.#randomName()}.`;
  }

  newId(): string {
    return this.#prefix + this.#randomName();
  }

  /** Must be called before the request is sent, because its grant may arrive before its result. */
  expect(id: string): ExpectedGrant {
    let granted: LockRequest | undefined;
    let check = (): void => {};
    this.#listeners.set(id, (request) => {
      granted = request;
      check();
    });
    return {
      signalFor: (attempt) => {
        const controller = new AbortController();
        check = () => {
          if (granted?.attempt === attempt) controller.abort(granted.token);
        };
        check();
        this.#watch(id);
        return controller.signal;
      },
      [Symbol.dispose]: () => this.#forget(id),
    };
  }

  #forget(id: string): void {
    this.#listeners.delete(id);
    if (!this.#waiting.delete(id) || this.#waiting.size > 0 || this.#watching === undefined) return;
    this.#cancelLingering = this.#services.clock.after(LINGER_MS, () => this.#stop());
  }

  /** Keeps the watch open for a request that has to wait. If the watch fails, the waiters only poll until the next call. */
  #watch(id: string): void {
    this.#waiting.add(id);
    this.#cancelLingering?.();
    if (this.#watching !== undefined) return;
    const watching = new AbortController();
    this.#watching = watching;
    void Promise.allSettled([this.#report(watching.signal)]).then(() => {
      if (this.#watching === watching) this.#stop();
    });
  }

  async #report(signal: AbortSignal): Promise<void> {
    const watch = this.#client.watch<LockRequest>(lockService, REQUESTS + this.#prefix, { signal });
    for await (const event of watch) {
      if (event.type === 'put') this.#notify(event.key, event.value);
      if (event.type === 'snapshot') for (const [key, request] of event.entries) this.#notify(key, request);
    }
  }

  #notify(key: string, request: LockRequest): void {
    if (request.token !== undefined) this.#listeners.get(key.slice(REQUESTS.length))?.(request);
  }

  #stop(): void {
    this.#cancelLingering?.();
    this.#watching?.abort();
    this.#watching = undefined;
  }

  #randomName(): string {
    return this.#services.random.integer(0, 2 ** 48).toString(36);
  }
}
