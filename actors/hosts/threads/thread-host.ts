import { join, resolve } from 'node:path';
import type { Address, Envelope } from '../../core/address.ts';
import { CLIENTS, type Host, type HostHandlers, isNodeName, type LinkDirection } from '../../core/host.ts';
import { endOf, type InspectionEvent } from '../../core/inspection/inspection.ts';
import type { ProbeReference } from '../../core/inspection/probe.ts';
import type { NodeTally, NodeTraffic } from '../../core/inspection/tally.ts';
import type { At, NodeEvent, TraceOptions } from '../../core/inspection/trace.ts';
import type { ActorSelection, ActorView, NodeQuery, NodeResponses } from '../../core/inspection/views.ts';
import type { RefusedMessage } from '../../core/node.ts';
import type { Cancel, Clock } from '../../core/world.ts';
import { type Random, seededRandom } from '../../core/world.ts';
import { packFrames, unpackFrame } from '../../encoding/codec.ts';
import type { ClusterView } from '../../network/identity/member-record.ts';
import { ProcessHold } from '../../platform/process-hold.ts';
import { ensureRoomForThreads } from '../../platform/process-limits.ts';
import { freshSeed, realClock } from '../../platform/real-time.ts';
import { packError } from '../../platform/thread-errors.ts';
import { DiskStorage } from '../../storage/disk/disk-storage.ts';
import type { FlushTimes } from '../../storage/disk/flush-times.ts';
import {
  discard,
  MemoryStorage,
  type NodeStorage,
  type PreparedNode,
  type Repair,
} from '../../storage/disk/node-storage.ts';
import { folderNameOf, readClusterFile, systemIdsOf } from '../../storage/folder/cluster-file.ts';
import type { Memory } from '../../storage/memory.ts';
import { BadOptionError, ClosedError, NodeDiedError, NoSuchNodeError } from '../../support/errors.ts';
import { isolatedCallback } from '../../support/isolated-callback.ts';
import { checkOptions } from '../../support/options.ts';
import { adaptRemedy, startRepairing } from '../members/member-threads.ts';
import { HostTrace, linkEventsOf } from './host-trace.ts';
import { Inbound } from './links/inbound.ts';
import { createLink } from './links/link.ts';
import { LinkTable } from './links/link-table.ts';
import { IdlePause } from './nodes/idle-pause.ts';
import { assertNotOnNodeThread } from './nodes/nested-host.ts';
import { NodeIncarnation } from './nodes/node-incarnation.ts';
import type { NodeMembership, Tracing } from './nodes/node-messages.ts';
import { NodeThreads } from './nodes/node-threads.ts';
import type { ThreadTrace } from './nodes/thread-trace.ts';
import {
  JOURNAL_BYTES_MAX,
  LOADING_MS_MAX,
  THREAD_HOST_RULES,
  type ThreadHostOptions,
} from './thread-host-options.ts';

/**
 * The maximum number of existing actors per node that a sampled trace reports initially. Other actors appear
 * when they change state.
 */
const WATCHED_MAX = 1000;
const NEW_NAME = `an unused name, without slashes and other than '${CLIENTS}',`;

const NO_HANDLERS: HostHandlers = { receive: () => {}, ended: () => {}, warn: () => {} };

/**
 * Runs each node on its own worker thread. Nodes are connected by message ports and store their data in LMDB.
 *
 * ```
 *   main thread          host ── Link ──┬──────────────┬──────────────┐
 *                                       │              │              │
 *   node threads                      node 0 ─ Link ─ node 1 ─ Link ─ node 2    (and 0 ─ 2)
 *                                       │ ╲            │ ╲            │ ╲
 *   disk threads                        │  writes ─ ─ ─│─ ─ ─ ─ ─ ─ ─ │─ ─ ▶ the only writers: journals, stores
 *                                     reads          reads          reads
 * ```
 *
 * @example
 * ```ts
 * await using host = new ThreadHost({
 *   nodes: ['a', 'b', 'c'],
 *   // The module must export a `program` function; see `LoadProgram`.
 *   program: { module: new URL('./program.js', import.meta.url).href, options: {} },
 *   identity: { protocol: 'echo' },
 *   dataDir: './data',
 * });
 * const reply = new Promise((receive) => host.attach({ receive, ended: console.error, warn: console.warn }));
 * await host.start(host.nodes);
 *
 * host.send('a', [{ to: 'a/echo', from: 'clients/me', message: { type: 'ping' } }]);
 * console.log(await reply);
 * ```
 */
