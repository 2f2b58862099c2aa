import type { Cancel, Clock, Random } from '../../actors/core/world.ts';
import { isWellFormedString } from '../../actors/encoding/plain-data.ts';
import { RECORD_KEY_BYTES_MAX } from '../../actors/storage/cache/record-memory.ts';
import { checkOption, checkOptions, required, whole } from '../../actors/support/options.ts';
import type { Application } from '../../machines/replication/application/application.ts';
import type { Follow, Followed, ReplicaStatus } from '../../machines/replication/sessions/client-messages.ts';
import type { Version } from '../../machines/replication/versions/application-versions.ts';
import {
  ENTRIES,
  type EntriesQuery,
  type EntryPage,
} from '../../machines/replication/watches/entry-pages.ts';
import { TimeoutError, type Unanswered } from '../errors.ts';
import { plainInput } from './application-data.ts';
import { BaseClient, type BaseClientDependencies } from './base-client.ts';
import { abortError, type CallKind, kindOf } from './call-group.ts';
import {
  ABORTABLE_WAIT_OPTIONS,
  type ClientOptions,
  EXECUTE_OPTIONS,
  type ExecuteOptions,
  QUERY_OPTIONS,
  type QueryOptions,
  WAIT_OPTIONS,
  WATCH_OPTIONS,
} from './client-options.ts';
import type { Gateway } from './gateway.ts';
import type { Accepted, CallOf, ResultOf } from './named-calls.ts';
import { ProgramLink, type ProgramLinkOptions } from './program-link.ts';
import { errorIn, Queries } from './queries.ts';
import { Requests } from './requests.ts';
import { Session } from './session.ts';
import { VERSION_IN_FORCE, waitForVersion } from './wait-for-version.ts';
import { endable, type Watch, type WatchOptions } from './watches/watch-events.ts';
import { Watches } from './watches/watches.ts';

const NO_OPTIONS: ExecuteOptions & QueryOptions = {};

/** Callbacks from a client to its cluster. */
export interface ClientDependencies extends BaseClientDependencies {
  readonly unanswered: Unanswered;
}

/** See {@link Client.servicesOf}. */
export interface ClientServices {
  readonly clock: Clock;
  readonly random: Random;
  /** Adds a function that `close` waits for while the client still works. It must not reject. */
  beforeClose(hook: () => Promise<void>): Cancel;
}

/** A query response that reflects the first `version` operations of the application. */
export interface VersionedAnswer<Answer> {
  readonly answer: Answer;
  readonly version: number;
}

/** The part of an application that operations need. As a property, unlike a method, `apply` has a strict parameter. */
interface Executed<Operation, Result> extends Pick<Application<NoInfer<Operation>>, 'name' | 'check'> {
  readonly apply: (operation: Operation, state: never) => Result;
}

/** The part of an application that queries need. */
interface Queried<Query, Answer>
  extends Pick<Application<never, unknown, NoInfer<Query>>, 'name' | 'checkQuery'> {
  readonly query: (query: Query, state: never) => Answer;
}

const COUNT = required(whole(0));
const WATCHED_KEY = required({
  expected: `a string of up to ${RECORD_KEY_BYTES_MAX} bytes in UTF-8`,
  accepts: (key) => isWellFormedString(key) && Buffer.byteLength(key) <= RECORD_KEY_BYTES_MAX,
});
const APPLICATION = required({
  expected: 'an application that the cluster runs, such as `kv`',
  accepts: (value) => typeof (value as { readonly name?: unknown } | null)?.name === 'string',
});

/**
 * A client of a Raft or Multi-Paxos cluster. Create one with `cluster.client()`.
 *
 * Each client has a session, which ensures that its operations are applied exactly once and in call order,
 * across crashes and leader changes. The client finds the leader and resends requests automatically.
 *
 * @example
 * ```ts
 * await using client = await cluster.client({ timeoutMs: 5_000 });
 * const store = openKeyValueStore(client);
 * await store.put('colour', 'blue');
 * ```
 */
export class Client extends BaseClient {
  readonly #gateway: Gateway;
  readonly #session: Session;
  #lastOperation: CallKind | undefined;
  #lastQuery: CallKind | undefined;
  readonly #queries: Queries;
  readonly #watches: Watches;
  readonly #closeHooks = new Set<() => Promise<void>>();
  #closing: Promise<unknown> | undefined;
  /** Requests addressed to a specific node. */
  readonly #requests: Requests<Followed | ReplicaStatus>;
  /** Links to replicated programs, each with the callback to run when it closes. */
  readonly #links = new Map<ProgramLink, () => void>();

