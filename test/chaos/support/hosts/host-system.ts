import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { CLIENTS, type LinkDirection } from '../../../../actors/core/host.ts';
import { LinkTable } from '../../../../actors/hosts/threads/links/link-table.ts';
import type { BadLinkOptions, LinkEndpoint, LinkOptions } from '../../../../src/cluster/link-controls.ts';
import type { ProtocolName } from '../../../../src/cluster/protocols.ts';
import { checkExactlyOnceInOrder } from '../../../../src/protocols/replicated-log/invariants/exactly-once-in-order.ts';
import { checkLinearizability, History } from '../../../../src/tools/checks/index.ts';
import { difference, Violation } from '../../../../src/tools/simulation/violation.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { NODE, Processes } from '../../../src/cluster/members/processes.ts';
import type { ChaosSystem, ChaosSystemOptions } from '../chaos.ts';
import { ON_HOSTS } from '../fault-plan.ts';
import { assertOk, LIMITS } from '../judge.ts';
import type { Controls } from '../nemesis.ts';
import type { ClientRequest, ClientResponses, ClientSettings } from './messages.ts';
import type { Network } from './network.ts';

const HOSTS = 3;
const CLIENT_PROGRAM = nodeArguments(moduleBeside('./host-clients', import.meta.url));

/** A cluster in which each node runs on a separate host, next to a client process. */
export class HostSystem implements ChaosSystem {
  readonly cluster: HostControls;
  readonly faults = ON_HOSTS;
  readonly #clients: readonly HostClients[];
  #stopped: (() => void) | undefined;
  #results: readonly ClientResponses['stop'][] = [];

  private constructor(cluster: HostControls, clients: readonly HostClients[]) {
    this.cluster = cluster;
    this.#clients = clients;
  }

  static async start(
    protocol: ProtocolName,
    open: (count: number) => Promise<Network>,
    { seed, onNodeEnded }: ChaosSystemOptions,
  ): Promise<HostSystem> {
    const cluster = new HostControls(protocol, await open(HOSTS), onNodeEnded);
    const clients = cluster.nodes.map((host) => {
      const { members, network } = cluster;
      return new HostClients(network.prefixOf(host), { host, seed, members, insecure: true });
    });
    const system = new HostSystem(cluster, clients);
    try {
      await cluster.start();
      await Promise.all(clients.map((client) => client.ready));
      return system;
    } catch (error) {
      await system[Symbol.asyncDispose]();
      throw error;
    }
  }

  get counts(): Readonly<Record<string, number>> {
    const { operations } = this.#history;
    return {
      calls: operations.length,
      unknown: operations.filter(({ outcome }) => outcome === 'info').length,
    };
  }

  async work(): Promise<void> {
    const stopped = new Promise<void>((resolve) => {
      this.#stopped = resolve;
    });
    await Promise.all(this.#clients.map((clients) => clients.ask('begin')));
    await stopped;
    this.#results = await Promise.all(this.#clients.map((clients) => clients.ask('stop')));
  }

  stop(): void {
    this.#stopped?.();
  }

  async verify(): Promise<void> {
    assertOk('linearizable', checkLinearizability(this.#history, 'kv', LIMITS));
    const { entries, views } = await this.#clients[0]!.ask('look');
    const authors = this.#results.flatMap((done) => done.authors);
    checkExactlyOnceInOrder(entries, authors);
    const [view = '', another] = new Set(views);
    if (another !== undefined) throw new Violation('equal states', difference(view, another));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stop();
    await Promise.all(this.#clients.map((clients) => clients.end()));
    await this.cluster[Symbol.asyncDispose]();
  }

  /** The merged history of the clients of all hosts, in chronological order. */
  get #history(): History {
    const events = this.#results.flatMap((done) => done.events);
    return new History(events.sort((a, b) => (a.atNs < b.atNs ? -1 : 1)).map(({ event }) => event));
  }
}

/** Runs the node processes on their hosts, and injects faults into them. */
class HostControls implements Controls, AsyncDisposable {
  readonly nodes = Array.from({ length: HOSTS }, (_, host) => host);
  readonly network: Network;
  readonly #processes: Processes;
  readonly #links = new LinkTable();
  /** The latest crash, restart or move of each node. The next one waits for it. */
  readonly #changes = new Map<number, Promise<void>>();

  constructor(protocol: ProtocolName, network: Network, onNodeEnded: ChaosSystemOptions['onNodeEnded']) {
    this.network = network;
    this.#processes = new Processes({
      protocol,
      members: Object.fromEntries(this.nodes.map((host) => [host, network.addressOf(host)])),
      prefixOf: (host) => network.prefixOf(host),
      optionsOf: (host) => ({ insecure: true, listen: network.listenerOf(host) }),
      onEnded: (host) => onNodeEnded(host, undefined),
    });
  }

  get members(): Readonly<Record<number, string>> {
    return this.#processes.members;
  }

  async start(): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.#processes.start(node)));
  }

