import type { Envelope } from '../../core/address.ts';
import { CLIENTS, type Host, type HostHandlers, type LinkDirection } from '../../core/host.ts';
import { endOf, type InspectionEvent } from '../../core/inspection/inspection.ts';
import type { NodeContents } from '../../core/inspection/probe.ts';
import type { NodeTally } from '../../core/inspection/tally.ts';
import type {
  DiskName,
  EndReason,
  IncarnationEvent,
  TraceEvent,
  TraceRecord,
} from '../../core/inspection/trace.ts';
import type { ActorSelection, ActorView, NodeResponses } from '../../core/inspection/views.ts';
import { loadWorker } from '../../core/load-worker.ts';
import type { MessageTypes, NodeState } from '../../core/node.ts';
import { loadProgram, quiesce } from '../../core/program.ts';
import type { Clock, Random, TurnStep } from '../../core/world.ts';
import { packFrames, unpackFrame } from '../../encoding/codec.ts';
import type { Memory } from '../../storage/memory.ts';
import { type MemoryDisk, viewOfRecords } from '../../storage/memory-journal.ts';
import { BadFrameError, NodeDiedError } from '../../support/errors.ts';
import { isolatedCallback } from '../../support/isolated-callback.ts';
import { checkOptions, withDefaults } from '../../support/options.ts';
import { isError } from '../../support/realms.ts';
import { BadSimulationError } from './errors.ts';
import { EventLoop } from './event-loop.ts';
import { IdleSkip } from './idle-skip.ts';
import { LostConnections } from './lost-connections.ts';
import { type LateFrame, type MessageFilter, SimulatedNetwork } from './network.ts';
import { NodeTable } from './node-table.ts';
import { derivedRandom } from './seed.ts';
import { CALM_DISK, type DiskSettings, type NetworkSettings, type Pace } from './settings.ts';
import { SIMULATED_HOST_RULES, type SimulatedHostOptions } from './simulated-host-options.ts';
import { SimulatedNode } from './simulated-node.ts';
import { VirtualClock } from './virtual-clock.ts';

/**
 * Runs all nodes on one thread in virtual time. One seed determines the entire run.
 *
 * Time advances only in {@link run}, {@link runUntil}, {@link runWhile} and {@link step}, which run events
 * one at a time. Client code may use promises, but no real timers or I/O. After each event that reaches
 * client code (a response, a timer, a node's exit, a trace or inspection event), all pending promise chains
 * run to completion before the next event. The host waits for them with `process.nextTick`, which costs a
 * microsecond or two. Programs load in real time, while virtual time is paused.
 *
 * Except in {@link step}, idle time is skipped, unless `skipIdle` is false.
 *
 * @example
 * ```ts
 * await using host = new SimulatedHost({
 *   nodes: ['a', 'b', 'c'],
 *   program: { module: new URL('./program.js', import.meta.url).href, options: {} },
 *   seed: 42,
 *   network: { lossProbability: 0.1 },
 * });
 * const replies: Envelope[] = [];
 * host.attach({ receive: (envelopes) => replies.push(...envelopes), ended: () => {}, warn: console.warn });
 * await host.start(host.nodes);
 *
 * host.send('a', [{ to: 'a/echo', from: 'clients/me', message: { type: 'ping' } }]);
 * await host.runUntil(() => replies.length > 0, 1000);
 * ```
 */
export class SimulatedHost implements Host {
  readonly clock: Clock;
  readonly random: Random;
  readonly #seeds: Random;
  readonly #options: SimulatedHostOptions;
  readonly #diskSettings: DiskSettings;
  readonly #clock = new VirtualClock();
  readonly #network: SimulatedNetwork;
  readonly #connections: LostConnections;
  readonly #loop = new EventLoop(this.#clock, (untilMs) => this.#idleSkip?.skip(untilMs) === true);
  /** Undefined if idle time is not skipped. */
  readonly #idleSkip: IdleSkip | undefined;
  readonly #table: NodeTable;
  /** The number of incarnations so far, by node name. Includes removed nodes. */
  readonly #incarnations = new Map<string, number>();
  readonly #tracers = new Set<(record: TraceRecord) => void>();
  readonly #frameWatchers = new Set<(frame: Uint8Array, from: string) => void>();
  #handlers: HostHandlers | undefined;
  #inspector: ((event: InspectionEvent) => void) | undefined;
  #disposed = false;

