import type { Host } from '../../actors/core/host.ts';
import type { Chart } from '../../actors/core/inspection/chart.ts';
import type { InspectionEvent } from '../../actors/core/inspection/inspection.ts';
import type { ProbeReference } from '../../actors/core/inspection/probe.ts';
import { type NodeTally, sumOfTallies } from '../../actors/core/inspection/tally.ts';
import type { TraceOptions, TraceRecord } from '../../actors/core/inspection/trace.ts';
import { ACTOR_SELECTION, type ActorSelection, type ActorView } from '../../actors/core/inspection/views.ts';
import { type Cancel, pause } from '../../actors/core/world.ts';
import {
  asWarning,
  isSynodError,
  NoSuchNodeError,
  SynodError,
  type Warning,
} from '../../actors/support/errors.ts';
import { isolatedCallback } from '../../actors/support/isolated-callback.ts';
import {
  callback,
  checkOption,
  checkOptions,
  countMax,
  flag,
  oneOf,
  optionsOf,
  type Rules,
  required,
  text,
} from '../../actors/support/options.ts';
import { Gateway } from '../client/gateway.ts';
import { NodeDownError } from '../errors.ts';
import { AttemptsAbortedError } from '../support/attempts-aborted.ts';
import { CallScope } from './call-scope.ts';
import { type BadLinkOptions, LinkControls, type LinkEndpoint, type LinkOptions } from './link-controls.ts';
import { Monitoring } from './metrics/monitoring.ts';
import { Restarter } from './restarter.ts';
import { Topology } from './topology.ts';
import { WatchdogReports } from './watchdog-reports.ts';

/** Callbacks for events in a cluster. */
export interface ClusterEvents {
  /**
   * Called when a node stops on its own or fails to start. `error` is undefined after a scheduled crash, such
   * as from `crashLeaderAfter`.
   */
  readonly onNodeEnded?: (node: number, error: Error | undefined) => void;
  /** Called when a failed node has been restarted automatically. */
  readonly onNodeRestarted?: (node: number) => void;
  /**
   * Called for a problem that does not fail any call, usually one that has already been corrected. The warning is an
   * `Error` with a `code`, which docs/errors.md explains.
   *
   * By default, warnings are emitted as process warnings. The default omits failed connections between hosts, and
   * problems that correct themselves. It prints equal warnings about many actors only once, and then their number.
   */
  readonly onWarning?: (warning: Warning) => void;
}

/** The restart policy and event callbacks of a cluster. */
export interface NodeGroupOptions extends ClusterEvents {
  /**
   * Maximum number of consecutive automatic restarts of a failed node. Defaults to 20, and 0 disables restarts.
   * The delay starts at 50 ms and doubles each time, up to 5 s. A node is never restarted automatically after
   * `crash`. Failures that are caused by a full disk do not count, and the delay returns to 50 ms after ten seconds without
   * a failure.
   */
  readonly restartsMax?: number;
}

export type NodeSource = Pick<Host, 'tally' | 'charts' | 'actors'>;

export const GROUP_RULES: Rules<NodeGroupOptions> = {
  onNodeEnded: callback,
  onNodeRestarted: callback,
  onWarning: callback,
  restartsMax: countMax(0),
};

const TRACE_OPTIONS = optionsOf<TraceOptions>({ sampled: flag });

/**
 * Errors from loading the program. Every node runs the same program, so all of them would fail the same way.
 */
const SAME_ON_ALL: ReadonlySet<string> = new Set([
  'SYNOD_MODULE_FAILED',
  'SYNOD_NESTED_CLUSTER',
  'SYNOD_PROVIDE_FAILED',
  'SYNOD_START_FAILED',
  'SYNOD_UNKNOWN_APPLICATION',
]);

/** The polling interval of `until`. */
const POLL_MS = 4;

/**
 * The base class of all clusters. Manages the nodes' lifecycle and provides fault injection and inspection,
 * independent of the protocol.
 */
