import type { Duplex } from 'node:stream';
import { isClients } from '../../core/host.ts';
import type { Clock, Random } from '../../core/world.ts';
import { freshId } from '../../platform/real-time.ts';
import { microtask } from '../../platform/real-timers.ts';
import { AddressError, isSynodError, NotReachedError } from '../../support/errors.ts';
import { DistinctWarnings } from '../distinct-warnings.ts';
import { Retries } from '../retries.ts';
import { isFirst, MessageSocket } from './message-socket.ts';
import { NatsConnector, type NatsSettings } from './nats-connector.ts';
import type { NatsConnection, NatsMessage, NatsSubscription } from './nats-library.ts';
import type { Transport, TransportHandlers } from './transport.ts';

/** How long to wait for a response from another process that already runs this node. */
const CLAIM_MS = 1000;
/** The names of the library's errors for rejected credentials. */
const REFUSALS: ReadonlySet<string> = new Set(['AuthorizationError', 'UserAuthenticationExpiredError']);
/** Matches the connection id in a subject. */
const ID = /[0-9a-f]{8}-[0-9a-f-]{27}/;
const EMPTY = new Uint8Array(0);

/**
 * Carries connections through a NATS server. The address of a node is a subject, `synod.CLUSTER.NODE`, with
 * these subtopics:
 *
 *   node.ID, client.ID   data from the node or the clients that opened connection ID
 *   reply.ID             data sent back to them
 *   claim                answered by the process that runs the node
 *
 * A NATS account can therefore restrict clients to acting only as clients.
 */
export class NatsTransport implements Transport {
  readonly #settings: NatsSettings;
  readonly #world: { readonly clock: Clock; readonly random: Random };
  readonly #warnings: DistinctWarnings;
  readonly #connector: NatsConnector;
  readonly #retries: Retries;
  /**
   * The first connection attempt. Resolves with an error if the server rejects this process's credentials.
   */
  readonly #firstAttempt: Promise<Error | undefined>;
  #connection: NatsConnection | undefined;
  #isClosed = false;
  /** Callbacks that are waiting for a connection to a server. */
  readonly #waiting = new Set<(connection: NatsConnection) => void>();
  /** Dialed and accepted sockets, by their inbound subject. */
  readonly #sockets = new Map<string, MessageSocket>();
  #serve: ((connection: NatsConnection) => void) | undefined;

  constructor(
    settings: NatsSettings,
    world: { readonly clock: Clock; readonly random: Random },
    warn: (error: Error) => void,
  ) {
    this.#settings = settings;
    this.#world = world;
    this.#warnings = new DistinctWarnings(world.clock, warn);
    this.#connector = new NatsConnector(settings, (error) => this.#report(error));
    this.#retries = new Retries(world, () => void this.#connect());
    this.#firstAttempt = this.#connect();
  }

  dial(address: string, from: string, ready: (isNode: boolean) => void): Duplex | undefined {
    if (!isSubject(address)) return undefined;
    const id = freshId();
    const inbound = `${address}.reply.${id}`;
    const socket = new MessageSocket();
    this.#sockets.set(inbound, socket);
    const open = (connection: NatsConnection) => {
      if (socket.destroyed) return;
      const subscription = connection.subscribe(inbound, {
        callback: (error, { data }) => {
          if (error === null) socket.receive(data);
          else socket.destroy(error);
        },
      });
      const outbound = `${address}.${isClients(from) ? 'client' : 'node'}.${id}`;
      this.#open(socket, connection, { inbound, outbound, subscription });
      // The server's account permissions decide who may act as a node.
      ready(true);
    };
    socket.once('close', () => {
      this.#waiting.delete(open);
      this.#forget(inbound);
    });
    this.#whenConnected(open);
    return socket;
  }

  /**
   * Starts accepting connections. If no server is reachable yet, listening starts as soon as one is.
   * @throws AddressError if another process has this address; NotReachedError if the server rejects the
   * credentials.
   */
  async listen(address: string, { accept }: TransportHandlers): Promise<void> {
    const refusal = await this.#firstAttempt;
    if (refusal !== undefined) throw refusal;
    const claim = `${address}.claim`;
    // The library's default reply subject, `_INBOX.*`, is outside of what a node's account needs to allow.
    const reply = `${address}.reply.${freshId()}`;
    const claimed = this.#connection?.request(claim, EMPTY, { timeout: CLAIM_MS, noMux: true, reply });
    const isTaken = await claimed?.then(
      () => true,
      () => false,
    );
    if (isTaken === true) {
      const remedy = 'Stop that process, or use a different node number or cluster name';
      throw new AddressError(address, new Error('another process runs this node'), remedy);
    }
    this.#serve = (connection) => {
      connection.subscribe(claim, { callback: (error, message) => error === null && message.respond() });
      for (const kind of ['node', 'client'])
        connection.subscribe(`${address}.${kind}.*`, {
          // A queue group delivers each message only once, even if two processes do run this node.
          queue: 'synod',
          callback: (error, message) => {
            if (error === null) this.#receive(address, kind, message, accept);
          },
        });
    };
    if (this.#connection !== undefined) this.#serve(this.#connection);
    if (!this.#isClosed) this.#connector.certificates?.watch(this.#world.clock);
  }

  close(): void {
    this.#isClosed = true;
    this.#retries.cancel();
    this.#connector.certificates?.close();
    this.#closeWhenIdle();
  }

  #receive(
    address: string,
    kind: string,
    { subject, data }: NatsMessage,
    accept: TransportHandlers['accept'],
  ): void {
    const known = this.#sockets.get(subject);
    const connection = this.#connection;
    if (known !== undefined || connection === undefined || this.#isClosed) {
      known?.receive(data);
      return;
    }
    const outbound = `${address}.reply.${subject.slice(subject.lastIndexOf('.') + 1)}`;
    if (!isFirst(data)) {
      // The message belongs to a connection with a previous process of this node.
      if (data.length > 0) connection.publish(outbound, EMPTY);
      return;
    }
    const socket = new MessageSocket();
    this.#sockets.set(subject, socket);
    this.#open(socket, connection, { inbound: subject, outbound, subscription: undefined });
    socket.once('close', () => this.#forget(subject));
    accept(socket, { name: subject, mayBeNode: kind === 'node' });
    socket.receive(data);
  }

  #open(
    socket: MessageSocket,
    connection: NatsConnection,
    {
      inbound,
      outbound,
      subscription,
    }: {
      readonly inbound: string;
      readonly outbound: string;
      readonly subscription: NatsSubscription | undefined;
    },
  ): void {
    socket.open({
      messageBytesMax: connection.info!.max_payload,
      // If there is no subscriber, the server replies with an empty message.
      publish: (message) => {
        if (!connection.isClosed()) connection.publish(outbound, message, { reply: inbound });
      },
      flush: () => connection.flush(),
      closed: () => subscription?.unsubscribe(),
    });
  }

