import { checkOptions } from '../../../actors/support/options.ts';
import { checkKey, prepareOperation } from '../../../machines/eventual/encoding/operations.ts';
import { OverloadedError } from '../../errors.ts';
import { BaseClient, type BaseClientDependencies } from '../base-client.ts';
import { Call } from '../call.ts';
import { type ClientOptions, WAIT_OPTIONS } from '../client-options.ts';
import type { Gateway } from '../gateway.ts';
import type { Step, StoreValue } from './steps.ts';
import { StoreSession } from './store-session.ts';
import type { WriteOrder } from './write-order.ts';

/** What the cluster provides to a client. */
export interface EventualClientDependencies extends BaseClientDependencies {
  /** The client's initial server. */
  readonly server: string;
  readonly order: WriteOrder;
  /**
   * Returns the name of a server.
   * @throws SynodError if no server has that number.
   */
  nameOf(node: number): string;
}

/**
 * A client of an eventually consistent store. Create one with `cluster.client()`.
 *
 * The client uses one server at a time and keeps its session when it moves to another. Reads reflect the
 * client's own writes and everything it has read before, and its writes are ordered after both. A read fails
 * if the server lacks any of those writes, whereas a write succeeds unless the server has reached `tombstonesMax`.
 *
 * Calls take effect in call order and need not be awaited. Consecutive writes are sent together; reads and
 * moves wait for earlier writes.
 *
 * @example
 * ```ts
 * await using cluster = await createCluster({ protocol: 'eventual', nodes: 3 });
 * await using client = await cluster.client({ node: 0 });
 * await client.put('colour', 'blue');
 * await cluster.stabilize(); // waits until the write has reached the other servers
 * await client.moveTo(1);
 * console.log(await client.get('colour')); // blue
 * ```
 */
export class EventualClient extends BaseClient {
  readonly #gateway: Gateway;
  readonly #session: StoreSession;
  readonly #dependencies: EventualClientDependencies;
  #inFlight = 0;
  #idleWaiters: (() => void)[] = [];

  /** Use `cluster.client()`. */
  constructor(name: string, gateway: Gateway, options: ClientOptions & EventualClientDependencies) {
    super(name, gateway, options);
    this.#gateway = gateway;
    this.#session = new StoreSession(name, gateway, options.order, options.server);
    this.#dependencies = options;
  }

  /** The current server, or undefined after {@link leave}. Does not reflect a move that is still queued. */
  get node(): number | undefined {
    const { server } = this.#session;
    return server === undefined ? undefined : Number(server);
  }

  /** The number of puts, deletes and gets that have not settled. */
  get inFlight(): number {
    return this.#inFlight;
  }

  /**
   * Stores a value, and resolves once the client's server has it on disk. The other servers receive it later.
   *
   * @throws UnreachableError or OverloadedError if the write was not sent. It is safe to retry.
   * @throws UnknownOutcomeError if the server stopped before responding. The value may or may not have been
   * stored.
   * @throws TimeoutError if no response arrives in time. The value may have been stored, or may still be
   * stored, ahead of any later write from this client to this server.
   * @throws BadOperationError if the key or value cannot be stored.
   */
  put(
    key: string,
    value: StoreValue,
    options?: {
      /** Overrides the client's `timeoutMs` for this call. */
      readonly timeoutMs?: number;
    },
  ): Promise<void> {
    return this.#write('a put', key, value, options);
  }

  /** Deletes a key, whether or not it exists. Fails in the same ways as {@link put}. */
  delete(
    key: string,
    options?: {
      /** Overrides the client's `timeoutMs` for this call. */
      readonly timeoutMs?: number;
    },
  ): Promise<void> {
    return this.#write('a delete', key, undefined, options);
  }

  /**
   * Returns the value of a key, or undefined if it has none.
   *
   * If the only server that had a delete loses its disk, a session that has read the key after the removal of its tombstone
   * gets a `DependencyError` for that key, until the key is written again. If the session has read more than 4,096 keys,
   * this can also affect the other keys that it read before the last 4,096.
   *
   * @throws DependencyError if the server lacks any write, to any key, that this session has read or made.
   * Retry later, or move back to the previous server.
   * @throws UnreachableError if the client has no server or its server is down.
   * @throws TimeoutError if no response arrives in time.
   */
  get(
    key: string,
    options?: {
      /** Overrides the client's `timeoutMs` for this call. */
      readonly timeoutMs?: number;
    },
  ): Promise<StoreValue | undefined> {
    return this.#begin('a get', options, (call) => {
      checkKey(key);
      return { kind: 'read', key, call };
    });
  }

  /**
   * Moves the client and its session to another server, which need not be up. Resolves once all earlier
   * writes have been acknowledged or have timed out.
   *
   * @throws SynodError with the code `SYNOD_NO_SUCH_NODE` if the server does not exist.
   */
  async moveTo(node: number): Promise<void> {
    await this.#move(this.#dependencies.nameOf(node));
  }

  /** Disconnects from the server but keeps the session. Waits for earlier writes, like {@link moveTo}. */
  leave(): Promise<void> {
    return this.#move(undefined);
  }

  /** Resolves when this client has no puts, deletes or gets in flight. */
  idle(): Promise<void> {
    if (this.#inFlight === 0) return Promise.resolve();
    return new Promise((resolve) => this.#idleWaiters.push(resolve));
  }

  protected endCalls(): void {
    this.#session.close();
  }

  #write(
    what: string,
    key: string,
    value: StoreValue | undefined,
    options: { readonly timeoutMs?: number } | undefined,
  ): Promise<void> {
    // Encode the operation now, so that later changes to the value do not affect it.
    return this.#begin<void>(what, options, (call) => ({
      kind: 'write',
      operation: prepareOperation({ key, value }),
      call,
    }));
  }

  // Not async: a second promise would add considerably to the client's cost per write.
  #begin<Value>(
    what: string,
    options: { readonly timeoutMs?: number } | undefined,
    stepOf: (call: Call<Value>) => Step,
  ): Promise<Value> {
    try {
      this.assertOpen(what);
      if (this.#inFlight >= this.inFlightMax) throw new OverloadedError(what, this.inFlightMax);
      checkOptions(WAIT_OPTIONS, options);
      const timeoutMs = options?.timeoutMs ?? this.timeoutMs;
      const call = new Call<Value>(what, this.#gateway.clock.now(), timeoutMs, () => this.#noteSettled());
      const step = stepOf(call);
      this.#inFlight += 1;
      this.#session.begin(step);
      return call.promise;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #move(server: string | undefined): Promise<void> {
    this.assertOpen('a move');
    const call = new Call('a move', this.#gateway.clock.now(), Number.POSITIVE_INFINITY);
    this.#session.begin({ kind: 'move', server, call });
    return call.promise;
  }

  #noteSettled(): void {
    this.#inFlight -= 1;
    if (this.#inFlight === 0) for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }
}