  /**
   * Connects a client to an application's program, which runs on the leader. Calls `closed` when the client
   * closes.
   */
  static connect(client: Client, options: Omit<ProgramLinkOptions, 'name'>, closed: () => void): ProgramLink {
    client.assertOpen('a connection');
    const name = `${client.name}/${client.#links.size}`;
    const link = new ProgramLink(client.#gateway, { ...options, name });
    client.#links.set(link, closed);
    return link;
  }

  /** Returns what the client of a built-in application needs to run in the simulator too, and to close with the client. */
  static servicesOf(client: Client): ClientServices {
    return {
      clock: client.#gateway.steadyClock,
      random: client.#gateway.random,
      beforeClose(hook) {
        client.#closeHooks.add(hook);
        return () => void client.#closeHooks.delete(hook);
      },
    };
  }

  /** Makes a client send each operation until it is applied, even after its timeout. Scripts rely on that. */
  static persist(client: Client): Client {
    client.#session.isPersistent = true;
    return client;
  }

  /** Use `cluster.client()`. */
  constructor(name: string, gateway: Gateway, options: ClientOptions & ClientDependencies) {
    super(name, gateway, options);
    const { unanswered } = options;
    this.#gateway = gateway;
    this.#session = new Session(name, gateway, this.inFlightMax, unanswered);
    this.#queries = new Queries(name, gateway, unanswered);
    this.#requests = new Requests(gateway, name);
    this.#watches = new Watches(name, gateway);
    gateway.join(name, this.#session, this.#queries, this.#requests, this.#watches);
  }

  /** The number of operations that have not received a response. */
  get inFlight(): number {
    return this.#session.inFlight;
  }

  /**
   * Opens the client's session, and resolves once the cluster has registered it.
   *
   * @throws TimeoutError or NoQuorumError if the cluster does not respond in time.
   */
  async open(timeoutMs = Number.POSITIVE_INFINITY): Promise<void> {
    this.assertOpen('a session');
    return this.#session.open(timeoutMs);
  }

  /**
   * Applies an operation exactly once, and resolves with its result once it is durable on a majority of the
   * nodes.
   *
   * The client resends the operation until the cluster responds, the call times out, or its signal is aborted. Calling
   * `execute` again submits a second operation, unless both calls have the same `options.idempotencyKey`.
   *
   * @throws TimeoutError or NoQuorumError if no response arrives in time. The operation may have been
   * applied, or a copy that is in flight may still be applied, but never after a later operation of this client.
   * @throws GivenUpError if `options.signal` is aborted. If the operation was already sent, it may still be applied.
   * @throws OverloadedError if too many operations are in flight, or if the cluster cannot complete them before this one
   * would time out. The operation was not sent.
   * @throws RefusedError if the application rejected the operation.
   * @throws SessionExpiredError if the cluster has dropped the session. The outcome is unknown.
   * @throws ResultForgottenError if the operation was applied but its result is no longer available.
   */
  execute<Operations, Type extends keyof Operations>(
    application: Executed<NoInfer<CallOf<Operations>>, unknown> & { readonly operations: Operations },
    operation: { readonly type: Type } & NoInfer<CallOf<Operations, Type>>,
    options?: ExecuteOptions,
  ): Promise<Accepted<ResultOf<Operations, Type>>>;
  /**
   * Applies an operation of an application that has one `apply` for all operations. Resolves once the result is
   * durable on a majority of the nodes.
   *
   * @throws TimeoutError or NoQuorumError if no response arrives in time. The operation may still be applied, and
   * calling `execute` again submits a second one.
   * @throws RefusedError if the application rejected the operation.
   */
  execute<Operation, Result>(
    application: Executed<Operation, Result>,
    operation: NoInfer<Operation>,
    options?: ExecuteOptions,
  ): Promise<Accepted<Result>>;
  /**
   * Applies an operation of an application that is known only by name, or with an explicit result type. Resolves
   * once the result is durable on a majority of the nodes.
   *
   * @throws TimeoutError or NoQuorumError if no response arrives in time. The operation may still be applied, and
   * calling `execute` again submits a second one.
   * @throws RefusedError if the application rejected the operation.
   */
  execute<Operation, Result>(
    application: Pick<Application<Operation, Result>, 'name' | 'check'> &
      Partial<Executed<Operation, unknown>>,
    operation: NoInfer<Operation>,
    options?: ExecuteOptions,
  ): Promise<Accepted<Result>>;
  execute<Operation>(
    application: Pick<Application<Operation>, 'name' | 'check'>,
    operation: Operation,
    options?: ExecuteOptions,
  ): Promise<unknown> {
    // Neither this method nor `query` is async: a second promise would add a tenth to the client's cost per
    // operation.
    try {
      this.assertOpen('an operation');
      if (typeof application?.name !== 'string') checkOption(APPLICATION, application, 'application');
      checkOptions(EXECUTE_OPTIONS, options);
      application.check?.(operation);
      const { timeoutMs = this.timeoutMs, signal, idempotencyKey } = options ?? NO_OPTIONS;
      if (signal?.aborted) throw abortError(`an operation of ${application.name}`, signal, false);
      this.#lastOperation = kindOf(application, timeoutMs, this.#lastOperation, signal);
      return this.#session.execute(this.#lastOperation, operation, idempotencyKey);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Queries an application. The response is linearizable unless `options.consistency` is `'stale'`. Queries
   * change nothing, so they are always safe to retry.
   *
   * @throws TimeoutError or NoQuorumError if no response arrives in time.
   * @throws NoSuchNodeError instead, if `options.node` is not a node of the cluster.
   * @throws RefusedError if the application rejected the query.
   */
  query<Named, Type extends keyof Named>(
    application: Queried<NoInfer<CallOf<Named>>, unknown> & { readonly queries: Named },
    query: { readonly type: Type } & NoInfer<CallOf<Named, Type>>,
    options?: QueryOptions,
  ): Promise<Accepted<ResultOf<Named, Type>>>;
  /**
   * Queries an application that has one `query` for all queries. The response is linearizable unless
   * `options.consistency` is `'stale'`.
   *
   * @throws TimeoutError or NoQuorumError if no response arrives in time. The query is safe to retry.
   * @throws RefusedError if the application rejected the query.
   */
  query<Query, Answer>(
    application: Queried<Query, Answer>,
    query: NoInfer<Query>,
    options?: QueryOptions,
  ): Promise<Accepted<Answer>>;
  query<Query, Answer>(
    application: Queried<Query, Answer>,
    query: Query,
    options?: QueryOptions,
  ): Promise<Exclude<Answer, { readonly refused: string }>> {
    try {
      this.assertOpen('a query');
      if (typeof application?.name !== 'string') checkOption(APPLICATION, application, 'application');
      checkOptions(QUERY_OPTIONS, options);
      application.checkQuery?.(query);
      const {
        timeoutMs = this.timeoutMs,
        consistency = 'linearizable',
        node,
        signal,
      } = options ?? NO_OPTIONS;
      if (signal?.aborted) throw abortError(`a query to ${application.name}`, signal, false);
      this.#lastQuery = kindOf(application, timeoutMs, this.#lastQuery, signal);
      const answer =
        consistency === 'linearizable'
          ? this.#queries.askLinearizable(this.#lastQuery, query)
          : this.#queries.askStale(this.#lastQuery, query, node?.toString());
      return answer as Promise<Exclude<Answer, { readonly refused: string }>>;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Resolves once the application's `version` is in force in the cluster. During a rolling deploy, call it before you use an
   * operation or a query that the previous version lacks.
   *
   * @throws TimeoutError if another version is still in force after `options.timeoutMs`, which defaults to the client's.
   * @throws GivenUpError if `options.signal` is aborted.
   */
  async waitForVersion(
    application: Pick<Application, 'name' | 'version'>,
    options?: Pick<QueryOptions, 'timeoutMs' | 'signal'>,
  ): Promise<void> {
    checkOption(APPLICATION, application, 'application');
    checkOptions(ABORTABLE_WAIT_OPTIONS, options);
    const { timeoutMs = this.timeoutMs, signal } = options ?? NO_OPTIONS;
    const ask = (remainingMs: number): Promise<Version> =>
      this.query(VERSION_IN_FORCE, application.name, { timeoutMs: remainingMs, signal });
    await waitForVersion(application, ask, this.#gateway.clock, timeoutMs).catch((error: unknown) => {
      throw signal?.aborted
        ? abortError(`waiting for the version of ${application.name}`, signal, false)
        : error;
    });
  }

  /**
   * Yields the entries of an application's state whose keys start with `prefix`, and then every change to them, in order. The
   * watch continues across failovers, and has no timeout. If it cannot deliver some changes, it yields the entries again.
   * It ends when the client closes. An open watch contacts the nodes every second, so a simulation skips no idle time
   * meanwhile.
   *
   * @throws GivenUpError from the iterator, if `options.signal` is aborted.
   * @throws SynodError with the code `SYNOD_REPLICAS_DIFFER` from the iterator, if no majority agrees on the data.
   * @example
   * ```ts
   * const client = await cluster.client();
   * for await (const event of client.watch(kv, 'visits/')) console.log(event);
   * ```
   */
  watch<Value = unknown>(
    application: Pick<Application, 'name'>,
    prefix: string,
    options?: WatchOptions,
  ): Watch<Value> {
    checkOption(APPLICATION, application, 'application');
    checkOption(WATCHED_KEY, prefix, 'prefix');
    checkOptions(WATCH_OPTIONS, options);
    const range = { application: application.name, key: prefix, isPrefix: options?.exact !== true };
    const pages = { name: application.name + ENTRIES } as Queried<EntriesQuery, EntryPage>;
    return endable((signal) => {
      this.assertOpen('a watch');
      const limits = { signal, timeoutMs: Number.POSITIVE_INFINITY };
      return this.#watches.watch(range, (query) => this.query(pages, query, limits), signal) as Watch<Value>;
    }, options?.signal);
  }

  /**
   * Long-polls one node: runs the query there as soon as the application has applied more than `newerThan`
   * operations. To keep following the application, call again with the returned `version`.
   *
   * @returns The response and its version, or undefined if the node is down or stops.
   */
  follow<Named, Type extends keyof Named>(
    application: Queried<NoInfer<CallOf<Named>>, unknown> & { readonly queries: Named },
    query: { readonly type: Type } & NoInfer<CallOf<Named, Type>>,
    newerThan: number,
    node: number,
  ): Promise<VersionedAnswer<Accepted<ResultOf<Named, Type>>> | undefined>;
  /**
   * Long-polls one node with a query of an application that has one `query` for all queries.
   *
   * @returns The response and its version, or undefined if the node is down or stops.
   */
  follow<Query, Answer>(
    application: Queried<Query, Answer>,
    query: NoInfer<Query>,
    newerThan: number,
    node: number,
  ): Promise<VersionedAnswer<Accepted<Answer>> | undefined>;
  async follow<Query, Answer>(
    application: Queried<Query, Answer>,
    query: Query,
    newerThan: number,
    node: number,
  ): Promise<VersionedAnswer<Exclude<Answer, { readonly refused: string }>> | undefined> {
    this.assertOpen('following');
    checkOption(APPLICATION, application, 'application');
    checkOption(COUNT, newerThan, 'newerThan');
    checkOption(COUNT, node, 'node');
    const { name } = application;
    const { copy } = plainInput(name, 'a query', query);
    const response = await this.#requests.ask(
      String(node),
      (id): Follow => ({ type: 'follow', id, application: name, query: copy, newerThan }),
      'followed',
      Number.POSITIVE_INFINITY,
    );
    if (response === undefined) return undefined;
    const error = errorIn(name, response.answer);
    if (error !== undefined) throw error;
    const answer = response.answer[0] as Exclude<Answer, { readonly refused: string }>;
    return { answer, version: response.version };
  }

  /**
   * Asks a node whether it considers itself the leader.
   *
   * @throws TimeoutError if the node does not respond in time.
   */
  async leads(
    node: number,
    options: {
      /** Overrides the client's `timeoutMs` for this call. */
      readonly timeoutMs?: number;
    } = {},
  ): Promise<boolean> {
    this.assertOpen('a query');
    checkOption(COUNT, node, 'node');
    checkOptions(WAIT_OPTIONS, options);
    const { timeoutMs = this.timeoutMs } = options;
    const name = String(node);
    // Use a route rather than a fixed node, because a node that is down may start before the deadline.
    const status = await this.#requests.ask(
      () => name,
      (id) => ({ type: 'status', id }),
      'replicaStatus',
      timeoutMs,
    );
    this.assertOpen('a query');
    if (status === undefined) {
      const error = new TimeoutError(`a request to node ${name}`, timeoutMs);
      throw this.#gateway.outages.explain(error, timeoutMs, [name]);
    }
    return status.leader === name;
  }

  /** Resolves when this client has no operations in flight. */
  idle(): Promise<void> {
    return this.#session.idle();
  }

  /**
   * Releases the client's locks, and closes the client. Pending calls fail with `ClosedError`; operations already sent may
   * still apply.
   */
  override async close(): Promise<void> {
    if (this.#closeHooks.size > 0) this.#closing ??= this.#runCloseHooks();
    if (this.#closing !== undefined) await this.#closing;
    return super.close();
  }

  #runCloseHooks(): Promise<unknown> {
    const hooks = [...this.#closeHooks];
    this.#closeHooks.clear();
    return Promise.all(hooks.map((hook) => hook()));
  }

  protected endCalls(): void {
    // These were added while the client was waiting for the others.
    void this.#runCloseHooks();
    this.#watches.close();
    for (const [link, closed] of this.#links) {
      closed();
      link.close();
    }
    this.#session.close();
    this.#queries.close();
    this.#requests.close();
  }
}