  constructor(options: SimulatedHostOptions) {
    checkOptions(SIMULATED_HOST_RULES, options);
    const { nodes, seed, trace } = options;
    this.#options = options;
    this.#diskSettings = withDefaults(CALM_DISK, options.disk);
    this.#table = new NodeTable({
      journal: options.journal ?? 'lmdb',
      damaged: options.damaged ?? 'setAside',
      pace: { turnMsMax: 0, flushMsMax: this.#diskSettings.flushMsMax },
    });
    for (const name of nodes) this.#table.add(name);
    const clock = this.#clock;
    clock.onSchedule = options.onSchedule;
    if (trace !== undefined) this.#tracers.add(trace);
    const idleSkip =
      options.skipIdle === false
        ? undefined
        : new IdleSkip({
            clock,
            nodes: () => this.#table.names.flatMap((name) => this.#table.of(name).incarnation?.quiet ?? []),
            pausing: (microseconds) => this.#network.notePause(microseconds),
          });
    this.#idleSkip = idleSkip;
    const clientTimer = (run: () => void) => () => {
      this.#loop.reachClients();
      this.#trace?.({ event: 'timer', node: CLIENTS });
      run();
    };
    this.clock = {
      now: () => clock.now(),
      soon: (run) =>
        clock.soon(() => {
          this.#loop.reachClients();
          run();
        }),
      after: (ms, run) => clock.after(ms, clientTimer(run)),
      poll: idleSkip && ((ms, run) => idleSkip.poll(ms, clientTimer(run))),
    };
    this.random = derivedRandom(seed, CLIENTS);
    this.#seeds = derivedRandom(seed, 'seeds');
    this.#network = new SimulatedNetwork({
      clock,
      random: derivedRandom(seed, 'network'),
      settings: options.network ?? {},
      ordersDuplicates: options.ordersDuplicates,
      keepsFrames: options.keepsFrames,
      traffic: options.traffic,
      isUp: (name) => this.#isUp(name),
      faulted: (link, fault) => idleSkip?.noteFrameFault(link, fault),
      deliver: (from, to, frame) => {
        for (const watcher of this.#frameWatchers) watcher(frame, from);
        return this.#deliver(from, to, frame);
      },
      arriving: (from, to) => {
        if (to === CLIENTS) this.#handlers?.arriving?.(from);
        else this.#table.of(to).incarnation?.noteArriving(from);
      },
      tracer: () => this.#trace,
    });
    this.#connections = new LostConnections({
      seed,
      clock,
      notify: (name, peer) => {
        const incarnation = this.#table.find(name)?.incarnation;
        if (incarnation?.isRunning === true) incarnation.node.notePeerDown(peer);
      },
      isCut: (link) => this.#network.isCut(link),
    });
  }

  attach(handlers: HostHandlers): void {
    const reached = () => {
      this.#loop.reachClients();
      return handlers;
    };
    this.#handlers = {
      receive: (envelopes, from) => reached().receive(envelopes, from),
      ended: (node, error) => reached().ended(node, error),
      arriving: (node) => reached().arriving?.(node),
      warn: (error) => reached().warn(error),
    };
  }

  get nodes(): readonly string[] {
    return this.#table.names;
  }

  get removedNodes(): readonly string[] {
    return this.#table.removedNodes;
  }

  async open(): Promise<void> {}

  async start(nodes: readonly string[]): Promise<void> {
    await this.#loop.load(() => this.#start(nodes));
  }

  async add(node: string): Promise<void> {
    await this.#loop.load(async () => {
      this.#table.add(node);
      this.#reportLifecycle({ event: 'member', node, present: true });
      try {
        await this.#start([node]);
      } catch (reason) {
        this.#removeNode(node);
        throw reason;
      }
    });
  }

  async remove(node: string): Promise<void> {
    if (this.#table.has(node)) this.#end(node, 'killed');
    await this.#loop.load(async () => this.#removeNode(node));
  }

  async kill(node: string): Promise<void> {
    this.#end(node, 'killed');
  }

  /**
   * Lets the program of a node finish its work, as a host does before it closes. Resolves when the program is done
   * or its grace period has passed. The node runs until it is killed.
   * @param extend Adds the waits of a client to those of the program, as for `NodeGroup.quiesce`.
   */
  async drain(node: string, drainMs = 0, extend?: (quiesced: Promise<void>) => Promise<void>): Promise<void> {
    const drainOf = () => (this.#isUp(node) ? this.#table.of(node).incarnation!.node.drain : undefined);
    const drain = drainOf();
    if (drain === undefined) return;
    if (drainMs > 0) {
      const quiesced = this.#within(drainMs, (done) => quiesce({ drain }, done));
      await (extend?.(quiesced) ?? quiesced);
    }
    // The node may have crashed meanwhile.
    if (drainOf() === drain)
      await this.#within(drain.timeoutMs ?? drain.graceMs, (done) => drain.begin(done));
  }

  #within(ms: number, begin: (done: () => void) => void): Promise<void> {
    this.#idleSkip?.noteChange();
    return new Promise((resolve) => {
      const done = (): void => {
        cancel();
        this.#loop.reachClients();
        resolve();
      };
      const cancel = this.clock.after(ms, done);
      begin(done);
    });
  }

  killAfter(node: string, count: number, types: MessageTypes): void {
    if (!Number.isSafeInteger(count) || count < 0) {
      throw new BadSimulationError(`killAfter ${count}`, 'the count must be an integer of at least 0');
    }
    this.#table.of(node).incarnation?.node.killAfter(count, types, () => {
      this.#end(node, 'countdown');
      this.#reportEnded(node, undefined);
    });
  }

  /**
   * Crashes a node in the middle of a turn, the `turns`-th time from now that it reaches `step`. The turn's
   * unsent messages are lost.
   */
  interruptAt(node: string, step: TurnStep, turns: number): void {
    this.#table.of(node).incarnation?.interruptAt(step, turns);
  }

  /** Cancels a pending {@link killAfter} or {@link interruptAt}. */
  disarm(node: string): void {
    const { incarnation } = this.#table.of(node);
    incarnation?.node.killAfter(Number.MAX_SAFE_INTEGER, [], () => {});
    incarnation?.interruptAt(undefined, 0);
  }

  /**
   * Crashes a node like {@link kill}, but with torn writes: some records of the transaction that each disk
   * was about to write are left on that disk, damaged. Returns the affected disks.
   */
  killTorn(node: string): readonly DiskName[] {
    const entry = this.#table.of(node);
    const torn = entry.incarnation?.endTorn() ?? [];
    this.#end(node, 'killed');
    for (const disk of torn) this.#trace?.({ event: 'damage', node, disk, how: 'torn' });
    return torn;
  }

  /**
   * Stops a worker of a node as if its thread had exited while idle, and replaces it. `index` is taken modulo
   * the number of the node's workers. Does nothing if the node has none.
   */
  crashWorker(node: string, index: number): void {
    this.#table.of(node).incarnation?.crashWorker(index);
    this.#idleSkip?.noteChange();
  }

  /** Changes the speed of a node's turns and flushes. */
  changePace(node: string, changes: Partial<Pace>): void {
    const entry = this.#table.of(node);
    entry.pace = { ...entry.pace, ...changes };
    this.#idleSkip?.noteChange();
    this.#trace?.({ event: 'pace', node, ...entry.pace });
  }

  /** Pauses a node for `ms` milliseconds of virtual time. Events that arrive in the meantime are queued. */
  pause(node: string, ms: number): void {
    this.#table.of(node).incarnation?.pause(ms);
    this.#idleSkip?.noteChange(ms);
    this.#trace?.({ event: 'pause', node, ms });
  }

  async link(a: string, b: string, connected: boolean): Promise<void> {
    this.linkOneWay(a, b, connected);
    this.linkOneWay(b, a, connected);
  }

  /** Disconnects (false) or reconnects (true) one direction of a link. Either end may be `clients`. */
  linkOneWay(from: string, to: string, connected: boolean): void {
    for (const end of [from, to]) if (end !== CLIENTS) this.#table.of(end);
    if (!connected && !this.#network.isCut({ from, to }) && from !== CLIENTS && to !== CLIENTS)
      this.#connections.cut(from, to);
    this.#network.link(from, to, connected);
    this.#idleSkip?.noteChange();
  }

  async changeLink(
    from: string,
    to: string,
    { connected, ...quality }: Partial<LinkDirection>,
  ): Promise<void> {
    for (const end of [from, to]) if (end !== CLIENTS) this.#table.of(end);
    if (connected !== undefined) this.linkOneWay(from, to, connected);
    if (Object.keys(quality).length > 0) this.#network.degrade(from, to, quality);
    this.#idleSkip?.noteChange();
  }

  /** Limits the bandwidth of one direction of a link, so that frames queue up. A rate of 0 lifts the limit. */
  throttle(from: string, to: string, bytesPerMs: number): void {
    this.#network.throttle(from, to, bytesPerMs);
    this.#idleSkip?.noteChange();
  }

  /** Delays the next matching frame, or a duplicate of it. */
  delayNext(late: LateFrame): void {
    this.#network.delayNext(late);
  }

  /** Drops all frames between nodes that contain a message of these types, until the next call. */
  dropMessages(filter: MessageFilter): void {
    this.#network.dropMessages(filter);
    this.#idleSkip?.noteChange();
  }

  /** Sends a random frame of the last `ageMsMax` milliseconds again. Does nothing without the option `keepsFrames`. */
  repeatFrame(random: Random, ageMsMax: number): void {
    this.#network.repeatFrame(random, ageMsMax);
    this.#idleSkip?.noteChange();
  }

  /**
   * Delivers an in-flight frame before any other event. `frame` is its trace id, so tracing must be on.
   * Returns false if the frame is not in flight.
   */
  deliverNext(frame: string): boolean {
    return this.#network.deliverNext(frame);
  }

  /**
   * Drops an in-flight frame, identified as in {@link deliverNext}. Returns false if the frame is not in
   * flight.
   */
  lose(frame: string): boolean {
    return this.#network.lose(frame);
  }

  /**
   * Drops every in-flight frame that will not arrive within 100 ms, so that no stale frames arrive after
   * that. Nodes that have not noticed a cut link yet never do.
   */
  loseLate(): void {
    this.#network.loseLate();
    this.#connections.forgetCuts();
  }

  /** Reconnects every link in both directions, and removes all extra loss, delay and limits on bandwidth. */
  mendLinks(): void {
    this.#network.mendLinks();
    this.#idleSkip?.noteChange();
  }

  /** Changes the network settings from now on, for example to alternate between faulty and calm phases. */
  changeNetwork(changes: Partial<NetworkSettings>): void {
    this.#network.change(changes);
    this.#idleSkip?.noteChange();
    this.#trace?.({ event: 'network', changes });
  }

  send(node: string, envelopes: readonly Envelope[]): void {
    if (this.#disposed) return;
    for (const frame of packFrames(envelopes)) this.#network.send(CLIENTS, node, frame);
  }

  async tally(node: string): Promise<NodeTally | undefined> {
    return this.#table.of(node).incarnation?.node.tally;
  }

  async charts(node: string): Promise<NodeResponses['charts'] | undefined> {
    return this.#table.of(node).incarnation?.node.charts;
  }

  async actors(node: string, selection?: ActorSelection): Promise<readonly ActorView[] | undefined> {
    return this.#table.of(node).incarnation?.node.actors(selection);
  }

  inspect(listener: ((event: InspectionEvent) => void) | undefined): void {
    const isolated = listener && isolatedCallback('inspect', listener);
    this.#inspector =
      isolated &&
      ((event) => {
        this.#loop.reachClients();
        isolated(event);
      });
    for (const name of this.running) this.#table.of(name).incarnation?.node.announceActors();
  }

  trace(listener: (record: TraceRecord) => void): () => void {
    const tracer = isolatedCallback('trace', listener);
    const atMs = this.#clock.now();
    for (const event of this.#network.brokenLinks) tracer({ atMs, ...event });
    for (const node of this.running) {
      tracer({ atMs, event: 'start', node, life: this.#incarnations.get(node) ?? 0 });
      for (const { address: actor, value: after } of this.actorsOf(node))
        tracer({ atMs, event: 'state', node, actor, on: 'xstate.init', before: null, after });
    }
    this.#tracers.add(tracer);
    return () => this.#tracers.delete(tracer);
  }

  /** Passes the bytes of each frame that arrives to `watcher`, for checking invariants. Returns a function that stops the calls. */
  watchFrames(watcher: (frame: Uint8Array, from: string) => void): () => void {
    this.#frameWatchers.add(watcher);
    return () => this.#frameWatchers.delete(watcher);
  }

  /** The names of the running nodes. */
  get running(): readonly string[] {
    return this.#table.names.filter((name) => this.#table.of(name).incarnation?.isRunning);
  }

  /** Returns the current state of a node's actors, or an empty array if the node is not running. */
  actorsOf(node: string, selection?: ActorSelection): readonly ActorView[] {
    return this.#table.of(node).incarnation?.node.actors(selection) ?? [];
  }

  /**
   * Returns a node's live actors and timers without copying them, or undefined if the node is not running.
   */
  stateOf(node: string): NodeState | undefined {
    const incarnation = this.#table.find(node)?.incarnation;
    return incarnation?.isRunning === true ? incarnation.node.state : undefined;
  }

  /** Returns the actors, timers and disks of a node without copying them. A node that is down has only its disks. */
  contentsOf(node: string): NodeContents {
    const { incarnation, disk, storeDisk } = this.#table.of(node);
    if (incarnation?.isRunning) return incarnation.node.contents;
    return { journal: viewOfRecords(disk.records, disk), store: viewOfRecords(storeDisk.records, storeDisk) };
  }

  /** The messages that were sent, and are neither processed nor lost yet, for checking invariants. */
  get pendingMessages(): Envelope[] {
    return [
      ...this.running.flatMap((name) => this.#table.of(name).incarnation?.node.waitingMessages ?? []),
      ...this.#network.frames.flatMap((frame) => unpackFrame(frame)),
    ];
  }

  /** Returns the disk of a node's journal as a crash would leave it, for checking invariants. */
  diskOf(node: string): MemoryDisk {
    return this.#table.of(node).disk;
  }

  /** Returns the disk of a node's store as a crash would leave it. */
  storeDiskOf(node: string): MemoryDisk {
    return this.#table.of(node).storeDisk;
  }

  /** Returns the data status of a running node, or the one that its next incarnation would start with. */
  memoryOf(node: string): Memory {
    return this.#table.memoryOf(node);
  }

  /** Returns whether a node is running and has writes that are not yet durable. */
  isFlushing(node: string): boolean {
    const { incarnation } = this.#table.of(node);
    return incarnation !== undefined && incarnation.journal.waiting + incarnation.store.waiting > 0;
  }

  /**
   * Deletes the files of a stopped node.
   * @throws BadSimulationError if the node is running.
   */
  forget(node: string): void {
    const entry = this.#table.of(node);
    if (entry.incarnation !== undefined)
      throw new BadSimulationError(`"${node}" is running`, 'kill it first');
    entry.disk.erase();
    entry.storeDisk.erase();
    entry.isMissing = entry.ran;
    for (const disk of ['journal', 'store'] as const)
      this.#trace?.({ event: 'damage', node, disk, how: 'lost' });
  }

  /**
   * Corrupts one record on a node's disk, whether or not the node is running. `position` selects the record,
   * from 0 (first) to 1 (last). Returns false if the disk is empty.
   */
  rot(node: string, disk: DiskName, position: number): boolean {
    const on = disk === 'journal' ? this.diskOf(node) : this.storeDiskOf(node);
    const records = [...on.records.from('')];
    const record = records[Math.min(records.length - 1, Math.floor(position * records.length))];
    if (record === undefined) return false;
    on.rot(record.key);
    this.#trace?.({ event: 'damage', node, disk, how: 'rot' });
    return true;
  }

  /** The nodes' wall clock, which starts at 0. Setting it does not move the alarms that are already scheduled. */
  get timeMs(): number {
    return this.#clock.epochMs + this.#clock.now();
  }

  set timeMs(timeMs: number) {
    this.#clock.epochMs = timeMs - this.#clock.now();
  }

  /** The time of the next event, or undefined if none is scheduled. */
  get nextMs(): number | undefined {
    return this.#clock.nextMs;
  }

  /** Whether nothing is scheduled except the timers that pause in idle time, such as heartbeats and polls. */
  get hasOnlyPeriodicEvents(): boolean {
    return this.#clock.pauseEnd(Number.POSITIVE_INFINITY) === Number.POSITIVE_INFINITY;
  }

  /**
   * Runs the next event and the client code that it triggers. Resolves with false if no event is scheduled.
   */
  step(): Promise<boolean> {
    return this.#loop.step();
  }

  /** Advances virtual time to `untilMs`, and runs all events up to and including that time. */
  run(untilMs: number): Promise<void> {
    return this.#loop.run(untilMs);
  }

  /**
   * Runs events until `condition` returns true. The condition is checked after each event, and after each
   * skip of idle time.
   *
   * @throws SimulationLimitError if the condition is not met within `limitMs` of virtual time from now.
   * @throws SimulationStuckError if no events remain.
   */
  runUntil(condition: () => boolean, limitMs: number): Promise<void> {
    return this.#loop.runUntil(condition, limitMs);
  }

  /**
   * Runs events until `promise` settles, and then resolves or rejects with its outcome.
   * @throws SimulationLimitError or SimulationStuckError, as {@link runUntil} does.
   */
  async runWhile<Result>(promise: Promise<Result>, limitMs: number): Promise<Result> {
    let settled = false;
    const settle = () => {
      settled = true;
    };
    promise.then(settle, settle);
    await this.runUntil(() => settled, limitMs);
    return promise;
  }

  /** Stops all nodes and cancels all timers. */
  async close(): Promise<void> {
    this.#disposed = true;
    for (const name of this.#table.names) this.#end(name, 'killed');
    this.#clock.clear();
    await this.#loop.loaded();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #isUp(name: string): boolean {
    return name === CLIENTS || this.#table.find(name)?.incarnation?.isRunning === true;
  }

  #removeNode(name: string): void {
    if (!this.#table.has(name)) return;
    this.#end(name, 'killed');
    this.#table.remove(name);
    this.#network.forget(name);
    this.#reportLifecycle({ event: 'member', node: name, present: false });
  }

  /** Emits a trace event. Undefined while tracing is off. */
  get #trace(): ((event: TraceEvent) => void) | undefined {
    if (this.#tracers.size === 0) return undefined;
    return (event) => {
      this.#loop.reachClients();
      const record = { atMs: this.#clock.now(), ...event };
      for (const tracer of this.#tracers) tracer(record);
    };
  }

  #reportLifecycle(event: IncarnationEvent, error?: unknown): void {
    this.#idleSkip?.noteChange();
    if (event.event === 'crash') this.#inspector?.(endOf(event.node));
    this.#options.onIncarnation?.(event, error);
    this.#trace?.(event);
  }

  async #start(names: readonly string[]): Promise<void> {
    const { program: reference } = this.#options;
    const failures: unknown[] = [];
    let begun = false;
    const idle = [...new Set(names)].filter((name) => this.#table.of(name).incarnation === undefined);
    this.#table.prepareStart(idle, this.nodes, (warning) => this.#handlers?.warn(warning));
    const starting = idle.map((name) =>
      this.#create(name, (error) => {
        if (begun) this.#fail(name, error);
        else failures.push(error);
      }),
    );
    try {
      for (const incarnation of starting) {
        const { name, node, journal, store, random, clock, alarm } = incarnation;
        // Clone the options, as happens when they are sent to a node's thread.
        const cloned = structuredClone(reference.options);
        const { sharedOptions } = this.#options;
        const options = sharedOptions ? { ...(cloned as object), ...sharedOptions } : cloned;
        const { memory } = this.#table.of(name);
        const inject = node.inject.bind(node);
        const timeMs = () => this.timeMs;
        const context = {
          node: name,
          nodes: this.nodes,
          memory,
          journal,
          store,
          random,
          clock,
          timeMs,
          newSeed: () => String(this.#seeds.next()),
          unpausedMs: incarnation.unpausedMs,
          inject,
          alarm,
          startWorker: incarnation.startWorker.bind(incarnation),
          tracer: () => this.#table.find(name)?.incarnation?.traceState,
        };
        node.load(await loadProgram({ ...reference, options }, context));
      }
      for (const { name } of starting) this.#table.of(name).ran = true;
      for (const incarnation of starting) {
        if (incarnation.hasEnded)
          throw new NodeDiedError(incarnation.name, new Error('it was killed during startup'));
        incarnation.run();
        if (failures.length > 0) throw failures[0];
      }
      begun = true;
    } catch (error) {
      for (const { name } of starting) this.#end(name, 'failed');
      throw error;
    }
  }

  #create(name: string, failed: (error: unknown) => void): SimulatedNode {
    const entry = this.#table.of(name);
    const incarnation = (this.#incarnations.get(name) ?? 0) + 1;
    this.#incarnations.set(name, incarnation);
    entry.incarnation = new SimulatedNode({
      name,
      incarnation,
      seed: this.#options.seed,
      clock: this.#clock,
      loop: this.#loop,
      clockRate: this.#options.clockRates?.[name] ?? 1,
      disk: entry.disk,
      storeDisk: entry.storeDisk,
      diskSettings: this.#options.journal === 'memory' ? undefined : this.#diskSettings,
      send: (to, frame) => this.#network.send(name, to, frame),
      reaches: this.#idleSkip && ((to) => this.#isUp(to) && !this.#network.isCut({ from: name, to })),
      pace: () => entry.pace,
      failed,
      interrupted: () => {
        this.#end(name, 'interrupted');
        this.#reportEnded(name, undefined);
      },
      warn: (error) => this.#handlers?.warn(error),
      inspector: () => this.#inspector,
      reportLifecycle: (event, error) => this.#reportLifecycle(event, error),
      onTurn: this.#options.onTurn,
      keepsDone: this.#options.keepsDone,
      checkLocal: this.#options.checkLocal,
      loadWorker: (reference, context) => (this.#options.loadWorker ?? loadWorker)(reference, context, name),
      tracer: () => this.#trace,
    });
    return entry.incarnation;
  }

  #end(name: string, reason: EndReason, error?: unknown): void {
    const entry = this.#table.of(name);
    if (entry.incarnation === undefined) return;
    entry.incarnation.end(reason, error);
    entry.incarnation = undefined;
    if (!this.#disposed) this.#connections.ended(name, this.#incarnations.get(name) ?? 0, this.running);
    if (this.#options.journal !== 'memory') return;
    entry.disk.erase();
    entry.storeDisk.erase();
  }

  #fail(name: string, error: unknown): void {
    this.#end(name, 'failed', error);
    this.#reportEnded(name, isError(error) ? error : new NodeDiedError(name, error));
  }

  /**
   * Reports a stopped node in a separate event, because the node is in mid-turn and client code must not run
   * inside a turn.
   */
  #reportEnded(name: string, error: Error | undefined): void {
    this.#clock.after(0, () => this.#handlers?.ended(name, error));
  }

  #deliver(from: string, to: string, frame: Uint8Array<ArrayBuffer>): void {
    if (to !== CLIENTS) {
      this.#table.find(to)?.incarnation?.node.receive(frame, from);
      return;
    }
    try {
      this.#handlers?.receive(unpackFrame(frame), from);
    } catch (error) {
      if (!(error instanceof BadFrameError)) throw error;
      this.#handlers?.warn(error);
    }
  }
}
