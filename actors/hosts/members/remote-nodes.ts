import type { Envelope } from '../../core/address.ts';
import type { HostHandlers } from '../../core/host.ts';
import type { Clock, Random } from '../../core/world.ts';
import { packFrames, unpackFrame } from '../../encoding/codec.ts';
import { ClusterPin } from '../../network/cluster-pin.ts';
import { Dialer, type Objection } from '../../network/dialer.ts';
import { type Addresses, ANY_NODE, type Hello, type Welcome } from '../../network/handshake.ts';
import { ClusterChangedError, ClusterRestoredError } from '../../network/identity/errors.ts';
import { sortedNames } from '../../network/identity/roster.ts';
import type { Transport } from '../../network/transports/transport.ts';
import { NotReachedError, type SynodError } from '../../support/errors.ts';

export interface RemoteNodesOptions {
  readonly cluster: string;
  readonly addresses: Addresses;
  /** The addresses that the user has given. Each may lead to any node, for example through a forwarded port. */
  readonly seeds?: readonly string[];
  /** The addresses at which nodes have already responded. */
  readonly reachedAt?: Addresses;
  /** The name of the clients of this process. */
  readonly clients: string;
  /** The local node, if any. */
  readonly own: string | undefined;
  /** Whether the clients switch to a cluster that was restored from a backup of theirs. */
  readonly followsRestore?: boolean;
}

/** Connects the clients of this process to nodes in other processes. */
export class RemoteNodes {
  readonly pin = new ClusterPin();
  readonly #options: RemoteNodesOptions;
  readonly #world: { readonly clock: Clock; readonly random: Random };
  readonly #handlers: () => HostHandlers;
  readonly #addresses: Map<string, string>;
  /** Where each node last responded. It is dialed first, because an announced address may work only for other nodes. */
  readonly #reachedAt: Map<string, string>;
  readonly #dialers = new Map<string, Dialer>();
  /** The running attempts to find out which node is at a seed address. */
  readonly #probes = new Map<string, Dialer>();
  /** The addresses that each node last announced. Nodes can disagree for a while after an address change. */
  readonly #announced = new Map<string, Addresses>();
  readonly #removed = new Set<string>();
  /** The removals that each connected node announces. */
  readonly #announcedRemovals = new Map<string, readonly string[]>();
  /** The connected nodes that are themselves connected to a majority. */
  readonly #withQuorum = new Set<string>();
  #replacement: SynodError | undefined;
  #transport: Transport | undefined;
  #isClosed = false;

  constructor(
    options: RemoteNodesOptions,
    world: { readonly clock: Clock; readonly random: Random },
    handlers: () => HostHandlers,
  ) {
    this.#options = options;
    this.#world = world;
    this.#handlers = handlers;
    this.#addresses = new Map(Object.entries(options.addresses));
    this.#reachedAt = new Map(Object.entries(options.reachedAt ?? {}));
  }

