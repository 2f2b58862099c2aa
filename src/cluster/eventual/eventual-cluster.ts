import type { Host } from '../../../actors/core/host.ts';
import { NodeDiedError } from '../../../actors/support/errors.ts';
import { checkOption, checkOptions, optionsOf, required, whole } from '../../../actors/support/options.ts';
import type { EventualStatus } from '../../../machines/eventual/client-messages.ts';
import { SERVER_ID_LIMIT } from '../../../machines/eventual/versions/origin.ts';
import type { ClientOptions } from '../../client/client-options.ts';
import { CLIENT_RULES, WAIT_OPTIONS } from '../../client/client-options.ts';
import { EventualClient } from '../../client/eventual/eventual-client.ts';
import type { StoreValue } from '../../client/eventual/steps.ts';
import { WriteOrder } from '../../client/eventual/write-order.ts';
import { TimeoutError } from '../../errors.ts';
import { NodeGroup, type NodeGroupOptions } from '../node-group.ts';
import { RESTARTS_MAX } from '../restarter.ts';
import { areStable, EventualServers, MEMBERS_MS_MAX } from './eventual-servers.ts';

/** The role on each server that handles client requests. */
const CLIENT_ROLE = 'replica';
const READING = 'reading the entries';
/** The message types that carry writes between servers, or acknowledge them. */
export const EVENTUAL_MESSAGES: readonly string[] = ['entries', 'receipt', 'syncRequest', 'syncPiece'];

/** A server that neither responds nor refuses the connection delays the start for this long. */
const CONNECTING_MS_MAX = 1000;
const STABILIZE_MS_MAX = 60_000;

/** Options for {@link EventualCluster.client}. */
export interface EventualClientOptions extends ClientOptions {
  /** The server that the client connects to. */
  readonly node: number;
}

const SERVER_ID = required(whole(0, SERVER_ID_LIMIT - 1));
const CLIENT_OPTIONS = required(optionsOf<EventualClientOptions>({ ...CLIENT_RULES, node: SERVER_ID }));

/**
 * The status of one server. Fields other than `node` and `up` are undefined if the server is down or does not
 * respond.
 */
export interface EventualNodeStatus {
  readonly node: number;
  readonly up: boolean;
  /** The number of keys that have a visible value. */
  readonly keys: number | undefined;
  /** The number of tombstones (markers of deleted keys) that the server has not removed yet. */
  readonly tombstones: number | undefined;
  /** The number of this server's writes that some member has not acknowledged yet. */
  readonly unacknowledged: number | undefined;
  /** The servers that this server exchanges messages with directly. */
  readonly neighbours: readonly number[] | undefined;
  /** The servers that this server can reach, directly or through other servers. */
  readonly reachable: readonly number[] | undefined;
  /**
   * True if all reachable servers have acknowledged this server's writes, and it is not missing any write
   * that it knows of.
   */
  readonly isQuiet: boolean | undefined;
}

/** The result of `cluster.status()` for the eventually consistent store. */
export interface EventualClusterStatus {
  readonly protocol: 'eventual';
  readonly nodes: readonly EventualNodeStatus[];
  /** The links that are cut, as pairs of servers. */
  readonly cut: readonly (readonly [number, number])[];
}

/**
 * The servers of an eventually consistent store, with controls for fault injection. Every server accepts
 * writes at any time. Servers converge if they can reach each other, directly or through other servers.
 *
 * A server that fails is restarted with back-off. After `crash`, it stays down until it joins again.
 *
 * Create one with `createCluster`. `await using` (or `cluster.close()`) stops its threads and
 * closes its files.
 *
 * @example
 * await using cluster = await createCluster({ protocol: 'eventual', nodes: 3 });
 * const client = await cluster.client({ node: 0 });
 * await client.put('colour', 'blue');
 * await cluster.stabilize(); // now every server has the write
 */
export class EventualCluster extends NodeGroup {
  readonly protocol = 'eventual';
  readonly #order: WriteOrder;
  readonly #servers: EventualServers;
  /** Serializes the joins of new servers. */
  #joining: Promise<unknown> = Promise.resolve();

  /** Use `createCluster` instead, which also starts the servers. */
  constructor(host: Host, options: NodeGroupOptions = {}, afterwards?: () => Promise<void>) {
    super(host, CLIENT_ROLE, { restartsMax: RESTARTS_MAX, ...options }, afterwards);
    this.#order = new WriteOrder(this.gateway);
    this.#servers = new EventualServers(this.gateway);
  }

  /**
   * Starts all servers. If some fail to start, the cluster continues without them and calls `onNodeEnded` for
   * each.
   * @throws the error of a failed server if none can start.
   */
  start(): Promise<void> {
    return this.calls.run('starting the cluster', async () => {
      await this.host.open();
      const names = (this.host.own ?? this.host.nodes).filter((name) => !this.topology.isUp(name));
      const failures = await this.startNodes(names);
      await Promise.allSettled(this.topology.up.map((name) => this.restarted(name)));
      // A process that runs no server must wait for a remote one.
      if (this.host.own?.length === 0) await this.until(async () => this.topology.up.length > 0);
      // A client would otherwise find a server down whose connection is only a moment later than the first.
      if (this.host.own !== undefined) await this.untilAllTried(CONNECTING_MS_MAX);
      if (this.topology.up.length === 0) throw [...failures.values()][0] ?? this.lastFailure;
      for (const [name, failure] of failures) this.events.onNodeEnded?.(Number(name), failure);
    });
  }

