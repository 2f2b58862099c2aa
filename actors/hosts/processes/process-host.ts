import type { Envelope } from '../../core/address.ts';
import { CLIENTS, type Host, type HostHandlers, type LinkDirection } from '../../core/host.ts';
import type { ProbeReference } from '../../core/inspection/probe.ts';
import type { NodeTally } from '../../core/inspection/tally.ts';
import type { TraceRecord } from '../../core/inspection/trace.ts';
import type { ActorSelection, ActorView, NodeResponses } from '../../core/inspection/views.ts';
import { type Clock, pause, type Random, seededRandom } from '../../core/world.ts';
import { OPEN_POLICY } from '../../network/identity/member-list.ts';
import { openTransport, type TransportSettings } from '../../network/transports/open-transport.ts';
import { freshId, freshSeed, realClock } from '../../platform/real-time.ts';
import { type Deferred, deferred } from '../../platform/worker-threads.ts';
import {
  BadOptionError,
  ClosedError,
  isSynodError,
  NoSuchNodeError,
  type SynodError,
} from '../../support/errors.ts';
import { clientsOfThisProcess } from '../members/member-host.ts';
import { RemoteNodes } from '../members/remote-nodes.ts';
import { brokenLinks, linkEventsOf } from '../threads/host-trace.ts';
import { LinkTable } from '../threads/links/link-table.ts';
import type { ThreadHostOptions } from '../threads/thread-host-options.ts';
import { type MissingConnection, startErrorAt, unreachedError, warningAt } from './host-errors.ts';
import type { Launcher, NodePlace } from './launcher.ts';
import { ProcessIncarnation } from './process-incarnation.ts';
import type { NodeCalls } from './process-messages.ts';

export interface ProcessHostOptions extends Pick<ThreadHostOptions, 'nodes' | 'program' | 'flushesItself'> {
  /** The name of the nodes' protocol, which is recorded in their data folders. */
  readonly protocol: string;
  /** The host closes it. */
  readonly launcher: Launcher;
  /** How the clients connect to the nodes. */
  readonly transport: TransportSettings;
}

/** How long a node on another machine may stay unconnected. That exceeds one handshake, whose failure gives the reason. */
const CONNECT = { msMax: 8000, pollMs: 20, responseMsMax: 1000 };
/** A process that asks for a reserved port by its number still gets it, so startup is retried with new ports. */
const ADDRESS_TRIES_MAX = 5;
const NO_HANDLERS: HostHandlers = { receive: () => {}, ended: () => {}, warn: () => {} };

/** A node's incarnation, and the state of the local clients' connection to it. */
interface NodeEntry {
  readonly incarnation: ProcessIncarnation;
  readonly connected: Deferred<void>;
  disconnected: Deferred<void>;
  /** Resolves when the handlers know of the incarnation's end. */
  readonly reported: Promise<void>;
  isRunning: boolean;
}

/**
 * Runs each node in a process of its own, on this machine or on others. Nodes communicate only over sockets, and a
 * killed node exits as with `kill -9`. The launcher carries only control messages, such as injected faults.
 */
export class ProcessHost implements Host {
  readonly clock: Clock = realClock;
  readonly random: Random = seededRandom(freshSeed());
  readonly clients = clientsOfThisProcess();
  readonly #options: ProcessHostOptions;
  /** Unique, so that the nodes reject those of another master that uses the same machines. */
  readonly #cluster = `processes-${freshId()}`;
  readonly #places = new Map<string, NodePlace>();
  /** The nodes whose connections have worked once. A later outage is part of the experiment. */
  readonly #proven = new Set<string>();
  readonly #tracers = new Set<(record: TraceRecord) => void>();
  /** The last warning about TLS from each node. The key of the master is undefined. */
  readonly #tlsErrors = new Map<string | undefined, SynodError>();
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
  #opening: Promise<void> | undefined;
  #isDisposed = false;