  #forget(inbound: string): void {
    this.#sockets.delete(inbound);
    this.#closeWhenIdle();
  }

  #closeWhenIdle(): void {
    if (this.#isClosed && this.#sockets.size === 0) void this.#connection?.drain().catch(() => {});
  }

  #whenConnected(use: (connection: NatsConnection) => void): void {
    this.#waiting.add(use);
    const connection = this.#connection;
    if (connection !== undefined) microtask(() => this.#handOver(connection));
  }

  #handOver(connection: NatsConnection): void {
    for (const use of this.#waiting) {
      this.#waiting.delete(use);
      use(connection);
    }
  }

  /**
   * Tries each server, starting at a random one. Returns an error if no connection succeeds and a server
   * rejected the credentials.
   */
  async #connect(): Promise<Error | undefined> {
    const { servers } = this.#settings;
    const first = this.#world.random.integer(0, servers.length - 1);
    const failures: Error[] = [];
    const tlsFailures: Error[] = [];
    let connection: NatsConnection | undefined;
    for (const server of [...servers.slice(first), ...servers.slice(0, first)]) {
      try {
        connection = await this.#connector.connect(server);
        break;
      } catch (error) {
        (isSynodError(error) ? tlsFailures : failures).push(error as Error);
      }
      if (this.#isClosed) break;
    }
    const refusal = failures.find(({ name }) => REFUSALS.has(name));
    const reason = refusal ?? failures.at(-1);
    if (connection === undefined && reason !== undefined) this.#report(this.#notReached(reason));
    // Reported last, because the last warning becomes the cause of a failed `connectCluster`.
    for (const failure of tlsFailures) this.#report(failure);
    if (connection === undefined) {
      if (!this.#isClosed) this.#retries.later();
      return refusal && this.#notReached(refusal);
    }
    if (this.#isClosed && this.#sockets.size === 0) {
      await connection.close();
      return undefined;
    }
    this.#connection = connection;
    this.#retries.succeeded();
    void connection.closed().then((reason) => this.#lost(reason));
    void this.#reportErrors(connection);
    this.#serve?.(connection);
    this.#handOver(connection);
    return undefined;
  }

  /** Reports the errors that the server sends on an open connection. */
  async #reportErrors(connection: NatsConnection): Promise<void> {
    for await (const { type, error } of connection.status()) {
      if (type === 'error' && error !== undefined) this.#report(this.#serverErrorOf(error));
    }
  }

  #serverErrorOf(error: Error): Error {
    const cause = new Error(error.message.replace(ID, '*'));
    if (error.name === 'PermissionViolationError')
      return new NotReachedError('a NATS subject', "allow it in this user's permissions", cause);
    if (/maximum subscriptions/i.test(error.message))
      return new NotReachedError(
        'a NATS subject',
        'raise max_subscriptions for the NATS server or the account',
        cause,
      );
    return this.#notReached(error);
  }

  #lost(reason: Error | undefined): void {
    this.#connection = undefined;
    const error = reason ?? new Error('the connection to the NATS server was closed');
    for (const socket of this.#sockets.values()) socket.destroy(error);
    if (this.#isClosed) return;
    // A new outage is reported even if its cause is the same as that of the last one.
    this.#warnings.reset();
    this.#report(this.#notReached(error));
    this.#retries.later();
  }

  #notReached(reason: Error): Error {
    // The library has one class for wrong credentials and for a login that was too slow.
    const isRefused = REFUSALS.has(reason.name) && !/timeout/i.test(reason.message);
    const remedy = isRefused ? 'give this process credentials that the server accepts' : undefined;
    return new NotReachedError(`the NATS server at ${this.#settings.servers.join(', ')}`, remedy, reason);
  }

  #report(error: Error): void {
    if (!this.#isClosed) this.#warnings.report(error);
  }
}

/** Returns whether an address has the form `synod.CLUSTER.NODE`, without wildcards. */
function isSubject(address: string): boolean {
  return /^synod\.[^\s.*>]+\.[^\s.*>]+$/.test(address);
}