  /**
   * Creates a client of one server, which may be up or down.
   * @throws SynodError `SYNOD_NO_SUCH_NODE` if the server does not exist.
   */
  client(clientOptions: EventualClientOptions): Promise<EventualClient> {
    return this.calls.run('creating a client', async () => {
      checkOptions(CLIENT_OPTIONS, clientOptions);
      const { node, ...options } = clientOptions;
      const server = this.nameOf(node);
      return this.makeClient(
        (name, closed) =>
          new EventualClient(name, this.gateway, {
            ...options,
            server,
            order: this.#order,
            nameOf: (other) => this.nameOf(other),
            closed,
          }),
      );
    });
  }

  /**
   * Adds a server with a new id, or restarts a stopped server from its data on disk. Restores any cut links
   * to the server, and resolves when it accepts writes.
   * @throws BadOptionError if the id is not a non-negative integer below 2^32.
   * @throws TimeoutError if a running server does not acknowledge the new member in time.
   */
  join(node: number): Promise<void> {
    return this.calls.run('joining a server', async () => {
      checkOption(SERVER_ID, node, 'node');
      const name = String(node);
      if (this.host.nodes.includes(name)) await this.restart(node);
      else await this.#add(name);
      const others = this.topology.up.filter(
        (other) => other !== name && !this.topology.isLinked(name, other),
      );
      await Promise.all(others.map((other) => this.connect(node, Number(other))));
    });
  }

  /** Returns the replication progress of each server, and the links that are cut. */
  status(): Promise<EventualClusterStatus> {
    return this.calls.run('reading the status', async () => {
      const reports = await this.#servers.observe(this.host.nodes);
      return {
        protocol: this.protocol,
        nodes: this.host.nodes.map((name) => {
          const report = reports.get(name);
          return {
            node: Number(name),
            up: this.topology.isUp(name),
            keys: report?.keys,
            tombstones: report?.tombstones,
            unacknowledged: report?.logEntries,
            neighbours: report?.neighbours,
            reachable: report?.reachable,
            isQuiet: report?.isQuiet,
          };
        }),
        cut: this.topology.cut.map(([a, b]) => [Number(a), Number(b)]),
      };
    });
  }

  /** Returns what one server reports, without asking the others; undefined if it is down or does not respond. */
  report(node: number): Promise<EventualStatus | undefined> {
    return this.calls.run('requesting a report', async () => {
      const name = this.nameOf(node);
      return (await this.#servers.observe([name])).get(name);
    });
  }

  /**
   * Waits until all running servers that can reach each other hold the same data and have nothing left to
   * exchange. Await your clients' writes first.
   * @throws TimeoutError if the servers have not converged after `timeoutMs` (60,000 by default).
   */
  stabilize(
    options: {
      /** How long to wait for convergence. Defaults to 60,000 ms. */
      readonly timeoutMs?: number;
    } = {},
  ): Promise<void> {
    return this.calls.run('stabilizing', async () => {
      checkOptions(WAIT_OPTIONS, options);
      const { timeoutMs = STABILIZE_MS_MAX } = options;
      const deadlineMs = this.host.clock.now() + timeoutMs;
      await this.until(async () => {
        if (areStable(await this.#servers.observe(this.topology.up), this.topology)) return true;
        if (this.host.clock.now() >= deadlineMs) throw new TimeoutError('stabilizing', timeoutMs);
        return false;
      });
    });
  }

  protected override get messageTypes(): readonly string[] {
    return EVENTUAL_MESSAGES;
  }

  /**
   * Iterates over the entries of a server, ordered by the UTF-8 bytes of their keys. Concurrent writes may or
   * may not be included.
   * @throws UnreachableError if the server is down, or goes down during the iteration.
   */
  entries(node: number): AsyncIterableIterator<[key: string, value: StoreValue]> {
    this.calls.assertOpen(READING);
    return this.#entriesOf(this.nameOf(node));
  }

  protected override async restarted(name: string): Promise<void> {
    // The server may have been down when others joined.
    await this.#servers.sendMembers(name, this.host.nodes);
    if (!this.topology.isUp(name))
      throw this.lastFailure ?? new NodeDiedError(name, 'it exited immediately after starting');
  }

  async *#entriesOf(name: string): AsyncIterableIterator<[key: string, value: StoreValue]> {
    const entries = this.#servers.entries(name);
    for (;;) {
      const next = await this.calls.run(READING, () => entries.next());
      if (next.done === true) return;
      yield next.value;
    }
  }

  #add(name: string): Promise<void> {
    const done = this.#joining.then(async () => {
      if (this.host.nodes.includes(name)) return this.restart(Number(name));
      const members = [...this.host.nodes, name];
      // The other servers must know the new member before its writes appear in a vector clock.
      const noted = await Promise.all(
        this.topology.up.map((other) => this.#servers.sendMembers(other, members)),
      );
      if (noted.includes(false)) throw new TimeoutError(`adding server ${name}`, MEMBERS_MS_MAX);
      await this.inTurn(name, async () => {
        await this.host.add(name);
        this.noteAdded(name);
        await this.ready(name);
      });
    });
    this.#joining = done.catch(() => {});
    return done;
  }
}
