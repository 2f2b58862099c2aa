import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Envelope } from '../../core/address.ts';
import { CLIENTS, type Host, type HostHandlers, type LinkDirection } from '../../core/host.ts';
import type { NodeTally } from '../../core/inspection/tally.ts';
import type { ActorSelection, ActorView, NodeResponses } from '../../core/inspection/views.ts';
import type { ProgramReference } from '../../core/program.ts';
import { type Clock, type Random, seededRandom } from '../../core/world.ts';
import { OPEN_POLICY } from '../../network/identity/member-list.ts';
import { openTransport } from '../../network/transports/open-transport.ts';
import { freshSeed, realClock } from '../../platform/real-time.ts';
import { type Deferred, deferred } from '../../platform/worker-threads.ts';
import { BadOptionError, ClosedError, isSynodError, NoSuchNodeError } from '../../support/errors.ts';
import { clientsOfThisProcess } from '../members/member-host.ts';
import { memberThreadOptions } from '../members/member-threads.ts';
import { RemoteNodes } from '../members/remote-nodes.ts';
import { LinkTable } from '../threads/links/link-table.ts';
import type { ThreadHostOptions } from '../threads/thread-host-options.ts';
import { freeAddress, releaseAddress } from './free-address.ts';
import { ProcessIncarnation } from './process-incarnation.ts';
import type { NodeCalls } from './process-messages.ts';

export interface ProcessHostOptions
  extends Pick<
    ThreadHostOptions,
    'nodes' | 'flushesItself' | 'journalBytesMax' | 'memoryMbMax' | 'loadingMsMax'
  > {
  readonly program: ProgramReference;
  /** The name of the nodes' protocol, which is recorded in their data folders. */
  readonly protocol: string;
  /** The parent folder of the nodes' data folders. */
  readonly dataDir: string;
}

const CLUSTER = 'processes';
const TCP = { kind: 'tcp' } as const;
/** A process that asks for a reserved port by its number still gets it, so startup is retried with new ports. */
const ADDRESS_TRIES_MAX = 5;
const NO_HANDLERS: HostHandlers = { receive: () => {}, ended: () => {}, warn: () => {} };

/** A node's incarnation, and the state of the local clients' connection to it. */
interface NodeEntry {
  readonly incarnation: ProcessIncarnation;
  readonly connected: Deferred<void>;
  readonly disconnected: Deferred<void>;
  isRunning: boolean;
}

/**
 * Runs each node in its own local process, as if on a separate machine: nodes communicate only over sockets,
 * and a killed node exits as with `kill -9`. The IPC channels carry only control messages, such as injected
 * faults.
 */
export class ProcessHost implements Host {
  readonly clock: Clock = realClock;
  readonly random: Random = seededRandom(freshSeed());
  readonly clients = clientsOfThisProcess();
  readonly #options: ProcessHostOptions;
  readonly #addresses = new Map<string, string>();
  #members: readonly string[];
  #removed: readonly string[] = [];
  readonly #entries = new Map<string, NodeEntry>();
  readonly #links = new LinkTable();
  readonly #remote: RemoteNodes;
  /**
   * The number of unacknowledged `killAfter` calls. Client messages take another route and could overtake
   * these calls, so they wait.
   */
  #pendingKillAfters = 0;
  readonly #waiting: (() => void)[] = [];
  #handlers = NO_HANDLERS;
  #isOpen = false;
  #isDisposed = false;