  constructor(options: ProcessHostOptions) {
    this.#options = options;
    this.#members = options.nodes;
    const network = { cluster: this.#cluster, addresses: {}, clients: this.clients };
    this.#remote = new RemoteNodes({ ...network, own: undefined }, this, () => ({
      receive: (envelopes, from) => this.#handlers.receive(envelopes, from),
      started: (node) => this.#noteConnected(this.#entries.get(node)),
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

  get removedNodes(): readonly string[] {
    return this.#removed;
  }

  addressOf(node: string): string | undefined {
    return this.#places.get(node)?.address;
  }

  open(): Promise<void> {
    const { launcher, transport } = this.#options;
    this.#opening ??= launcher
      .open()
      .then(() => this.#remote.open(openTransport(transport, this, this.#warn)));
    return this.#opening;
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
    this.#places.delete(node);
    this.#proven.delete(node);
    await this.#options.launcher.remove(node);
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
        for (const name of names) this.#places.delete(name);
      }
    }
  }

  async kill(node: string): Promise<void> {
    const entry = this.#entries.get(node);
    await entry?.incarnation.kill();
    await this.#retire(node, entry);
  }

  async fail(node: string, cause: Error): Promise<void> {
    const entry = this.#entries.get(node);
    await this.#call(node, 'fail', node, cause);
    await entry?.reported;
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
    for (const event of linkEventsOf(from, to, changes, this.#links.direction(sender, receiver)))
      for (const listener of this.#tracers) listener({ atMs: this.clock.now(), ...event });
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

  probe(node: string, probe: ProbeReference): Promise<unknown> {
    return this.#call(node, 'probe', node, probe);
  }

  /** Not supported: inspection needs a single clock, and a thread that sees all frames. */
  inspect(): void {}

  /** Reports only the links, for the same reason as {@link inspect}. */
  trace(listener: (record: TraceRecord) => void): () => void {
    const nameOf = (end: string): string => (end === this.clients ? CLIENTS : end);
    const links = this.#links.broken.map((link) => ({
      ...link,
      from: nameOf(link.from),
      to: nameOf(link.to),
    }));
    for (const event of brokenLinks(links)) listener({ atMs: this.clock.now(), ...event });
    this.#tracers.add(listener);
    return () => this.#tracers.delete(listener);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    const killed = this.#members.map((node) => this.kill(node));
    await Promise.all([...killed, this.#options.launcher[Symbol.asyncDispose]()]);
    this.#remote.close();
  }

  readonly #warn = (warning: Error, node?: string): void => {
    if (isSynodError(warning) && /^SYNOD_(?:CERTIFICATE|TLS)_/.test(warning.code))
      this.#tlsErrors.set(node, warning);
    this.#handlers.warn(warning);
  };

  async #start(names: readonly string[]): Promise<void> {
    for (const name of this.#members)
      if (!this.#places.has(name)) this.#places.set(name, await this.#options.launcher.place(name));
    if (this.#isDisposed) throw new ClosedError('starting nodes');
    const entries = names.map((name) => this.#launch(name));
    try {
      await this.#run(entries.map(({ incarnation }) => incarnation));
      for (const name of names) this.#remote.reach(name, this.addressOf(name)!);
      await this.#checkConnections(names.filter((name) => this.#places.get(name)!.host !== undefined));
      for (const { incarnation, connected } of entries)
        await Promise.race([connected.promise, incarnation.ended]);
      const dead = entries.find(({ incarnation }) => incarnation.isOver);
      if (dead !== undefined) throw dead.incarnation.outcome.error;
      for (const entry of entries) entry.isRunning = true;
    } catch (reason) {
      await Promise.all(names.map((name) => this.kill(name)));
      throw reason;
    }
  }

  /** Lets the nodes run once all have loaded. */
  async #run(incarnations: readonly ProcessIncarnation[]): Promise<void> {
    const forAll = (work: (incarnation: ProcessIncarnation) => Promise<void>): Promise<unknown> =>
      Promise.all(
        incarnations.map((incarnation) => {
          const place = this.#places.get(incarnation.name)!;
          return work(incarnation).catch((error) => Promise.reject(startErrorAt(place, error)));
        }),
      );
    const running = forAll((incarnation) => incarnation.call('start', [incarnation.name]));
    await Promise.race([running, forAll(({ loaded }) => loaded)]);
    for (const incarnation of incarnations) incarnation.go();
    await running;
  }

  /**
   * A blocked port would otherwise look like a partition that no command has caused.
   * @throws HostPortError if a connection of these starting nodes stays missing.
   */
  async #checkConnections(names: readonly string[]): Promise<void> {
    const untilMs = this.clock.now() + CONNECT.msMax;
    for (;;) {
      const missing = await this.#findMissingConnection(names.filter((name) => this.#entries.has(name)));
      if (missing === undefined) break;
      const tlsError = this.#tlsErrors.get(missing.from) ?? this.#tlsErrors.get(missing.to);
      if (this.clock.now() > untilMs) throw unreachedError(missing, this.#places, tlsError);
      await pause(this.clock, CONNECT.pollMs);
    }
    for (const name of names) this.#proven.add(name);
  }

  async #findMissingConnection(names: readonly string[]): Promise<MissingConnection | undefined> {
    const down = names.find((name) => !this.#remote.isUp(name));
    if (down !== undefined)
      return { from: undefined, to: down, reason: this.#remote.whyDown(down) ?? 'no response' };
    const added = names.filter((name) => !this.#proven.has(name));
    if (added.length === 0) return undefined;
    for (const node of [...this.#entries.keys()]) {
      // A node whose thread is blocked does not respond.
      const overdue = pause(this.clock, CONNECT.responseMsMax, false).then(() => undefined);
      const traffic = await Promise.race([this.#call(node, 'traffic', node), overdue]);
      const needed = added.includes(node) ? [...this.#entries.keys()] : added;
      for (const [to, reason] of Object.entries(traffic?.unreached ?? {}))
        if (needed.includes(to)) return { from: node, to, reason };
    }
    return undefined;
  }

  #launch(node: string): NodeEntry {
    const { launcher, protocol, program, flushesItself } = this.#options;
    const place = this.#places.get(node)!;
    const network = {
      cluster: this.#cluster,
      protocol,
      // This host manages the members itself.
      policy: OPEN_POLICY,
      joins: false,
      addresses: Object.fromEntries(Array.from(this.#places, ([name, { address }]) => [name, address])),
    };
    const task = { node, program, flushesItself, clients: clientsOfThisProcess(), network };
    const incarnation = new ProcessIncarnation(launcher, task, (warning) =>
      this.#warn(warningAt(place, warning), node),
    );
    const entry: NodeEntry = {
      incarnation,
      connected: deferred(),
      disconnected: deferred(),
      reported: incarnation.ended.then(() => this.#noteEnded(entry)),
      isRunning: false,
    };
    this.#entries.set(node, entry);
    for (const { from, to, direction } of this.#links.broken)
      if (from === node || to === node) void incarnation.call('changeLink', from, to, direction);
    return entry;
  }

  #noteConnected(entry: NodeEntry | undefined): void {
    if (entry === undefined) return;
    entry.connected.resolve();
    // A real network can break a connection while its node keeps running.
    entry.disconnected = deferred();
  }

  async #noteEnded(entry: NodeEntry): Promise<void> {
    const { incarnation, isRunning } = entry;
    await this.#retire(incarnation.name, entry);
    if (isRunning && !incarnation.outcome.wasKilled)
      this.#handlers.ended(incarnation.name, incarnation.outcome.error);
  }

  /** Removes a stopped node once its connection has closed, at which point all its frames have arrived. */
  async #retire(name: string, entry: NodeEntry | undefined): Promise<void> {
    if (entry?.isRunning && !entry.incarnation.isLost) await entry.disconnected.promise;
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