export abstract class NodeGroup implements AsyncDisposable {
  protected readonly host: Host;
  protected readonly topology: Topology;
  protected readonly gateway: Gateway;
  protected readonly events: ClusterEvents;
  /** The error of the node that failed most recently. */
  protected lastFailure: Error | undefined;
  readonly #restartsMax: number;
  /** The restarters of the nodes that should be running. */
  readonly #restarters = new Map<string, Restarter>();
  /** The errors of the local nodes that have failed without a restarter, and are still down. */
  readonly #unwatchedErrors = new Map<string, Error | undefined>();
  readonly #watchdogs = new WatchdogReports();
  protected readonly calls = new CallScope(() => this.gateway.hold());
  readonly #links: LinkControls;
  readonly #monitoring = new Monitoring();
  /** Called after all nodes have stopped. */
  readonly #onClosed: () => Promise<void>;
  readonly #clients = new Set<AsyncDisposable>();
  #upWaiters: { readonly name: string; readonly resolve: (up: boolean) => void }[] = [];
  /** The crash or restart in progress, by node. */
  readonly #changes = new Map<string, Promise<void>>();
  /** Nodes in other processes that have been reached at least once. */
  readonly #reached = new Set<string>();
  readonly #addedListeners = new Set<(node: number) => void>();
  #inspectHosted: NodeGroup['inspect'] | undefined;
  #clientCount = 0;
  #quiesced: Promise<void> | undefined;
  /** Each executor reports the attempts that closing has aborted, and one warning names their sum. */
  #abortedAttempts = 0;
  #closing: Promise<void> | undefined;

  /** @param clientRole The role on each node that handles client requests. */
  protected constructor(
    host: Host,
    clientRole: string,
    { restartsMax = 0, ...events }: NodeGroupOptions,
    afterwards: () => Promise<void> = async () => {},
  ) {
    this.host = host;
    this.events = events;
    this.#restartsMax = restartsMax;
    this.#onClosed = afterwards;
    this.topology = new Topology(() => host.nodes);
    this.#links = new LinkControls(host, this.topology, (node) => this.nameOf(node));
    this.gateway = new Gateway(host, clientRole);
    host.attach({
      receive: (envelopes, from) => this.gateway.receive(envelopes, from),
      ended: (node, error) => this.noteFailed(node, error),
      started: (node) => this.#noteReached(node),
      measured: (node, roundTripMs) => this.gateway.links.noteRoundTrip(node, roundTripMs),
      arriving: (node) => this.gateway.noteTransfer(node),
      restored: () => this.noteRestored(),
      warn: (error) => {
        const warning = asWarning(error);
        // The executors of a closing process share one warning.
        const count = warning.code === 'SYNOD_ATTEMPTS_ABORTED' && Number.parseInt(warning.message, 10);
        if (count && NodeGroup.isClosing(this)) this.#abortedAttempts += count;
        else events.onWarning?.(warning);
      },
    });
  }

