import { CLIENTS } from '../../../core/host.ts';
import type { InspectionEvent } from '../../../core/inspection/inspection.ts';
import type { Probe, ProbeReference } from '../../../core/inspection/probe.ts';
import type { NodeTraffic } from '../../../core/inspection/tally.ts';
import type { DiskName, StateChange } from '../../../core/inspection/trace.ts';
import { Node } from '../../../core/node.ts';
import { loadProgram, type Program, quiesce } from '../../../core/program.ts';
import { programNameIn } from '../../../core/user-programs.ts';
import { pause, type Random, seededRandom, type World } from '../../../core/world.ts';
import type { Admission } from '../../../network/identity/local-member.ts';
import type { NodeNetwork } from '../../../network/node-network.ts';
import { saveCompiledCode } from '../../../platform/code-cache.ts';
import { flushOutput } from '../../../platform/flush-output.ts';
import { importBeside } from '../../../platform/import-beside.ts';
import { freshId, nextTurn, PROCESS_ID, realClock, timeMs } from '../../../platform/real-time.ts';
import { packError, unpackError } from '../../../platform/thread-errors.ts';
import type { Journal } from '../../../storage/journal.ts';
import { LmdbJournal } from '../../../storage/lmdb/lmdb-journal.ts';
import { MemoryJournal } from '../../../storage/memory-journal.ts';
import { importModule } from '../../../support/import-module.ts';
import { Inbound } from '../links/inbound.ts';
import { Link, type LinkEnd } from '../links/link.ts';
import type { PeerLink } from '../links/link-table.ts';
import { NodeWorkers } from '../workers/node-workers.ts';
import type * as networkCode from './network-code.ts';
import { NodeClock } from './node-clock.ts';
import type { HostMessage, NodeMembership, NodeMessage, NodeThreadTask, Tracing } from './node-messages.ts';
import { PausableTime } from './pausable-time.ts';
import { ThreadTrace, TraceBatch, TracedJournal } from './thread-trace.ts';
import { warnOfUnhandledRejections } from './unhandled-rejections.ts';

/** How long the actors of a user's program wait for the connections to running peers, and how often they check. */
const CONNECT_MS_MAX = 3000;
const CONNECT_POLL_MS = 5;

/** Runs a node on its own thread, and implements its {@link World} with real time, links and disks. */
export class ThreadWorld implements World {
  readonly clock: NodeClock;
  readonly random: Random;
  inspect: ((event: InspectionEvent) => void) | undefined;
  traceState: ((change: StateChange) => void) | undefined;

  readonly #task: NodeThreadTask;
  readonly #node: Node;
  readonly #workers: NodeWorkers;
  #program: Program | undefined;
  readonly #host: Link<NodeMessage, HostMessage>;
  readonly #peers = new Map<string, Link<never, never>>();
  /** Connects to peers and clients in other processes. */
  #network: NodeNetwork | undefined;
  #isRunning = false;
  /** The frames that have arrived while the node was waiting for its other connections. */
  #earlyFrames: { readonly frame: Uint8Array<ArrayBuffer>; readonly from: string }[] | undefined;
  /** Destinations whose outbound link is disconnected. */
  readonly #cut = new Set<string>();
  readonly #inbound = new Map<string, Inbound>();
  /** Destinations whose link is currently full. */
  readonly #congested = new Set<string>();
  #framesLost = 0;
  /**
   * Links that are connected only when the node starts running. Until then, frames from peers queue up in
   * them.
   */
  #unlinked: Map<string, LinkEnd> | undefined = new Map();
  readonly #batch = new TraceBatch(realClock, (records) => this.sendToHost({ type: 'traced', records }));
  readonly #ownTrace: ThreadTrace;
  /** Undefined while tracing is off. */
  #trace: ThreadTrace | undefined;
  #journal: Journal | undefined;
  #store: Journal | undefined;
  /** The data folder is known to have at least this format. */
  #format = 0;

