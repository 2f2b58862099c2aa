import { CLIENTS } from '../../../../actors/core/host.ts';
import { SynodError } from '../../../../actors/support/errors.ts';
import type { EventualClient } from '../../../client/eventual/eventual-client.ts';
import type { StoreValue } from '../../../client/eventual/steps.ts';
import type { EventualCluster } from '../../../cluster/eventual/eventual-cluster.ts';
import type { LinkEndpoint } from '../../../cluster/link-controls.ts';
import { hasCode } from '../errors.ts';
import type { Environment, ScenarioRun } from '../grammar.ts';
import { creatorIn } from '../open-cluster.ts';
import { sleepIn } from '../script-clock.ts';
import { type FaultTarget, ScriptFaults } from '../script-faults.ts';
import type { Connection } from './eventual-ids.ts';

/** The part of a store client that scripts use. */
export type StoreClient = Pick<EventualClient, 'moveTo' | 'leave' | 'put' | 'delete' | 'get'>;

/** The part of a cluster that scripts use. */
export interface StoreSystem
  extends Pick<
    EventualCluster,
    | 'nodes'
    | 'isUp'
    | 'join'
    | 'crash'
    | 'restart'
    | 'connect'
    | 'disconnect'
    | 'crashBefore'
    | 'crashAfter'
    | 'stabilize'
    | 'entries'
    | 'status'
    | typeof Symbol.asyncDispose
  > {
  client(options: { readonly node: number }): Promise<StoreClient>;
}

/** Options for running a script against the eventually consistent store. */
export interface EventualRunOptions {
  /** Starts the first server of a script. */
  open(server: number, environment: Environment): Promise<StoreSystem>;
  /** Maximum number of puts and deletes in flight. With 1, each write waits for the previous one. */
  readonly inFlightMax?: number;
}

const IN_FLIGHT_MAX = 4096;

/** Error codes that a script prints as `ERR_CONN`. */
const LOST_CONNECTION = ['SYNOD_UNREACHABLE', 'SYNOD_UNKNOWN_OUTCOME', 'SYNOD_TIMEOUT'];

/** A script's client and the id of its server, which may not exist yet. */
interface ScriptClient {
  server: number | undefined;
  client: StoreClient | undefined;
}

/**
 * The state of a running script for the eventually consistent store.
 *
 * Puts print nothing, so many can be in flight. The puts of one client are applied in order, and so are those of all
 * clients of one server, unless a frame is lost. Puts on different servers can overtake each other. A command that
 * prints, or that changes a link or a server, first waits until all puts are on disk.
 */