  /**
   * Not for direct use. Resolves when the nodes of this process have finished their running work, or after `drainMs`.
   * @param extend Receives the promise of the nodes, and returns the one to wait for. Only the first call uses it.
   */
  static async quiesce(
    group: NodeGroup,
    drainMs: number,
    extend: (quiesced: Promise<void>) => Promise<void>,
  ): Promise<void> {
    if (group.isClosed) return;
    const { host, gateway } = group;
    gateway.hold();
    if (host.quiesce !== undefined) group.#quiesced ??= extend(host.quiesce());
    let cancel: Cancel | undefined;
    const overdue = new Promise<void>((resolve) => {
      if (Number.isFinite(drainMs)) cancel = host.clock.after(drainMs, resolve);
    });
    await Promise.race([group.#quiesced, overdue]);
    cancel?.();
  }

  /** Not for direct use. Returns whether `close` has been called. */
  static isClosing(group: NodeGroup): boolean {
    return group.isClosed || group.#quiesced !== undefined;
  }

  /** Not for direct use. Connects to the nodes that respond, however few they are. */
  static async reach(group: NodeGroup): Promise<void> {
    await group.host.open();
    await group.untilAllTried();
  }

  /** Not for direct use. */
  static runsHere(group: NodeGroup, node: number): boolean {
    return group.isOwn(String(node));
  }

  /** Not for direct use. Returns whether the group has started a process for each node. */
  static hasProcesses(group: NodeGroup): boolean {
    return group.host.addressOf !== undefined;
  }

  /** Not for direct use. Returns the address of a node for which the group has started a process. */
  static addressOf(group: NodeGroup, node: number): string | undefined {
    return group.host.addressOf?.(String(node));
  }

  /** Not for direct use. Returns the cut links, and the running nodes that have lost their journals. */
  static faultsOf(group: NodeGroup): { cut: Topology['cut']; nonVoting: readonly string[] } {
    return { cut: group.topology.cut, nonVoting: group.gateway.outages.voters?.nonVoting ?? [] };
  }

  /** Not for direct use. */
  static async probe(group: NodeGroup, node: string, probe: ProbeReference): Promise<unknown> {
    return group.host.probe?.(node, probe);
  }

  /** Not for direct use. */
  static monitoringOf(group: NodeGroup): Monitoring {
    return group.#monitoring;
  }

  /** Not for direct use. */
  static watchdogsOf(group: NodeGroup): Pick<WatchdogReports, 'trace'> {
    return group.#watchdogs;
  }

  /** Not for direct use. Passes the listener of {@link inspect} on to the source of the events of users' actors. */
  static inspectHostedWith(group: NodeGroup, inspect: NodeGroup['inspect']): void {
    group.#inspectHosted = inspect;
  }

  /** The numbers of all current nodes. */
  get nodes(): readonly number[] {
    return this.host.nodes.map(Number);
  }

  /** The cluster id, or undefined if the whole cluster runs in one process. */
  get id(): string | undefined {
    return this.host.roster?.cluster;
  }

  /**
   * Returns why a node in another process is unreachable, or undefined if it is reachable or runs in this
   * process.
   */
  whyDown(node: number): string | undefined {
    return this.host.whyDown?.(this.nameOf(node));
  }

  /** Returns the error that stopped a local node, if the cluster has given up restarting it. */
  finalErrorOf(node: number): Error | undefined {
    const name = this.nameOf(node);
    return this.#restarters.get(name)?.finalError ?? this.#unwatchedErrors.get(name);
  }

  /**
   * Terminates a node's thread abruptly, and resolves when it has exited. The node stays down until
   * {@link restart} is called, even if it was already down.
   * @throws NoSuchNodeError if the node does not exist.
   */
  crash(node: number): Promise<void> {
    return this.calls.run('crashing a node', async () => {
      const name = this.nameOf(node);
      await this.inTurn(name, async () => {
        this.stopRestarting(name);
        if (!this.topology.isUp(name)) return;
        if (this.isOwn(name)) this.noteEnded(name);
        await this.host.kill(name);
      });
    });
  }

  /**
   * Crashes a node just before it next sends a message of this type to another node.
   * @param message A message type of the protocol, such as `p2a`, `appendEntries`, `VOTE-REQ` or `entries`.
   * @throws BadOptionError, which lists the types, if the protocol has no such message.
   * @throws NodeDownError if the node is not running.
   */
  crashBefore(node: number, message: string): void {
    this.#crashAtMessage(node, 0, message);
  }

  /** Crashes a node just after it has next sent a message of this type to one other node. See {@link crashBefore}. */
  crashAfter(node: number, message: string): void {
    this.#crashAtMessage(node, 1, message);
  }

  /**
   * Ends a node's thread with an error, as a bug would. Unlike after {@link crash}, the node's watchdog restarts
   * it. Resolves when the node is running again, or when `restartsMax` leaves it down. It is not available in a simulation.
   * @throws NoSuchNodeError if the node does not exist, or NodeDownError if it is not running.
   */
  fail(node: number): Promise<void> {
    return this.calls.run('failing a node', async () => {
      const name = this.nameOf(node);
      await this.inTurn(name, async () => {
        if (this.host.fail === undefined)
          throw new SynodError(
            'SYNOD_UNSUPPORTED',
            'only a node on a real thread can fail. Crash it instead',
          );
        if (!this.topology.isUp(name)) throw new NodeDownError(name);
        await this.host.fail(name, new Error('a failure was injected'));
      });
      await this.until(async () => !this.#restarters.get(name)?.isRestarting);
    });
  }

  /**
   * Restarts a node from its data on disk, and resolves when its actors are running. Does nothing if the node
   * is up.
   * @throws NoSuchNodeError if the node does not exist, or the node's own error if it fails to start.
   */
  restart(node: number): Promise<void> {
    return this.calls.run('restarting a node', async () => {
      const name = this.nameOf(node);
      await this.inTurn(name, async () => {
        if (this.topology.isUp(name)) return;
        this.stopRestarting(name);
        await this.host.start([name]);
        this.noteStarted(name);
        await this.ready(name);
      });
    });
  }

  /**
   * Cuts the link between two nodes. Clients can still reach both. If one endpoint is `clients`, cuts the
   * node off from all clients and from the cluster's own requests. Resolves when both ends have applied the
   * change.
   * @example
   * await cluster.disconnect(0, 1);
   * await cluster.disconnect(0, 2); // isolates node 0 of three
   */
  disconnect(a: LinkEndpoint, b: LinkEndpoint, options: LinkOptions = {}): Promise<void> {
    return this.calls.run('cutting a link', () => this.#links.connect(a, b, false, options));
  }

  /** Restores a link that was cut. Does not undo {@link degrade}. */
  connect(a: LinkEndpoint, b: LinkEndpoint, options: LinkOptions = {}): Promise<void> {
    return this.calls.run('restoring a link', () => this.#links.connect(a, b, true, options));
  }

  /**
   * Makes a link unreliable until the next `degrade` call for it. Frames are dropped with `lossProbability`
   * (0 to 1), and delayed by `delayMs` without being reordered. Both default to 0, so a call without options
   * makes the link reliable again.
   * @throws BadOptionError if an option is out of range, or if another argument follows the options.
   */
  degrade(
    a: LinkEndpoint,
    b: LinkEndpoint,
    options: BadLinkOptions = {},
    ...surplus: never[]
  ): Promise<void> {
    return this.calls.run('degrading a link', () => this.#links.degrade(a, b, options, surplus[0]));
  }

  /**
   * Returns whether a node is running.
   * @throws NoSuchNodeError if the node does not exist.
   */
  isUp(node: number): boolean {
    return this.topology.isUp(this.nameOf(node));
  }

  /** Calls the listener for every node that is added from now on, until the returned function is called. */
  onNodeAdded(listener: (node: number) => void): () => void {
    this.calls.assertOpen('listening for new nodes');
    checkOption(required(callback), listener, 'listener');
    const isolated = isolatedCallback('onNodeAdded', listener);
    this.#addedListeners.add(isolated);
    return () => this.#addedListeners.delete(isolated);
  }

  /**
   * Resolves to true as soon as the node is up, or to false if the cluster is closed or the node no longer
   * exists.
   */
  whenUp(node: number): Promise<boolean> {
    const name = this.#find(node);
    if (name === undefined) return Promise.resolve(false);
    if (this.isClosed || this.topology.isUp(name)) return Promise.resolve(!this.isClosed);
    return new Promise((resolve) => this.#upWaiters.push({ name, resolve }));
  }

  /** Returns the activity counters of all running nodes, summed since each node started. */
  tally(): Promise<NodeTally> {
    return this.calls.run('reading the counters', async () => {
      const tallies = await Promise.all(this.host.nodes.map((name) => this.sourceOf(name).tally(name)));
      return sumOfTallies(tallies.filter((tally) => tally !== undefined));
    });
  }

  /**
   * Sets the listener for the inspection events of all actors, which have the same shape as those of XState's
   * `inspect`. Pass undefined to remove it.
   */
  inspect(listener: ((event: InspectionEvent) => void) | undefined): void {
    if (listener !== undefined) this.calls.assertOpen('inspecting the cluster');
    checkOption(callback, listener, 'listener');
    // The sources share one wrapper, so that an exception is reported once.
    const isolated = listener && isolatedCallback('inspect', listener);
    this.host.inspect(isolated);
    this.#inspectHosted?.(listener);
    this.#watchdogs.inspect(isolated);
    // This fails only if the cluster closes meanwhile.
    if (listener !== undefined && this.#watchdogs.needsCharts) this.charts().catch(() => {});
  }

  /**
   * Calls the listener with the current state (running nodes, cut or degraded links, actors and their
   * states), and then with each trace event (docs/reference/formats.md#trace-format). Returns a function that stops
   * the trace.
   */
  trace(listener: (record: TraceRecord) => void, options: TraceOptions = {}): () => void {
    this.calls.assertOpen('tracing the cluster');
    checkOption(required(callback), listener, 'listener');
    checkOptions(TRACE_OPTIONS, options);
    return this.host.trace(listener, options);
  }

  /** Returns the statecharts of the machines that the nodes run, keyed by role. */
  charts(): Promise<Readonly<Record<string, Chart>>> {
    return this.calls.run('reading the statecharts', async () => {
      const charts = await Promise.all(this.host.nodes.map((name) => this.sourceOf(name).charts(name)));
      return this.#watchdogs.addTo(Object.assign({}, ...charts));
    });
  }

  /**
   * Returns the current actors of each running node, with their state values and size-limited copies of their
   * contexts.
   *
   * For a cluster on threads, each node's watchdog appears as an actor, with an address such as `0/watchdog`.
   * If one of your own roles is named `watchdog`, Synod's watchdog has the address `0/synod.watchdog`
   * instead. {@link inspect} and the inspector use the same address.
   */
  actors(selection: ActorSelection = {}): Promise<Readonly<Record<string, readonly ActorView[]>>> {
    return this.calls.run('listing the actors', async () => {
      checkOptions(ACTOR_SELECTION, selection);
      if (this.#watchdogs.needsCharts) await this.charts();
      const { nodes } = this.host;
      const views = await Promise.all(nodes.map((name) => this.#actorsOn(name, selection)));
      return Object.fromEntries(
        nodes.flatMap((name, index) => (views[index] === undefined ? [] : [[name, views[index]]])),
      );
    });
  }

  /** The watchdog of a node that is down is included only if the selection names it. */
  async #actorsOn(name: string, selection: ActorSelection): Promise<readonly ActorView[] | undefined> {
    const views = await this.sourceOf(name).actors(name, selection);
    const watchdogs = this.#watchdogs.viewsOn(name, selection);
    if (views !== undefined) return [...views, ...watchdogs].slice(0, selection.actorsMax);
    return watchdogs.length > 0 && (selection.address ?? selection.roles) ? watchdogs : undefined;
  }

  /**
   * Stops the nodes and closes their files. In-flight operations and later calls fail with `SYNOD_CLOSED`.
   * Closing again is safe.
   *
   * A few calls do not fail. `whenUp` and a client's `idle` resolve, because they only wait. A client's
   * `follow` or `moveTo` that is in progress also resolves. `transaction.abort()` still works.
   *
   * With `raft` and `paxos`, each node first saves the results of all committed operations, so that the next start applies
   * none of them again. The cluster waits up to 5 s for that. The partial file of an unfinished backup is deleted.
   */
  async close(): Promise<void> {
    // Later calls wait for the close to finish. Only the first call throws if it fails.
    if (this.#closing !== undefined) return this.#closing.catch(() => {});
    this.#closing = this.#close();
    await this.#closing;
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.gateway.hold();
    this.calls.close();
    for (const restarter of this.#restarters.values()) restarter.stop();
    for (const { resolve } of this.#upWaiters.splice(0)) resolve(false);
    // Close the clients in the same tick, so that a caller that was waiting for a node finds its client
    // closed.
    await Promise.all([...this.#clients].map((client) => client[Symbol.asyncDispose]()));
    this.gateway.close();
    try {
      await this.host[Symbol.asyncDispose]();
    } finally {
      for (const name of this.host.nodes) this.topology.setUp(name, false);
      this.calls.failAll();
      await this.#monitoring[Symbol.asyncDispose]();
    }
    if (this.#abortedAttempts > 0) this.events.onWarning?.(new AttemptsAbortedError(this.#abortedAttempts));
    await this.#onClosed();
  }

  /**
   * Starts nodes together. If that fails, the host has started none of them, so each is started separately.
   * Returns the errors of the nodes that failed.
   * @throws the startup error if it would be the same for every node.
   */
  protected async startNodes(names: readonly string[]): Promise<ReadonlyMap<string, Error>> {
    try {
      await this.host.start(names);
      for (const name of names) this.noteStarted(name);
      return new Map();
    } catch (error) {
      if (isSynodError(error) && SAME_ON_ALL.has(error.code)) throw error;
      // An experiment in processes must not begin with a node missing, because its machine is set up wrongly.
      if (NodeGroup.hasProcesses(this)) throw error;
      if (this.host.own !== undefined) return new Map(names.map((name) => [name, error as Error]));
    }
    const started = await Promise.allSettled(
      names.map((name) => this.host.start([name]).then(() => this.noteStarted(name))),
    );
    const reasons = started.map((outcome) => (outcome.status === 'rejected' ? outcome.reason : undefined));
    const failures = new Map(
      names.flatMap((name, index) => (reasons[index] ? [[name, reasons[index] as Error]] : [])),
    );
    for (const [name, reason] of failures) this.gateway.outages.noteEnded(name, reason);
    return failures;
  }

  /**
   * Crashes a node after it has sent `count` more messages of these types. The node is not restarted
   * automatically.
   */
  protected crashWhenSent(name: string, count: number, types: readonly string[]): void {
    this.stopRestarting(name);
    this.host.killAfter(name, count, types);
  }

  /** The message types that `crashBefore` and `crashAfter` accept. Undefined if they accept any. */
  protected get messageTypes(): readonly string[] | undefined {
    return undefined;
  }

  #crashAtMessage(node: number, count: number, type: string): void {
    this.calls.assertOpen('scheduling a crash');
    const known = this.messageTypes;
    checkOption(required(known === undefined ? text : oneOf(known)), type, 'message');
    const name = this.nameOf(node);
    if (!this.topology.isUp(name)) throw new NodeDownError(name);
    this.crashWhenSent(name, count, [type]);
  }

  /**
   * Waits until an explicitly started node is ready. If that fails, the node is not restarted automatically.
   */
  protected async ready(name: string): Promise<void> {
    try {
      await this.restarted(name);
    } catch (error) {
      this.stopRestarting(name);
      throw error;
    }
  }

  /** A hook for work that must complete before a node counts as restarted. */
  protected async restarted(_name: string): Promise<void> {}

  protected get isClosed(): boolean {
    return this.calls.isClosed;
  }

  /** Creates a client with a unique name. Closing the group closes the client too. */
  protected makeClient<C extends AsyncDisposable>(make: (name: string, closed: () => void) => C): C {
    this.calls.assertOpen('creating a client');
    const client: C = make(`client-${this.#clientCount++}`, () => this.#clients.delete(client));
    this.#clients.add(client);
    return client;
  }

  /** Returns the object that can inspect a node. */
  protected sourceOf(_name: string): NodeSource {
    return this.host;
  }

  /** Waits until each node in another process is connected, or an attempt has failed, or until the time is up. */
  protected untilAllTried(limitMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { clock } = this.host;
    const deadlineMs = clock.now() + limitMs;
    const isTried = (name: string): boolean =>
      this.isOwn(name) || this.topology.isUp(name) || this.host.whyDown?.(name) !== undefined;
    return this.until(async () => this.host.nodes.every(isTried) || clock.now() >= deadlineMs);
  }

  /** Returns whether a node runs in this process. */
  protected isOwn(name: string): boolean {
    return this.host.own === undefined || this.host.own.includes(name);
  }

  /** Records that a node in another process is reachable. The node may be new. */
  #noteReached(name: string): void {
    if (this.#reached.has(name)) {
      this.noteStarted(name);
      return;
    }
    this.#reached.add(name);
    this.noteAdded(name);
  }

  protected noteStarted(name: string): void {
    this.#unwatchedErrors.delete(name);
    this.topology.setUp(name, true);
    this.gateway.nodeStarted(name);
    if (this.#restartsMax > 0 && this.isOwn(name) && !this.#restarters.has(name)) this.#addRestarter(name);
    const waiting = this.#upWaiters.filter((waiter) => waiter.name === name);
    this.#upWaiters = this.#upWaiters.filter((waiter) => waiter.name !== name);
    for (const { resolve } of waiting) resolve(true);
  }

  /** Discards cached knowledge of the cluster after it has been restored from a backup. */
  protected noteRestored(): void {
    this.gateway.clusterRestored();
  }

  protected noteAdded(name: string): void {
    this.noteStarted(name);
    for (const listener of this.#addedListeners) listener(Number(name));
  }

  protected noteEnded(name: string): void {
    this.topology.setUp(name, false);
    this.gateway.nodeEnded(name);
  }

  /** Handles a node that stopped on its own. */
  protected noteFailed(name: string, error: Error | undefined): void {
    this.gateway.outages.noteEnded(name, error);
    this.noteEnded(name);
    this.lastFailure = error;
    const restarter = this.#restarters.get(name);
    if (restarter === undefined && this.isOwn(name)) this.#unwatchedErrors.set(name, error);
    if (restarter === undefined) this.events.onNodeEnded?.(Number(name), error);
    else restarter.noteEnded(error);
  }

  /** Disables automatic restarts of a node until it is started explicitly. */
  protected stopRestarting(name: string): void {
    this.#restarters.get(name)?.stop();
    this.#restarters.delete(name);
  }

  /** Removes a node and deletes its files. */
  protected async discard(name: string): Promise<void> {
    await this.inTurn(name, async () => {
      this.stopRestarting(name);
      this.noteEnded(name);
      this.topology.remove(name);
      await this.host.remove(name);
    });
    for (const { resolve } of this.#upWaiters.filter((waiter) => waiter.name === name)) resolve(false);
    this.#upWaiters = this.#upWaiters.filter((waiter) => waiter.name !== name);
  }

  /** @throws NoSuchNodeError if the node does not exist. */
  protected nameOf(node: number): string {
    const name = this.#find(node);
    if (name === undefined) throw new NoSuchNodeError(node, this.host.nodes);
    return name;
  }

  /** Serializes the crashes and restarts of one node, in call order. */
  protected inTurn(name: string, work: () => Promise<void>): Promise<void> {
    const before = this.#changes.get(name);
    const done = before === undefined ? work() : before.then(work);
    const settled = done.then(
      () => {},
      () => {},
    );
    this.#changes.set(name, settled);
    void settled.then(() => {
      if (this.#changes.get(name) === settled) this.#changes.delete(name);
    });
    return done;
  }

  /**
   * Polls until the condition is true.
   * @throws ClosedError if the cluster closes first.
   */
  protected async until(condition: () => Promise<boolean>): Promise<void> {
    while (!this.isClosed && !(await condition())) {
      await pause(this.host.clock, POLL_MS);
    }
    this.calls.assertOpen('waiting for the cluster');
  }

  /** Looks up a node by number or name, and returns its name. */
  #find(node: unknown): string | undefined {
    return this.host.nodes.find((name) => name === node || Number(name) === node);
  }

  #addRestarter(name: string): void {
    // The restarter queues behind explicit crashes and restarts. By the time its step runs, it may have been
    // replaced or removed.
    const inTurn = (work: () => Promise<void>) =>
      this.inTurn(name, async () => {
        if (this.#restarters.get(name) === restarter) await work();
      });
    const restarter: Restarter = new Restarter({
      name,
      clock: this.host.clock,
      restartsMax: this.#restartsMax,
      startServer: () =>
        inTurn(async () => {
          await this.host.start([name]);
          this.noteStarted(name);
          await this.restarted(name);
        }),
      stopServer: () =>
        inTurn(async () => {
          this.noteEnded(name);
          await this.host.kill(name);
        }),
      stepped: (event, snapshot) => this.#watchdogs.noteStep(name, event, snapshot),
      recovered: () => this.events.onNodeRestarted?.(Number(name)),
      failed: (error) => {
        if (!this.topology.isUp(name)) this.gateway.outages.noteEnded(name, error);
        this.events.onNodeEnded?.(Number(name), error);
      },
    });
    this.#restarters.set(name, restarter);
  }
}