  constructor(task: NodeThreadTask) {
    this.#task = task;
    this.random = seededRandom(task.seed);
    this.clock = new NodeClock(new PausableTime(task.time), () => this.idle(false));
    this.#ownTrace = new ThreadTrace(task.name, task.tracedFromMs, (record) => this.#batch.add(record));
    this.#setTracing(task.tracing);
    this.#node = new Node(task.name, this);
    this.#workers = new NodeWorkers(
      task,
      (message) => this.sendToHost(message),
      (error) => this.#fail(error),
    );
    for (const link of task.links) this.#setLink(link);
    this.#host = new Link(task.host, {
      frame: (frame) => {
        this.#trace?.arrived(this.#host.lastReceived, frame);
        this.#inboundFrom(CLIENTS).take(frame);
      },
      message: (message) => this.#handle(message),
      closed: () => {},
    });
    this.#setInspecting(task.inspecting);
  }

  get connections(): Omit<NodeTraffic, 'answers'> {
    return {
      peers: this.#network?.connected ?? 0,
      unreached: this.#network?.unreached,
      framesLost: this.#framesLost,
    };
  }

  /** The built-in protocols have status messages of their own, and their contexts may hold decrypted data. */
  get answersClientQueries(): boolean {
    return this.#isUserProgramOnHosts;
  }

  get #isUserProgramOnHosts(): boolean {
    return programNameIn(this.#task.network?.protocol ?? '') !== undefined;
  }

  /** The host knows only the nodes of its own process. The built-in protocols get the others through their options. */
  get #nodes(): readonly string[] {
    const { nodes, network } = this.#task;
    // JavaScript lists numeric keys in ascending order, which is the same on all hosts.
    return network && this.#isUserProgramOnHosts ? Object.keys(network.addresses) : nodes;
  }

  /** A script may wait for a final state. The spawned actors are not kept, because their number has no bound. */
  keepsDone(_role: string, isSpawned: boolean): boolean {
    return !isSpawned;
  }

  get journal(): Journal {
    if (this.#journal === undefined) throw new Error('the journal is not open yet');
    return this.#journal;
  }

  get store(): Journal {
    if (this.#store === undefined) throw new Error('the store is not open yet');
    return this.#store;
  }

  /** Opens the journal and the store, and loads the program. The node runs only after the host sends `go`. */
  async load(): Promise<void> {
    const { name, disks, network, program, flushesItself, journalBytesMax } = this.#task;
    const { clock, random } = this;
    if (disks === undefined) {
      // Defer the flush. If it completed inside its turn, durable messages would be sent before early ones.
      const flush = (run: () => void) => queueMicrotask(run);
      this.#journal = this.#traced('journal', new MemoryJournal({ flush }));
      this.#store = this.#traced('store', new MemoryJournal({ flush }));
    } else {
      const failed = (error: Error) => this.#fail(error);
      const { journalFolder, journalDisk, storeFolder, storeDisk, flushTimes } = disks;
      const journal = new LmdbJournal(journalFolder, journalDisk, { flushesItself, flushTimes, failed });
      this.#journal = this.#traced('journal', journal);
      const store = new LmdbJournal(storeFolder, storeDisk, {
        flushesItself: false,
        journalBytesMax,
        failed,
      });
      this.#store = this.#traced('store', store);
    }
    this.sendToHost({ type: 'opened', awaitsAdmission: network !== undefined });
    const { memory, founders, starts } = (network && (await this.#awaitAdmission(network))) ?? {
      memory: this.#task.memory,
    };
    const { journal, store } = this;
    const inject = this.#node.inject.bind(this.#node);
    const tracer = () => this.traceState;
    const context = {
      node: name,
      nodes: this.#nodes,
      memory,
      journal,
      store,
      random,
      clock,
      timeMs,
      newSeed: freshId,
      inject,
      tracer,
    };
    const alarm = clock.alarm.bind(clock);
    const startWorker = this.#workers.start.bind(this.#workers);
    const loaded = await loadProgram(program, {
      ...context,
      founders,
      starts,
      journalBytesMax,
      alarm,
      unpausedMs: realClock.now,
      startWorker,
      processId: PROCESS_ID,
      raiseFormat: disks && ((format) => this.#raiseFormat(format)),
    });
    this.#program = loaded;
    this.#node.load(loaded);
    saveCompiledCode();
    // Node.js reports an unhandled rejection after the microtasks. One that the module left must still fail the start.
    await nextTurn();
    warnOfUnhandledRejections((warning) => this.warn(warning));
    this.sendToHost({ type: 'loaded', graceMs: loaded.drain?.timeoutMs ?? loaded.drain?.graceMs });
  }

  /** Resolves when the peers have admitted the node. A permanent rejection fails the node. */
  async #awaitAdmission({ nodeFolder, damage, ...settings }: NodeMembership): Promise<Admission> {
    const { MarkedJournal, memberFileIn, NO_MEMBER_FILE, NodeNetwork, openTransport, startMarkerIn } =
      await importBeside<typeof networkCode>('network-code', import.meta.url);
    const { name, memory } = this.#task;
    const warn = (error: Error): void => this.warn(error);
    const journal =
      damage === undefined ? new MarkedJournal(this.journal, this.clock, memory === 'kept') : undefined;
    this.#journal = journal ?? this.journal;
    const own = {
      name,
      memory,
      journal,
      store: nodeFolder === undefined ? NO_MEMBER_FILE : memberFileIn(nodeFolder),
      marker: settings.policy.acceptsLostData ? startMarkerIn(nodeFolder) : undefined,
      damage: damage && unpackError(damage),
    };
    const transport = openTransport(settings.transport, this, warn);
    return new Promise((resolve, reject) => {
      const network: NodeNetwork = new NodeNetwork({ ...settings, ...own, transport }, this, {
        admitted: (admission) => {
          this.sendToHost({ type: 'admitted', cluster: network.member.view });
          resolve(admission);
        },
        failed: (error) => this.#fail(error),
        receive: (frame, from) => {
          if (this.#isRunning) this.#inboundFrom(from).take(frame);
          else this.#earlyFrames?.push({ frame, from });
        },
        arriving: (from) => {
          if (this.#isRunning) this.#node.noteArriving(from);
        },
        down: (peer) => this.#notePeerDown(peer),
        warn,
      });
      this.#network = network;
      network.open().catch(reject);
    });
  }

  /** Only the host writes `cluster.json`. If it cannot, it terminates this thread. */
  #raiseFormat(format: number): void {
    if (format <= this.#format) return;
    const flag = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    this.sendToHost({ type: 'raiseFormat', format, flag });
    Atomics.wait(flag, 0, 0);
    this.#format = format;
  }

  /** Sends a message to the host. */
  sendToHost(message: NodeMessage): void {
    this.#host.post(message);
  }

  requestTurn(turn: () => void): void {
    this.clock.soon(() => {
      // The thread may have been suspended. Receive queued frames before overdue timers fire, so that a
      // follower does not suspect a leader whose heartbeats are waiting in its queue.
      this.#host.drain();
      for (const link of this.#peers.values()) link.drain();
      if (this.#trace === undefined || this.#trace.isSampled) turn();
      else this.#tracedTurn(this.#trace, turn);
    });
  }

  send(destination: string, frame: Uint8Array<ArrayBuffer>): void {
    // Describe and timestamp the frame first: sending transfers its buffer, and the receiver may trace it
    // before this thread does.
    const isOwnClients = destination === this.#task.clients;
    const link = isOwnClients ? this.#host : this.#peers.get(destination);
    const traced = this.#trace?.sending(destination, frame, link?.nextSent);
    if (this.#cut.has(isOwnClients ? CLIENTS : destination)) {
      if (traced !== undefined) this.#trace?.stranded(traced, 'cut');
      return;
    }
    if (link === undefined && this.#network?.reaches(destination) === true) {
      this.#noteSent(destination, this.#network.send(destination, frame));
      return;
    }
    if (link === undefined) {
      if (traced !== undefined) this.#trace?.stranded(traced, 'down');
      return;
    }
    const atMs = this.#trace?.now() ?? 0;
    const isSent = link.send(frame);
    if (traced !== undefined) {
      if (isSent) this.#trace?.sent(link.lastSent, traced, atMs);
      else this.#trace?.stranded(traced, 'crowded');
    }
    this.#noteSent(destination, isSent);
  }

  flushFrames(): void {
    this.#network?.flush();
  }

  #notePeerDown(peer: string): void {
    if (this.#isRunning) this.#node.notePeerDown(peer);
  }

  #noteSent(destination: string, isSent: boolean): void {
    if (isSent) {
      this.#congested.delete(destination);
      return;
    }
    this.#framesLost += 1;
    if (!this.#congested.has(destination)) {
      this.#congested.add(destination);
      this.warn(
        new Error(
          `${this.#task.name}: ${destination} is not keeping up with incoming frames; frames are being dropped`,
        ),
      );
    }
  }

  idle(isIdle: boolean): void {
    this.sendToHost({ type: 'idle', isIdle });
  }

  failed(error: unknown): void {
    this.#batch.handOver();
    const packed = packError(error);
    this.#network?.announceFailure(packed);
    this.sendToHost({ type: 'failed', error: packed });
  }

  warn(error: Error): void {
    this.sendToHost({ type: 'warning', error: packError(error) });
  }

  #receive(frame: Uint8Array, from: string): void {
    this.#trace?.delivered(from, frame);
    this.#node.receive(frame, from);
  }

  #tracedTurn(trace: ThreadTrace, turn: () => void): void {
    const sinceMs = trace.now();
    turn();
    trace.add({ event: 'turn', node: this.#task.name, sinceMs });
    this.#batch.handOver();
  }

  #traced(disk: DiskName, journal: Journal): Journal {
    return new TracedJournal(journal, this.#task.name, disk, () =>
      this.#trace?.isSampled ? undefined : this.#trace,
    );
  }

  async #probe(request: number, { module, options }: ProbeReference): Promise<void> {
    // A tool that only watches must not make the node fail.
    const answer = await importModule(module)
      .then(({ probe }) => (probe as Probe)(this.#node.contents, options))
      .catch(() => undefined);
    this.sendToHost({ type: 'answer', request, answer });
  }

  #handle(message: HostMessage): void {
    switch (message.type) {
      case 'go':
        void this.#go();
        return;
      case 'peer':
        if (this.#unlinked === undefined) this.#connect(message.peer, message.end);
        else this.#unlinked.set(message.peer, message.end);
        return;
      case 'link':
        this.#setLink(message.link);
        this.sendToHost({ type: 'linked', request: message.request });
        return;
      case 'ask':
        // Send pending trace records before the response.
        this.#batch.handOver();
        if ('module' in message.query) void this.#probe(message.request, message.query);
        else
          this.sendToHost({
            type: 'answer',
            request: message.request,
            answer: this.#node.answer(message.query),
          });
        return;
      case 'killAfter':
        this.#node.killAfter(message.count, message.types, () => {
          this.#batch.handOver();
          this.#network?.flush();
          this.sendToHost({ type: 'counted' });
          // On a worker thread, this exits only the thread.
          process.exit();
        });
        return;
      case 'inspect':
        this.#setInspecting(message.inspecting);
        return;
      case 'trace':
        this.#setTracing(message.tracing);
        return;
      case 'probed':
        this.#workers.noteProbed(message.threadId, message.isPaused);
        return;
      case 'quiesce':
        quiesce(this.#program, () => this.sendToHost({ type: 'quiesced' }));
        return;
      case 'drain':
        this.#drain().catch((error: unknown) => this.#fail(error));
        return;
      case 'pause':
        this.#node.pause();
        return;
      case 'resume':
        this.#node.resume();
        this.clock.resume();
        return;
      default:
        message satisfies never;
    }
  }

  #fail(error: unknown): void {
    this.#node.halt();
    this.failed(error);
  }

  async #drain(): Promise<void> {
    const drain = this.#program?.drain;
    const graceMs = drain?.graceMs ?? 0;
    const drained = new Promise<void>((done) => drain?.begin(done));
    // Only the program may outlast the grace period. A blocked worker may not.
    const overdue = pause(realClock, graceMs, false).then(() => drained);
    // Worker output passes through this thread, and output that is buffered in either place is lost when the
    // node stops.
    await Promise.race([this.#workers.closeAfter(drained, graceMs), overdue]);
    await flushOutput();
    this.sendToHost({ type: 'drained' });
  }

  async #go(): Promise<void> {
    for (const [peer, end] of this.#unlinked ?? []) this.#connect(peer, end);
    this.#unlinked = undefined;
    try {
      const network = this.#network;
      if (network !== undefined) await new Promise<void>((resolve) => network.serve(this.#program!, resolve));
      if (this.#isUserProgramOnHosts) await this.#awaitConnections();
      this.#node.begin();
    } catch (error) {
      this.failed(error);
      return;
    }
    this.#isRunning = true;
    for (const { frame, from } of this.#earlyFrames ?? []) this.#inboundFrom(from).take(frame);
    this.#earlyFrames = undefined;
    this.sendToHost({ type: 'running' });
  }

  /** A user's protocol may not repeat its first messages, which are never lost on threads. */
  async #awaitConnections(): Promise<void> {
    this.#earlyFrames = [];
    const untilMs = realClock.now() + CONNECT_MS_MAX;
    while (this.#network?.isConnecting && realClock.now() < untilMs) await pause(realClock, CONNECT_POLL_MS);
  }

  #connect(peer: string, end: LinkEnd): void {
    this.#peers.get(peer)?.close();
    const inbound = this.#inboundFrom(peer);
    const link: Link<never, never> = new Link(end, {
      frame: (frame) => {
        this.#trace?.arrived(link.lastReceived, frame);
        inbound.take(frame);
      },
      message: () => {},
      closed: () => {
        if (this.#peers.get(peer) !== link) return;
        this.#peers.delete(peer);
        this.#notePeerDown(peer);
      },
    });
    this.#peers.set(peer, link);
  }

  #setLink({ peer, outbound, inbound }: PeerLink): void {
    if (outbound.connected) this.#cut.delete(peer);
    else this.#cut.add(peer);
    this.#inboundFrom(peer).change(inbound);
  }

  #inboundFrom(peer: string): Inbound {
    const known = this.#inbound.get(peer);
    if (known !== undefined) return known;
    const from = peer === CLIENTS ? this.#task.clients : peer;
    const inbound = new Inbound(realClock, this.random, {
      deliver: (frame) => this.#receive(frame, from),
      lose: (frame, reason) => this.#trace?.lost(from, frame, reason),
    });
    this.#inbound.set(peer, inbound);
    return inbound;
  }

  #setInspecting(inspecting: boolean): void {
    this.inspect = inspecting ? (event) => this.sendToHost({ type: 'inspection', event }) : undefined;
    this.#node.announceActors();
  }

  #setTracing(tracing: Tracing): void {
    const trace = tracing === 'off' ? undefined : this.#ownTrace;
    this.#ownTrace.isSampled = tracing === 'sampled';
    this.#batch.isLate = tracing === 'sampled';
    this.#trace = trace;
    this.traceState = trace && ((change) => trace.changed(change));
  }
}