  constructor(options: ProcessHostOptions) {
    this.#options = options;
    this.#members = options.nodes;
    const network = { cluster: CLUSTER, addresses: {}, clients: this.clients };
    this.#remote = new RemoteNodes({ ...network, own: undefined }, this, () => ({
      receive: (envelopes, from) => this.#handlers.receive(envelopes, from),
      started: (node) => this.#entries.get(node)?.connected.resolve(),
      ended: (node) => this.#entries.get(node)?.disconnected.resolve(),
      warn: (error) => this.#handlers.warn(error),
    }));
  }

  attach(handlers: HostHandlers): void {
    this.#handlers = handlers;
  }

  get nodes(): readonly string[] {
    return this.#members;
  }

  get former(): readonly string[] {
    return this.#removed;
  }

  async open(): Promise<void> {
    if (!this.#isOpen) this.#remote.open(openTransport(TCP, this, (error) => this.#handlers.warn(error)));
    this.#isOpen = true;
  }

  async add(node: string): Promise<void> {
    if (this.#members.includes(node)) throw new BadOptionError('node', node, 'a name that is not in use');
    this.#members = [...this.#members, node];
    try {
      await this.start([node]);
    } catch (reason) {
      await this.remove(node);
      throw reason;
    }
  }

  async remove(node: string): Promise<void> {
    if (!this.#members.includes(node)) return;
    await this.kill(node);
    this.#members = this.#members.filter((other) => other !== node);
    this.#removed = [...this.#removed, node];
    this.#links.forget(node);
    this.#remote.forget(node);
    this.#releaseAddresses([node]);
    await rm(join(this.#options.dataDir, node), { recursive: true, force: true });
  }

  async start(nodes: readonly string[]): Promise<void> {
    await this.open();
    const unknown = nodes.find((name) => !this.#members.includes(name));
    if (unknown !== undefined) throw new NoSuchNodeError(unknown, this.#members);
    const names = [...new Set(nodes)].filter((name) => !this.#entries.has(name));
    for (let tries = 1; ; tries++) {
      try {
        return await this.#start(names);
      } catch (reason) {
        const isTaken = isSynodError(reason) && reason.code === 'SYNOD_ADDRESS';
        if (!isTaken || tries === ADDRESS_TRIES_MAX) throw reason;
        this.#releaseAddresses(names);
      }
    }
  }

  async kill(node: string): Promise<void> {
    const entry = this.#entries.get(node);
    await entry?.incarnation.kill();
    await this.#retire(node, entry);
  }

  killAfter(node: string, count: number, types: readonly string[]): void {
    this.#pendingKillAfters += 1;
    // The node's thread handles calls in order, so the response to `tally` confirms that `killAfter` has
    // taken effect.
    const known = [this.#call(node, 'killAfter', node, count, types), this.#call(node, 'tally', node)];
    void Promise.all(known).finally(() => {
      this.#pendingKillAfters -= 1;
      if (this.#pendingKillAfters === 0) for (const send of this.#waiting.splice(0)) send();
    });
  }

  async link(a: string, b: string, connected: boolean): Promise<void> {
    await Promise.all([this.changeLink(a, b, { connected }), this.changeLink(b, a, { connected })]);
  }

  async changeLink(from: string, to: string, changes: Partial<LinkDirection>): Promise<void> {
    const [sender, receiver] = [from, to].map((end) => (end === CLIENTS ? this.clients : end)) as [
      string,
      string,
    ];
    this.#links.change(sender, receiver, changes);
    await Promise.all(
      [sender, receiver].map((end) => this.#call(end, 'changeLink', sender, receiver, changes)),
    );
  }

  send(node: string, envelopes: readonly Envelope[]): void {
    if (!this.#entries.get(node)?.isRunning) return;
    if (this.#pendingKillAfters === 0) {
      this.#remote.send(node, envelopes);
      return;
    }
    const kept = [...envelopes];
    this.#waiting.push(() => this.#remote.send(node, kept));
  }

  tally(node: string): Promise<NodeTally | undefined> {
    return this.#call(node, 'tally', node);
  }

  charts(node: string): Promise<NodeResponses['charts'] | undefined> {
    return this.#call(node, 'charts', node);
  }

  actors(node: string, selection?: ActorSelection): Promise<readonly ActorView[] | undefined> {
    return this.#call(node, 'actors', node, selection);
  }

  /** Not supported: inspection needs a single clock, and a thread that sees all frames. */
  inspect(): void {}

  /** Not supported, for the same reason as {@link inspect}. */
  trace(): () => void {
    return () => {};
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    await Promise.all(this.#members.map((node) => this.kill(node)));
    this.#remote.close();
    this.#releaseAddresses(this.#members);
  }

  #releaseAddresses(nodes: readonly string[]): void {
    for (const [node, address] of this.#addresses)
      if (nodes.includes(node)) {
        releaseAddress(address);
        this.#addresses.delete(node);
      }
  }

  async #start(names: readonly string[]): Promise<void> {
    for (const name of this.#members)
      if (!this.#addresses.has(name)) this.#addresses.set(name, await freeAddress());
    if (this.#isDisposed) {
      this.#releaseAddresses(this.#members);
      throw new ClosedError('starting nodes');
    }
    const entries = names.map((name) => this.#launch(name));
    try {
      const running = entries.map(({ incarnation }) => incarnation.call('start', [incarnation.name]));
      await Promise.race([
        Promise.all(running),
        Promise.all(entries.map(({ incarnation }) => incarnation.loaded)),
      ]);
      for (const { incarnation } of entries) incarnation.go();
      await Promise.all(running);
      for (const { incarnation, connected } of entries) {
        this.#remote.reach(incarnation.name, this.#addresses.get(incarnation.name)!);
        await Promise.race([connected.promise, incarnation.ended]);
      }
      const dead = entries.find(({ incarnation }) => incarnation.isOver);
      if (dead !== undefined) throw dead.incarnation.outcome.error;
      for (const entry of entries) entry.isRunning = true;
    } catch (reason) {
      await Promise.all(names.map((name) => this.kill(name)));
      throw reason;
    }
  }

  #launch(name: string): NodeEntry {
    const { dataDir, protocol, nodes: _, ...options } = this.#options;
    const addresses = Object.fromEntries(this.#addresses);
    const network = {
      cluster: CLUSTER,
      protocol,
      // This host manages the members itself.
      policy: OPEN_POLICY,
      joins: false,
      listen: addresses[name]!,
      addresses,
      transport: TCP,
    };
    const task = memberThreadOptions(name, {
      ...options,
      dataDir: join(dataDir, name),
      clients: clientsOfThisProcess(),
      network,
    });
    const incarnation = new ProcessIncarnation(task, (error) => this.#handlers.warn(error));
    const entry = { incarnation, connected: deferred(), disconnected: deferred(), isRunning: false };
    this.#entries.set(name, entry);
    for (const { from, to, direction } of this.#links.broken)
      if (from === name || to === name) void incarnation.call('changeLink', from, to, direction);
    void incarnation.ended.then(() => this.#noteEnded(entry));
    return entry;
  }

  async #noteEnded(entry: NodeEntry): Promise<void> {
    const { incarnation, isRunning } = entry;
    await this.#retire(incarnation.name, entry);
    if (isRunning && !incarnation.outcome.wasKilled)
      this.#handlers.ended(incarnation.name, incarnation.outcome.error);
  }

  /** Removes a stopped node once its connection has closed, at which point all its frames have arrived. */
  async #retire(name: string, entry: NodeEntry | undefined): Promise<void> {
    if (entry?.isRunning) await entry.disconnected.promise;
    if (this.#entries.get(name) === entry) this.#entries.delete(name);
  }

  /**
   * Calls a method in a node's process. Returns undefined if the node is not running, or exits before it
   * responds.
   */
  async #call<Method extends keyof NodeCalls>(
    node: string,
    method: Method,
    ...args: Parameters<NodeCalls[Method]>
  ): Promise<Awaited<ReturnType<NodeCalls[Method]>> | undefined> {
    const incarnation = this.#entries.get(node)?.incarnation;
    try {
      return await incarnation?.call(method, ...args);
    } catch (error) {
      if (incarnation?.isOver) return undefined;
      throw error;
    }
  }
}