export class ThreadHost implements Host {
  readonly clock: Clock = realClock;
  readonly random: Random;
  readonly #options: Omit<ThreadHostOptions, 'trace'>;
  readonly #threads: NodeThreads;
  readonly #incarnations = new Map<string, NodeIncarnation>();
  /** For each node, a promise that resolves when the files of its latest incarnation are closed. */
  readonly #released = new Map<string, Promise<void>>();
  /** The number of incarnations so far, by node name. */
  readonly #counts = new Map<string, number>();
  /** The last crash of each node that is down. */
  readonly #crashes = new Map<string, NodeEvent>();
  readonly #tracing = new HostTrace();
  readonly #idlePause = new IdlePause(
    () => this.#incarnations.values(),
    // Nodes need keep-alives to detect the frames that a lossy link has dropped.
    () =>
      this.#disposed ||
      this.#isWatched ||
      this.#links.broken.some(({ direction }) => direction.lossProbability > 0),
  );
  readonly #links = new LinkTable();
  /** The inbound links that carry frames from each node to the clients. */
  readonly #arrivals = new Map<string, Inbound>();
  /** Keeps the process alive, because the host's threads and ports do not. */
  readonly #running = new ProcessHold();
  /** Releases the host's own hold, which lets the process exit while nodes are running. */
  #release: Cancel | undefined;
  #handlers: HostHandlers = NO_HANDLERS;
  #listener: ((event: InspectionEvent) => void) | undefined;
  #opening: Promise<NodeStorage> | undefined;
  #storage: NodeStorage | undefined;
  /** Serializes starts and membership changes. */
  #changing: Promise<unknown> = Promise.resolve();
  #disposed = false;

  /**
   * Creates a host. No file is touched before the first {@link open} or {@link start}.
   * @throws BadOptionError if an option is invalid.
   */
  constructor(options: ThreadHostOptions) {
    assertNotOnNodeThread();
    checkOptions(THREAD_HOST_RULES, options);
    const { journal = 'lmdb', dataDir } = options;
    if ((journal === 'lmdb') !== (dataDir !== undefined))
      throw new BadOptionError(
        'dataDir',
        dataDir,
        journal === 'lmdb' ? 'a folder' : "no folder, since journal is 'memory'",
      );
    this.#options = options;
    this.random = seededRandom(options.seed ?? freshSeed());
    this.#threads = new NodeThreads({
      memoryMbMax: options.memoryMbMax,
      hasSmallHeaps: options.hasSmallHeaps,
      isInMemory: journal === 'memory',
      module: options.program.module,
      preloadedWorker: options.preloadedWorker,
      spareAfterMs: options.spareThreadAfterMs,
      loadingMsMax: options.loadingMsMax ?? LOADING_MS_MAX,
    });
    if (options.trace !== undefined) this.trace(options.trace);
  }

  attach(handlers: HostHandlers): void {
    this.#handlers = {
      receive: isolatedCallback('receive', (envelopes, from) => handlers.receive(envelopes, from)),
      ended: isolatedCallback('ended', (node, error) => handlers.ended(node, error)),
      warn: isolatedCallback('warn', (error) => handlers.warn(error)),
    };
  }

  get clients(): string {
    return this.#options.clients ?? CLIENTS;
  }

  get nodes(): readonly string[] {
    return this.#storage?.members ?? this.#options.nodes;
  }

  get removedNodes(): readonly string[] {
    return this.#storage?.removedNodes ?? [];
  }

  get systemIds(): readonly string[] | undefined {
    const { dataDir } = this.#options;
    const file = dataDir === undefined ? undefined : readClusterFile(dataDir);
    return file && systemIdsOf(file);
  }

  async open(): Promise<void> {
    await this.#open().catch((error) => this.#rethrow(error));
  }

  start(nodes: readonly string[]): Promise<void> {
    return this.#serialized(() => {
      if (this.#options.network?.policy.canRejoin !== true)
        return this.#start(nodes).catch((error) => this.#rethrow(error));
      return startRepairing((repair) => this.#start(nodes, repair));
    });
  }

  /** Returns the cluster that admitted a running node, or undefined if all nodes run in this process. */
  clusterOf(node: string): ClusterView | undefined {
    return this.#incarnations.get(node)?.cluster;
  }

  add(node: string): Promise<void> {
    return this.#serialized(async () => {
      const storage = await this.#open();
      if (!isNodeName(node) || storage.members.includes(node))
        throw new BadOptionError('node', node, NEW_NAME);
      await storage.add(node);
      this.#trace?.add({ event: 'member', node, present: true });
      try {
        await this.#start([node]);
      } catch (reason) {
        await this.kill(node);
        if (!this.#disposed) await storage.remove(node);
        throw reason;
      }
    });
  }

  async remove(node: string): Promise<void> {
    const storage = await this.#open();
    const isMember = (): boolean => {
      if (storage.members.length === 1 && storage.members[0] === node)
        throw new BadOptionError('node', node, 'a node other than the last one');
      return storage.members.includes(node);
    };
    if (!isMember()) return;
    // Kill the node before queueing, because the queue may be blocked by this node's own hanging start.
    await this.kill(node);
    await this.#serialized(async () => {
      this.#assertOpen();
      if (!isMember()) return;
      await this.kill(node);
      this.#links.forget(node);
      await this.#updateLinks(storage.members, node);
      this.#arrivals.get(node)?.close();
      this.#arrivals.delete(node);
      await storage.remove(node);
      this.#trace?.add({ event: 'member', node, present: false });
      this.#released.delete(node);
    });
  }

  async kill(node: string): Promise<void> {
    this.#idlePause.end();
    const released = this.#released.get(node);
    await this.#incarnations.get(node)?.end();
    await released;
  }

  async fail(node: string, cause: Error): Promise<void> {
    this.#incarnations.get(node)?.fail(cause);
    await this.kill(node);
  }

  killAfter(node: string, count: number, types: readonly string[]): void {
    this.#idlePause.end();
    this.#incarnations.get(node)?.post({ type: 'killAfter', count, types });
  }

  async link(a: string, b: string, connected: boolean): Promise<void> {
    await Promise.all([this.changeLink(a, b, { connected }), this.changeLink(b, a, { connected })]);
  }

  async changeLink(from: string, to: string, changes: Partial<LinkDirection>): Promise<void> {
    this.#idlePause.end();
    this.#links.change(from, to, changes);
    for (const event of linkEventsOf(from, to, changes, this.#links.direction(from, to)))
      this.#trace?.add(event);
    if (to === CLIENTS) this.#arrivalsFrom(from).change(this.#links.direction(from, to));
    await Promise.all([this.#updateLinks([from], to), this.#updateLinks([to], from)]);
  }

  send(node: string, envelopes: readonly Envelope[]): void {
    const incarnation = this.#incarnations.get(node);
    if (incarnation === undefined || !incarnation.isRunning) return;
    this.#idlePause.end();
    let isTaken = true;
    for (const frame of packFrames(envelopes)) isTaken = this.#sendFrame(incarnation, frame) && isTaken;
    if (!isTaken) this.#reject(node, envelopes);
  }

  /** Sends a frame to a node. Returns false if the node's queue is full. */
  #sendFrame(incarnation: NodeIncarnation, frame: Uint8Array<ArrayBuffer>): boolean {
    const traced = this.#trace?.sending(incarnation.name, frame, incarnation.nextSent);
    if (!this.#links.direction(CLIENTS, incarnation.name).connected) {
      if (traced !== undefined) this.#trace?.stranded(traced, 'cut');
      return true;
    }
    const atMs = this.#trace?.now() ?? 0;
    const isSent = incarnation.send(frame);
    if (traced !== undefined) {
      if (isSent) this.#trace?.sent(incarnation.lastSent, traced, atMs);
      else this.#trace?.stranded(traced, 'crowded');
    }
    return isSent;
  }

  async tally(node: string): Promise<NodeTally | undefined> {
    return this.#query(node, { about: 'tally' });
  }

  /**
   * Returns a node's traffic with clients and with nodes in other processes, or undefined if the node is not
   * running.
   */
  traffic(node: string): Promise<NodeTraffic | undefined> {
    return this.#query(node, { about: 'traffic' });
  }

  /** The flush durations of the journals. Undefined before the host is open, and for in-memory journals. */
  get flushTimes(): FlushTimes | undefined {
    return this.#storage?.flushTimes;
  }

  charts(node: string): Promise<NodeResponses['charts'] | undefined> {
    return this.#query(node, { about: 'charts' });
  }

  actors(node: string, selection: ActorSelection = {}): Promise<readonly ActorView[] | undefined> {
    return this.#query(node, { about: 'actors', selection });
  }

  async probe(node: string, probe: ProbeReference): Promise<unknown> {
    const incarnation = this.#incarnations.get(node);
    return incarnation?.isRunning ? incarnation.probe(probe) : undefined;
  }

  inspect(listener: ((event: InspectionEvent) => void) | undefined): void {
    this.#listener = listener && isolatedCallback('inspect', listener);
    this.#noteWatched();
    for (const incarnation of this.#incarnations.values())
      incarnation.post({ type: 'inspect', inspecting: listener !== undefined });
  }

  trace(listener: (record: At<NodeEvent>) => void, { sampled = false }: TraceOptions = {}): () => void {
    const { tracing } = this.#tracing;
    // Enable tracing before querying the actors, so that every change after the response is traced.
    this.#setTracing(sampled && tracing !== 'whole' ? 'sampled' : 'whole');
    const running = [...this.#incarnations.values()].filter(({ isRunning }) => isRunning);
    const stop = this.#tracing.add(listener, !sampled, {
      running: running.map(({ name: node }) => ({ node, incarnation: this.#counts.get(node) ?? 0 })),
      // A live view must show the nodes that are down. A full trace reports each crash only when it happens.
      crashes: sampled ? this.nodes.flatMap((node) => this.#crashes.get(node) ?? []) : [],
      links: this.#links.broken,
      actors: (node) =>
        this.actors(node, { depth: 0, actorsMax: sampled ? WATCHED_MAX : Number.POSITIVE_INFINITY }),
    });
    this.#noteWatched();
    return () => {
      stop();
      this.#setTracing(this.#tracing.tracing);
      this.#noteWatched();
    };
  }

  hold(): Cancel {
    return this.#running.take();
  }

  /** Lets the process exit while the nodes are running, unless a {@link hold} is active. */
  unref(): void {
    this.#release?.();
  }

  async quiesce(): Promise<void> {
    const draining = [...this.#incarnations.values()].filter(({ needsDrain }) => needsDrain);
    this.#idlePause.end();
    await Promise.all(draining.map((incarnation) => incarnation.quiesce()));
  }

  /** Stops all nodes and closes all files. */
  async close(): Promise<void> {
    this.#disposed = true;
    this.hold();
    try {
      const draining = [...this.#incarnations.values()].filter(({ needsDrain }) => needsDrain);
      if (draining.length > 0) {
        this.#idlePause.end();
        // No node stops until all have drained, because the others may need it for a quorum.
        await Promise.all(draining.map((incarnation) => incarnation.drain()));
      }
      for (const arrivals of this.#arrivals.values()) arrivals.close();
      await Promise.all([...this.#incarnations.values()].map((incarnation) => incarnation.end()));
      await this.#changing;
      await this.#threads.close();
      const storage = await this.#opening?.catch(() => undefined);
      this.#opening = undefined;
      await storage?.[Symbol.asyncDispose]();
    } finally {
      this.#running.end();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Undefined while tracing is off. */
  get #trace(): ThreadTrace | undefined {
    return this.#tracing.own;
  }

  /**
   * Whether an observer is attached, or peers run in other processes. Such peers detect each other only by
   * heartbeats.
   */
  get #isWatched(): boolean {
    return this.#tracing.isOn || this.#listener !== undefined || this.#options.network !== undefined;
  }

  /** Keeps time running while the nodes are watched, so that observers see their heartbeats. */
  #noteWatched(): void {
    if (this.#isWatched) this.#idlePause.end();
    else this.#idlePause.begin();
  }

  #setTracing(tracing: Tracing): void {
    for (const incarnation of this.#incarnations.values()) incarnation.post({ type: 'trace', tracing });
  }

  async #query<About extends keyof NodeResponses>(
    node: string,
    query: NodeQuery<About>,
  ): Promise<NodeResponses[About] | undefined> {
    const incarnation = this.#incarnations.get(node);
    return incarnation?.isRunning ? incarnation.ask(query) : undefined;
  }

  #serialized(work: () => Promise<void>): Promise<void> {
    const done = this.#changing.then(work);
    this.#changing = done.catch(() => {});
    return done;
  }

  /** A node that has started without its data has that data again once it is repaired. */
  async #memoriesOfRunning(): Promise<Map<string, Memory>> {
    const memories = new Map<string, Memory>();
    for (const [name, { memory }] of [...this.#incarnations]) {
      const isRepaired = memory === 'lost' && (await this.#query(name, { about: 'isRepairing' })) === false;
      memories.set(name, isRepaired ? 'kept' : memory);
    }
    return memories;
  }

  async #start(nodes: readonly string[], repair?: Repair): Promise<void> {
    const storage = await this.#open();
    const unknown = nodes.find((name) => !storage.members.includes(name));
    if (unknown !== undefined) throw new NoSuchNodeError(unknown, storage.members);
    const names = [...new Set(nodes)].filter(
      (name) => !this.#incarnations.has(name) || !this.#incarnations.get(name)!.isRunning,
    );
    await Promise.all(names.map((name) => this.#incarnations.get(name)?.ended));
    // The files of a failed attempt must be closed before they are opened again.
    await Promise.all(names.map((name) => this.#released.get(name)));
    this.#threads.startEarly(names.length);
    const memories = await this.#memoriesOfRunning();
    const prepared = await storage.prepare(names, (name) => memories.get(name), repair);
    try {
      this.#assertOpen();
      ensureRoomForThreads(names.length);
    } catch (reason) {
      for (const node of prepared) discard(node);
      throw reason;
    }
    this.#idlePause.end();
    const incarnations = names.map((name, index) => this.#launch(name, prepared[index]!));
    try {
      await Promise.all(incarnations.map(({ loaded }) => loaded));
      await this.#options.mayRun?.();
      storage.begin(names);
      for (const { name } of incarnations) this.#traceStart(name);
      for (const incarnation of incarnations) incarnation.post({ type: 'go' });
      await Promise.all(incarnations.map(({ running }) => running));
      // A node may have crashed while the others were starting.
      const dead = incarnations.find(({ isRunning }) => !isRunning);
      if (dead !== undefined)
        throw (
          dead.outcome.error ?? new NodeDiedError(dead.name, 'it stopped while other nodes were starting')
        );
      this.#threads.keepSpare();
    } catch (reason) {
      // Stopping a thread during an import can abort Node.js (nodejs/node#63323). So if one node has
      // failed, the others finish loading first, which `loadingMsMax` limits. A wait for admission has no limit.
      const mayWait =
        this.#options.network === undefined && !incarnations.some(({ outcome }) => outcome.wasKilled);
      if (mayWait) await Promise.allSettled(incarnations.map(({ loaded }) => loaded));
      await Promise.all(incarnations.map((incarnation) => incarnation.end()));
      throw reason;
    }
  }

  #rethrow(error: unknown): never {
    adaptRemedy(error, this.#options.network?.policy);
    throw error;
  }

  /** Opens the nodes' storage once. After a failure, the next call retries. */
  #open(): Promise<NodeStorage> {
    this.#assertOpen();
    this.#release ??= this.hold();
    this.#opening ??= this.#openStorage();
    this.#opening.then(
      (storage) => {
        this.#storage = storage;
      },
      () => {
        this.#opening = undefined;
      },
    );
    return this.#opening;
  }

  async #openStorage(): Promise<NodeStorage> {
    const {
      dataDir,
      identity,
      nodes,
      journalBytesMax = JOURNAL_BYTES_MAX,
      damaged = 'setAside',
      usesStore,
    } = this.#options;
    if (dataDir === undefined) return new MemoryStorage(nodes);
    const warn = (warning: Error): void => this.#handlers.warn(warning);
    return DiskStorage.open(dataDir, { ...identity, nodes }, journalBytesMax, damaged, warn, usesStore);
  }

  #launch(name: string, { memory, disks, damage, released }: PreparedNode): NodeIncarnation {
    const { nodes } = this;
    const peers = new Set([...nodes, CLIENTS, ...this.#links.brokenPeersOf(name)]);
    const links = Array.from(peers, (peer) => this.#links.link(name, peer));
    const {
      program,
      flushesItself,
      journalBytesMax,
      memoryMbMax,
      loadingMsMax = LOADING_MS_MAX,
    } = this.#options;
    const seed = this.random.integer(0, 2 ** 31 - 1);
    const inspecting = this.#listener !== undefined;
    const incarnation = new NodeIncarnation(
      this.#threads.take(),
      {
        name,
        nodes,
        program,
        flushesItself,
        journalBytesMax,
        seed,
        time: this.#idlePause.time.memory,
        memory,
        workerLimits: { memoryMbMax, loadingMsMax },
        clients: this.clients,
        network: this.#membershipOf(name, damage),
        disks,
        links,
        inspecting,
        tracing: this.#tracing.tracing,
        tracedFromMs: this.#tracing.fromMs,
      },
      {
        frame: (frame) => {
          this.#trace?.arrived(incarnation.lastReceived, frame);
          this.#arrivalsFrom(name).take(frame);
        },
        traced: (records) => {
          for (const record of records) this.#tracing.emit(record);
        },
        idle: (isIdle) => this.#idlePause.noteIdle(incarnation, isIdle),
        warn: (error) => this.#handlers.warn(error),
        raiseFormat: (format) => this.#storage!.raiseFormat?.(format),
        inspection: (event) => this.#listener?.(event),
      },
    );
    // Pass links in messages. A link in the task itself would be lost if its other end closed before this
    // thread started.
    for (const other of this.#incarnations.values()) {
      const [mine, theirs] = createLink();
      incarnation.post({ type: 'peer', peer: other.name, end: mine }, [mine.port]);
      other.post({ type: 'peer', peer: name, end: theirs }, [theirs.port]);
    }
    this.#incarnations.set(name, incarnation);
    this.#released.set(name, released);
    void incarnation.ended.then(() => this.#onExit(incarnation));
    return incarnation;
  }

  #membershipOf(name: string, damage: Error | undefined): NodeMembership | undefined {
    const { network, dataDir } = this.#options;
    if (network === undefined) return undefined;
    const nodeFolder = dataDir === undefined ? undefined : join(resolve(dataDir), folderNameOf(name));
    return { ...network, folder: this.#storage!.id, nodeFolder, damage: damage && packError(damage) };
  }

  #onExit(incarnation: NodeIncarnation): void {
    this.#incarnations.delete(incarnation.name);
    const { wasRunning, wasKilled, error } = incarnation.outcome;
    if (wasRunning) {
      const reason = wasKilled ? 'killed' : error === undefined ? 'countdown' : 'failed';
      const { name: node } = incarnation;
      const crash = { event: 'crash', node, life: this.#counts.get(node) ?? 0, reason } as const;
      this.#crashes.set(node, crash);
      this.#trace?.add(crash);
      this.#listener?.(endOf(node));
    }
    adaptRemedy(error, this.#options.network?.policy);
    if (wasRunning && !wasKilled) this.#handlers.ended(incarnation.name, error);
  }

  #traceStart(node: string): void {
    const incarnation = (this.#counts.get(node) ?? 0) + 1;
    this.#counts.set(node, incarnation);
    this.#crashes.delete(node);
    this.#trace?.add({ event: 'start', node, life: incarnation });
  }

  /**
   * Sends these nodes the state of their links to `peer`, and resolves when the running ones have applied it.
   */
  async #updateLinks(nodes: readonly string[], peer: string): Promise<void> {
    await Promise.all(
      nodes.map((node) => this.#incarnations.get(node)?.setLink(this.#links.link(node, peer))),
    );
  }

  #arrivalsFrom(node: string): Inbound {
    const known = this.#arrivals.get(node);
    if (known !== undefined) return known;
    const arrivals = new Inbound(this.clock, this.random, {
      deliver: (frame) => this.#receive(frame, node),
      lose: (frame, reason) => this.#trace?.lost(node, frame, reason),
    });
    arrivals.change(this.#links.direction(node, CLIENTS));
    this.#arrivals.set(node, arrivals);
    return arrivals;
  }

  #receive(frame: Uint8Array, from: string): void {
    this.#trace?.delivered(from, frame);
    let envelopes: Envelope[];
    try {
      envelopes = unpackFrame(frame);
    } catch (error) {
      this.#handlers.warn(error as Error);
      return;
    }
    this.#handlers.receive(envelopes, from);
  }

  /** Rejects client messages for a node whose queue is full, with the same response as a full mailbox. */
  #reject(node: string, envelopes: readonly Envelope[]): void {
    this.#handlers.warn(
      new Error(`${node} is not keeping up with incoming frames; client requests are being rejected`),
    );
    const rejections = new Map<Address, Envelope>();
    for (const { to, from: client } of envelopes) {
      const message: RefusedMessage = { type: 'refused' };
      rejections.set(client, { to: client, from: to, message });
    }
    this.clock.soon(() => this.#handlers.receive([...rejections.values()], node));
  }

  #assertOpen(): void {
    if (this.#disposed) throw new ClosedError('a request to the nodes');
  }
}