  /** The known nodes in numeric order, including the local one. */
  get names(): string[] {
    return sortedNames(this.#addresses.keys());
  }

  get removed(): string[] {
    return [...this.#removed];
  }

  /** Set while another cluster has a majority at these addresses, and the pinned one has none. */
  get replacement(): SynodError | undefined {
    return this.#replacement;
  }

  /** Whether a connected node is itself connected to a majority. */
  get hasQuorum(): boolean {
    return this.#withQuorum.size > 0;
  }

  get isOpen(): boolean {
    return this.#transport !== undefined;
  }

  isUp(node: string): boolean {
    return this.#dialers.get(node)?.isUp === true;
  }

  /** Returns why a node is not connected, or undefined if it is connected or no attempt was made yet. */
  whyDown(node: string): string | undefined {
    if (this.#removed.has(node) && !this.isUp(node)) return 'it was removed';
    const dialer = this.#dialers.get(node);
    return dialer?.failure && `${dialer.address}: ${dialer.failure}`;
  }

  open(transport: Transport): void {
    this.#transport = transport;
    for (const node of this.#addresses.keys()) this.#connect(node);
  }

  /** Sends envelopes to a node. They are dropped if the node is disconnected or congested; clients retry. */
  send(node: string, envelopes: readonly Envelope[]): void {
    const dialer = this.#dialers.get(node);
    if (dialer?.isUp !== true) return;
    for (const frame of packFrames(envelopes)) dialer.send(frame);
  }

  /**
   * Adds the addresses that the local node has stored, because the configured addresses may predate
   * membership and address changes.
   */
  addStored(own: string, addresses: Addresses): void {
    this.#announced.set(own, addresses);
    for (const [name, address] of Object.entries(addresses))
      if (!this.#addresses.has(name)) this.#addresses.set(name, address);
  }

  /** Connects immediately to a node that has just started at this address. */
  reach(node: string, address: string): void {
    this.#addresses.set(node, address);
    this.#reachedAt.delete(node);
    this.#connect(node);
    this.#dialers.get(node)?.retryNow();
  }

  /**
   * Drops a node that is not a member from `names`, and disconnects from it. A node that is down may be about to join, so
   * it is dialed until a member announces its removal, and is listed again if it responds.
   */
  forget(node: string): void {
    if (this.isUp(node) || this.#removed.has(node)) this.#disconnect(node);
    this.#addresses.delete(node);
  }

  close(): void {
    this.#isClosed = true;
    for (const dialer of [...this.#dialers.values(), ...this.#probes.values()]) dialer.close();
    this.#transport?.close();
  }

  #connect(node: string): void {
    // A dialer that starts after closing would keep the process alive.
    if (this.#isClosed || node === this.#options.own || this.#dialers.has(node)) return;
    const firstAddress = this.#addresses.get(node);
    const dialer: Dialer = new Dialer(node, this.#world, this.#transport!, {
      addresses: () => [
        this.#reachedAt.get(node),
        this.#addresses.get(node) ?? firstAddress,
        ...Array.from(this.#announced.values(), (addresses) => addresses[node]),
        this.#options.addresses[node],
      ],
      hello: () => this.#hello(node),
      objection: (welcome) => this.#checkCluster(welcome, dialer.address) ?? this.#checkRemoval(welcome),
      failed: () => this.#probeSeeds(),
      frame: (frame) => {
        if (this.#dialers.get(node) === dialer) this.#receive(frame, node);
      },
      arriving: () => this.#handlers().arriving?.(node),
      up: (welcome, roundTripMs) => {
        this.#handlers().measured?.(node, roundTripMs);
        this.#reachedAt.set(node, dialer.address);
        if (!this.#addresses.has(node)) this.#addresses.set(node, dialer.address);
        this.#learn(welcome);
        this.#handlers().started?.(node);
      },
      updated: (welcome) => {
        if (this.#dialers.get(node) === dialer) this.#learn(welcome);
      },
      down: (reason) => {
        this.#withQuorum.delete(node);
        this.#announcedRemovals.delete(node);
        if (!this.hasQuorum) this.#dialRemoved();
        this.#handlers().ended(node, new NotReachedError(`node ${node}`, undefined, reason));
      },
      warn: (error) => this.#handlers().warn(error),
    });
    this.#dialers.set(node, dialer);
  }

  /** Looks for unreachable nodes at the seed addresses that are not in use. A node may have been down during discovery. */
  #probeSeeds(): void {
    const connected = [...this.#dialers.values()].filter(({ isUp }) => isUp).map(({ address }) => address);
    const inUse = new Set([...connected, ...this.#addresses.values(), ...this.#probes.keys()]);
    for (const seed of new Set(this.#options.seeds).difference(inUse)) this.#probe(seed);
  }

  /** Makes one attempt to connect to whichever node is at an address. */
  #probe(address: string): void {
    const finish = (): void => {
      probe.close();
      this.#probes.delete(address);
    };
    const probe: Dialer = new Dialer(ANY_NODE, this.#world, this.#transport!, {
      addresses: () => [address],
      // A node keeps one connection for each name, so the clients' own name would disconnect them.
      hello: () => ({ ...this.#hello(ANY_NODE), from: `${this.#options.clients}-probe` }),
      objection: () => undefined,
      failed: finish,
      frame: () => {},
      up: (welcome) => {
        finish();
        this.#noteFound(welcome, address);
      },
      updated: () => {},
      down: () => {},
      warn: () => {},
    });
    this.#probes.set(address, probe);
  }

  #noteFound({ node, standing }: Welcome, address: string): void {
    if (this.isUp(node) || this.#reachedAt.get(node) === address) return;
    if (this.pin.differenceTo(standing) !== undefined && !this.pin.isSuccessor(standing)) return;
    this.#reachedAt.set(node, address);
    this.#dialers.get(node)?.retryNow();
  }

  #disconnect(node: string): void {
    this.#dialers.get(node)?.close();
    this.#dialers.delete(node);
    this.#withQuorum.delete(node);
    this.#announced.delete(node);
    this.#announcedRemovals.delete(node);
  }

  /**
   * Dials the removed nodes that a new client with the same addresses would try. They are members again if all folders
   * were restored from a copy. A process that runs a node is restarted by such a restore.
   */
  #dialRemoved(): void {
    const { own, addresses } = this.#options;
    if (own !== undefined) return;
    for (const node of Object.keys(addresses)) if (this.#removed.has(node)) this.#connect(node);
  }

  #checkRemoval({ node, standing }: Welcome): Objection | undefined {
    if (!this.#removed.has(node) || standing.hasQuorum) return undefined;
    return { reason: 'it was removed', isTemporary: true };
  }

  #hello(to: string): Hello {
    const { cluster, clients } = this.#options;
    return { synod: 'hello', cluster, from: clients, to };
  }

  #checkCluster({ node, standing }: Welcome, address: string): Objection | undefined {
    const difference = this.pin.differenceTo(standing);
    if (difference === undefined) return undefined;
    const objection = { reason: `it belongs to another cluster: ${difference}` };
    // A single node of another cluster does not prove that the pinned cluster is gone.
    if (!standing.hasQuorum || this.#withQuorum.size > 0) return objection;
    if (this.#options.followsRestore !== true || !this.pin.isSuccessor(standing)) {
      const isFirst = this.#replacement === undefined;
      this.#replacement ??= new ClusterChangedError(address, difference);
      if (isFirst) this.#handlers().warn(this.#replacement);
      return objection;
    }
    this.pin.follow(standing);
    this.#removed.clear();
    for (const other of [...this.#dialers.keys()].filter((name) => name !== node)) {
      const wasUp = this.isUp(other);
      this.#disconnect(other);
      this.#addresses.delete(other);
      if (wasUp)
        this.#handlers().ended(other, new NotReachedError(`node ${other}`, 'its cluster was replaced'));
    }
    this.#handlers().warn(new ClusterRestoredError(address, standing.roster.cluster));
    this.#handlers().restored?.();
    return undefined;
  }

  /**
   * Updates the address book from a node's welcome, which includes nodes that were added or moved after this
   * process started.
   */
  #learn({ node, addresses, removed = [], standing }: Welcome): void {
    this.pin.pin(standing);
    if (!standing.hasQuorum) this.#withQuorum.delete(node);
    else this.#withQuorum.add(node);
    if (this.#withQuorum.size > 0) this.#replacement = undefined;
    this.#announced.set(node, addresses);
    this.#noteRemovals(node, removed);
    for (const [name, address] of Object.entries(addresses)) {
      if (name === node || this.isUp(name) || this.#removed.has(name)) continue;
      this.#addresses.set(name, address);
      this.#connect(name);
      // The sender has just connected to another peer, possibly this one, so retry now.
      this.#dialers.get(name)?.retryNow();
    }
  }

  /** A restore from a copy undoes removals. So while a majority is running, only the announced removals count. */
  #noteRemovals(node: string, removed: readonly string[]): void {
    this.#announcedRemovals.set(node, removed);
    if (this.hasQuorum) this.#removed.clear();
    for (const name of [...this.#announcedRemovals.values()].flat()) this.#removed.add(name);
    // Removed nodes stay in `names` until the code that tracks membership calls `forget`.
    for (const name of this.#removed) if (!this.isUp(name)) this.#disconnect(name);
    if (!this.hasQuorum) this.#dialRemoved();
  }

  #receive(frame: Uint8Array, from: string): void {
    let envelopes: Envelope[];
    try {
      envelopes = unpackFrame(frame);
    } catch (error) {
      this.#handlers().warn(error as Error);
      return;
    }
    this.#handlers().receive(envelopes, from);
  }
}