  crash(node: number): Promise<void> {
    return this.#enqueue(node, () => this.#processes.end(node, 'SIGKILL'));
  }

  restart(node: number): Promise<void> {
    return this.#enqueue(node, async () => {
      if (!this.#processes.isRunning(node)) this.#processes.launch(node);
    });
  }

  move(node: number): Promise<void> {
    return this.#enqueue(node, async () => {
      await this.#processes.end(node, 'SIGKILL');
      await this.network.move(node);
      this.#processes.members = { ...this.members, [node]: this.network.addressOf(node) };
      this.#processes.launch(node);
    });
  }

  async freeze(node: number): Promise<void> {
    this.#processes.signal(node, 'SIGSTOP');
  }

  async thaw(node: number): Promise<void> {
    this.#processes.signal(node, 'SIGCONT');
  }

  connect(a: LinkEndpoint, b: LinkEndpoint, options?: LinkOptions): Promise<void> {
    return this.#change(a, b, { connected: true }, options);
  }

  disconnect(a: LinkEndpoint, b: LinkEndpoint, options?: LinkOptions): Promise<void> {
    return this.#change(a, b, { connected: false }, options);
  }

  degrade(
    a: LinkEndpoint,
    b: LinkEndpoint,
    { lossProbability = 0, delayMs = 0, ...options }: BadLinkOptions = {},
  ): Promise<void> {
    return this.#change(a, b, { lossProbability, delayMs }, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#processes[Symbol.asyncDispose]();
    await this.network[Symbol.asyncDispose]();
  }

  async #change(
    a: LinkEndpoint,
    b: LinkEndpoint,
    changes: Partial<LinkDirection>,
    { oneWay = false }: LinkOptions = {},
  ): Promise<void> {
    // Clients run on the hosts, so they have no links of their own.
    if (a === CLIENTS || b === CLIENTS) return;
    this.#links.change(String(a), String(b), changes);
    if (!oneWay) this.#links.change(String(b), String(a), changes);
    await this.network.set(this.#links);
  }

  #enqueue(node: number, work: () => Promise<void>): Promise<void> {
    const done = (this.#changes.get(node) ?? Promise.resolve()).then(work);
    this.#changes.set(node, done);
    return done;
  }
}

/** The child process that runs the clients of one host. */
class HostClients {
  readonly ready: Promise<unknown>;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(prefix: readonly string[], settings: ClientSettings) {
    const [file, ...args] = [...prefix, ...NODE, ...CLIENT_PROGRAM, JSON.stringify(settings)];
    this.#child = spawn(file!, args, {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced',
    });
    this.#exited = once(this.#child, 'close');
    this.ready = this.#next();
    this.ready.catch(() => {});
  }

  ask<Name extends ClientRequest>(request: Name): Promise<ClientResponses[Name]> {
    this.#child.send(request);
    return this.#next() as Promise<ClientResponses[Name]>;
  }

  async end(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  async #next(): Promise<unknown> {
    const exited = this.#exited.then(() => {
      throw new Error('the client process of a host has exited');
    });
    const [response] = (await Promise.race([once(this.#child, 'message'), exited])) as [unknown];
    return response;
  }
}
