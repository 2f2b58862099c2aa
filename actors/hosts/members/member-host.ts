import type { Envelope } from '../../core/address.ts';
import { CLIENTS, type Host, type HostHandlers, type LinkDirection } from '../../core/host.ts';
import type { InspectionEvent } from '../../core/inspection/inspection.ts';
import type { ProbeReference } from '../../core/inspection/probe.ts';
import type { NodeTally } from '../../core/inspection/tally.ts';
import type { TraceOptions, TraceRecord } from '../../core/inspection/trace.ts';
import type { ActorSelection, ActorView, NodeResponses } from '../../core/inspection/views.ts';
import type { Clock, Random } from '../../core/world.ts';
import type { Addresses } from '../../network/handshake.ts';
import type { ClusterView } from '../../network/identity/member-record.ts';
import type { Transport } from '../../network/transports/transport.ts';
import { freshId } from '../../platform/real-time.ts';
import { NoSuchNodeError, NotHereError, type SynodError } from '../../support/errors.ts';
import type { ThreadHost } from '../threads/thread-host.ts';
import { RemoteNodes, type RemoteNodesOptions } from './remote-nodes.ts';

export interface MemberHostOptions extends Pick<RemoteNodesOptions, 'seeds' | 'reachedAt'> {
  readonly cluster: string;
  /** The addresses of all nodes, including the local one. */
  readonly addresses: Addresses;
  readonly world: { readonly clock: Clock; readonly random: Random };
  readonly openTransport: (warn: (error: Error) => void) => Transport;
  readonly clients: string;
  /** The host of the local node, or undefined in a client-only process. */
  readonly threads: ThreadHost | undefined;
  /** The cluster that a client-only process has discovered. */
  readonly located?: ClusterView | undefined;
  readonly followsRestore?: boolean;
}

/** Returns a globally unique name for the clients of this process. */
export function clientsOfThisProcess(): string {
  return `${CLIENTS}:${freshId()}`;
}

const NO_HANDLERS: HostHandlers = { receive: () => {}, ended: () => {}, warn: () => {} };

/**
 * A host for a multi-process cluster. It runs at most one node locally; the other nodes run in their own
 * processes, on any machine.
 */
export class MemberHost implements Host {
  readonly clock: Clock;
  readonly random: Random;
  readonly clients: string;
  readonly own: readonly string[];
  readonly #openTransport: MemberHostOptions['openTransport'];
  readonly #threads: ThreadHost | undefined;
  readonly #remote: RemoteNodes;
  #handlers = NO_HANDLERS;
  #isDisposed = false;

  constructor({ threads, world, openTransport, located, ...options }: MemberHostOptions) {
    this.clients = options.clients;
    this.own = threads?.nodes ?? [];
    this.clock = world.clock;
    this.random = world.random;
    this.#threads = threads;
    this.#remote = new RemoteNodes({ ...options, own: this.own[0] }, this, () => this.#handlers);
    this.#openTransport = openTransport;
    if (located !== undefined) this.#remote.pin.pin(located);
  }

  get removedNodes(): readonly string[] {
    return this.#remote.removed;
  }

  get roster(): ClusterView['roster'] | undefined {
    return this.#remote.pin.roster;
  }

  get systemIds(): readonly string[] {
    return this.#remote.pin.nodeIds;
  }

  get replacement(): SynodError | undefined {
    return this.#remote.replacement;
  }

  get lacksQuorum(): boolean {
    return this.#threads === undefined && !this.#remote.hasQuorum;
  }

  whyDown(node: string): string | undefined {
    return this.#remote.whyDown(node);
  }

  get nodes(): readonly string[] {
    return this.#remote.names;
  }

  attach(handlers: HostHandlers): void {
    this.#handlers = handlers;
    this.#threads?.attach(handlers);
  }

  async open(): Promise<void> {
    if (this.#threads === undefined) this.#openRemote();
    else await this.#threads.open();
  }

  /** Starts the local node. Other nodes must be started in their own processes. */
  async start(nodes: readonly string[]): Promise<void> {
    for (const node of nodes) this.#assertOwn(node, 'start it');
    await this.#threads?.start(nodes);
    // The local node has now determined which cluster the clients of this process belong to.
    const view = this.#threads?.clusterOf(this.own[0]!);
    if (view === undefined) return;
    this.#remote.pin.pin(view);
    if (!this.#remote.isOpen) this.#remote.addStored(this.own[0]!, view.addresses);
    this.#openRemote();
  }

  /** Only checks that the node is known. The node must already be running in its own process. */
  async add(node: string): Promise<void> {
    if (!this.nodes.includes(node)) throw new NoSuchNodeError(node, this.nodes);
  }

  async remove(node: string): Promise<void> {
    if (!this.own.includes(node)) this.#remote.forget(node);
  }

  async kill(node: string): Promise<void> {
    this.#assertOwn(node, 'stop it');
    await this.#threads?.kill(node);
  }

  async fail(node: string, cause: Error): Promise<void> {
    this.#assertOwn(node, 'stop it');
    await this.#threads?.fail(node, cause);
  }

  killAfter(node: string, count: number, types: readonly string[]): void {
    this.#assertOwn(node, 'stop it');
    this.#threads?.killAfter(node, count, types);
  }

  async link(a: string, b: string, connected: boolean): Promise<void> {
    await Promise.all([this.changeLink(a, b, { connected }), this.changeLink(b, a, { connected })]);
  }

  /** Changes the local end of a link. One of the two ends must be the local node. */
  async changeLink(from: string, to: string, changes: Partial<LinkDirection>): Promise<void> {
    if (![from, to].some((end) => this.own.includes(end))) this.#assertOwn(from, 'change its links');
    await this.#threads?.changeLink(from, to, changes);
  }

  send(node: string, envelopes: readonly Envelope[]): void {
    if (this.own.includes(node)) this.#threads?.send(node, envelopes);
    else this.#remote.send(node, envelopes);
  }

  async tally(node: string): Promise<NodeTally | undefined> {
    return this.#threadsOf(node)?.tally(node);
  }

  async charts(node: string): Promise<NodeResponses['charts'] | undefined> {
    return this.#threadsOf(node)?.charts(node);
  }

  async actors(node: string, selection?: ActorSelection): Promise<readonly ActorView[] | undefined> {
    return this.#threadsOf(node)?.actors(node, selection);
  }

  async probe(node: string, probe: ProbeReference): Promise<unknown> {
    return this.#threadsOf(node)?.probe(node, probe);
  }

  inspect(listener: ((event: InspectionEvent) => void) | undefined): void {
    this.#threads?.inspect(listener);
  }

  trace(listener: (record: TraceRecord) => void, options?: TraceOptions): () => void {
    return this.#threads?.trace(listener, options) ?? (() => {});
  }

  async quiesce(): Promise<void> {
    await this.#threads?.quiesce();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    this.#remote.close();
    await this.#threads?.[Symbol.asyncDispose]();
  }

  #openRemote(): void {
    if (this.#remote.isOpen || this.#isDisposed) return;
    this.#remote.open(this.#openTransport((error) => this.#handlers.warn(error)));
  }

  #threadsOf(node: string): ThreadHost | undefined {
    return this.own.includes(node) ? this.#threads : undefined;
  }

  #assertOwn(node: string, what: string): void {
    if (!this.own.includes(node)) throw new NotHereError(node, what);
  }
}