export class EventualRun implements ScenarioRun {
  readonly faults = new ScriptFaults(() => this.#faultTarget(), {
    beforeChange: () => this.writesDone(),
    beforeCountdown: () => this.stabilize(),
  });
  readonly #environment: Environment;
  readonly #open: EventualRunOptions['open'];
  readonly #inFlightMax: number;
  readonly #clients = new Map<number, ScriptClient>();
  #system: StoreSystem | undefined;
  #inFlight = 0;
  #waiters: { readonly below: number; readonly resolve: () => void }[] = [];
  #failure: { readonly cause: unknown } | undefined;

  constructor(environment: Environment, { open, inFlightMax = IN_FLIGHT_MAX }: EventualRunOptions) {
    this.#environment = environment;
    this.#open = open;
    this.#inFlightMax = inFlightMax;
  }

  async joinServer(id: number): Promise<void> {
    await this.writesDone();
    if (this.#system === undefined) this.#system = await this.#open(id, this.#environment);
    else await this.#system.join(id);
    for (const [client, { server }] of this.#clients) if (server === id) await this.#attach(client, id);
  }

  async connectClient(id: number, server: number): Promise<void> {
    await this.writesDone();
    await this.#attach(id, server);
  }

  async createConnection(link: Connection): Promise<void> {
    if (link.between === 'servers') await this.faults.setLink(link.a, link.b, true);
    else await this.connectClient(link.client, link.server);
  }

  async breakConnection(link: Connection): Promise<void> {
    if (link.between === 'servers') return this.faults.setLink(link.a, link.b, false);
    await this.writesDone();
    const client = this.#clients.get(link.client);
    if (client?.server !== link.server) return;
    client.server = undefined;
    await client.client?.leave();
  }

  async stabilize(): Promise<void> {
    await this.writesDone();
    await this.#system?.stabilize();
  }

  async printStore(id: number): Promise<void> {
    await this.writesDone();
    const system = this.#system;
    if (system === undefined || !this.#isUp(id)) {
      this.#environment.warn(new Error(`cannot print the store: server ${id} is not running`));
      return;
    }
    for await (const [key, value] of system.entries(id)) this.#environment.print(`${key}:${show(value)}`);
  }

  put(id: number, key: string, value: string): void | Promise<void> {
    return this.#write(id, key, (client) => client.put(key, value));
  }

  delete(id: number, key: string): void | Promise<void> {
    return this.#write(id, key, (client) => client.delete(key));
  }

  async get(id: number, key: string): Promise<void> {
    await this.writesDone();
    this.#environment.print(`${key}:${await this.#read(id, key)}`);
  }

  async sleep(ms: number): Promise<void> {
    if (this.faults.isReachable) await this.writesDone();
    await sleepIn(this.#environment, ms);
  }

  /** Waits until all writes are on disk. @throws the error of the first failed write. */
  async writesDone(): Promise<void> {
    this.faults.assertReachable();
    if (this.#inFlight > 0) await this.#below(1);
    // At a prompt, the run continues after a failure.
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) throw failure.cause;
  }

  async describe(): Promise<string> {
    const status = await this.#system?.status();
    if (status === undefined) return 'nothing started';
    const up = status.nodes.filter((node) => node.up).map(({ node, keys }) => `${node}: ${keys ?? '?'} keys`);
    const cut = status.cut.map(([a, b]) => `${a}-${b}`);
    return [`up ${up.join(', ')}`, ...(cut.length > 0 ? [`cut ${cut.join(' ')}`] : [])].join('; ');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      // Wait for the script's final puts, which may still print `ERR_CONN`.
      if (!this.#environment.signal.aborted) await this.#below(1);
    } finally {
      await this.#system?.[Symbol.asyncDispose]();
    }
  }

  /** A script may crash or disconnect a server that has not joined yet, which has no effect. */
  #faultTarget(): FaultTarget {
    const systemOf = (id: number): StoreSystem => {
      if (this.#has(id)) return this.#system!;
      throw new SynodError('SYNOD_NO_SUCH_NODE', `server ${id} has never run. Start it with "join ${id}"`);
    };
    const systemWith = (...ends: readonly LinkEndpoint[]): StoreSystem | undefined =>
      ends.every((end) => end === CLIENTS || this.#has(end)) ? this.#system : undefined;
    return {
      crash: async (id) => systemWith(id)?.crash(id),
      restart: (id) => systemOf(id).restart(id),
      disconnect: async (a, b, options) => systemWith(a, b)?.disconnect(a, b, options),
      connect: async (a, b, options) => systemWith(a, b)?.connect(a, b, options),
      crashBefore: (id, message) => systemOf(id).crashBefore(id, message),
      crashAfter: (id, message) => systemOf(id).crashAfter(id, message),
    };
  }

  #has(server: number): boolean {
    return this.#system?.nodes.includes(server) ?? false;
  }

  #isUp(server: number): boolean {
    return this.#has(server) && (this.#system?.isUp(server) ?? false);
  }

  async #attach(id: number, server: number): Promise<void> {
    const known = this.#clients.get(id) ?? { server, client: undefined };
    known.server = server;
    this.#clients.set(id, known);
    if (!this.#has(server)) await known.client?.leave();
    else if (known.client !== undefined) await known.client.moveTo(server);
    else known.client = await this.#system?.client({ node: server });
  }

  /** Returns the client if its server is up. */
  #connected(id: number): StoreClient | undefined {
    const { server, client } = this.#clients.get(id) ?? {};
    return server !== undefined && this.#isUp(server) ? client : undefined;
  }

  #write(id: number, key: string, begin: (client: StoreClient) => Promise<void>): void | Promise<void> {
    const client = this.#connected(id);
    if (client === undefined) return this.#environment.print(`${key}:ERR_CONN`);
    this.#inFlight += 1;
    begin(client).then(
      () => this.#noteDone(),
      (cause: unknown) => {
        if (hasCode(cause, LOST_CONNECTION)) this.#environment.print(`${key}:ERR_CONN`);
        else this.#failure ??= { cause };
        this.#noteDone();
      },
    );
    if (this.#inFlight >= this.#inFlightMax) return this.#below(Math.max(1, this.#inFlightMax / 2));
  }

  async #read(id: number, key: string): Promise<string> {
    try {
      const client = this.#connected(id);
      if (client === undefined) return 'ERR_CONN';
      const value = await client.get(key);
      return value === undefined ? 'ERR_KEY' : show(value);
    } catch (error) {
      if (hasCode(error, ['SYNOD_DEPENDENCY'])) return 'ERR_DEP';
      if (hasCode(error, LOST_CONNECTION)) return 'ERR_CONN';
      throw error;
    }
  }

  #noteDone(): void {
    this.#inFlight -= 1;
    const ready = this.#waiters.filter(({ below }) => this.#inFlight < below);
    if (ready.length === 0) return;
    this.#waiters = this.#waiters.filter(({ below }) => this.#inFlight >= below);
    for (const { resolve } of ready) resolve();
  }

  #below(below: number): Promise<void> {
    if (this.#inFlight < below) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push({ below, resolve }));
  }
}

function show(value: StoreValue): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Starts the cluster for a script with a single server. */
export const openStore: EventualRunOptions['open'] = (server, placement) =>
  creatorIn(placement)({ protocol: 'eventual', nodes: [server] });
