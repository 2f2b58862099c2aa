import { isClients } from '../core/host.ts';
import type { Program } from '../core/program.ts';
import { programNameIn } from '../core/user-programs.ts';
import type { Cancel, Clock, Random } from '../core/world.ts';
import type { PackedError } from '../platform/thread-errors.ts';
import { PeerRefusedError } from '../support/errors.ts';
import { Dialer, type Objection } from './dialer.ts';
import {
  type Addresses,
  ANY_NODE,
  type Hello,
  packHandshake,
  type Refusal,
  unpackProgress,
  type Welcome,
} from './handshake.ts';
import { describePeers, type PeerReport } from './identity/admission.ts';
import { RejoiningError, WaitingError } from './identity/errors.ts';
import { type Admission, LocalMember, type LocalMemberOptions } from './identity/local-member.ts';
import type { MemberPolicy } from './identity/member-list.ts';
import { sortedNames } from './identity/roster.ts';
import { isEstablished, type NodeStatus, type Standing } from './identity/standing.ts';
import { votersOf } from './identity/voters.ts';
import { Listener } from './listener.ts';
import { PeerLinks } from './peer-links.ts';
import type { FrameSocket } from './transports/frame-socket.ts';
import type { TransportSettings } from './transports/open-transport.ts';
import type { Transport } from './transports/transport.ts';
import { WaitingLog } from './waiting-log.ts';

/** The network settings of a node. They are plain data, because they are sent to the node's thread. */
export interface NetworkSettings {
  /** The name of the cluster, which must be the same on all nodes. */
  readonly cluster: string;
  readonly protocol: string;
  readonly policy: MemberPolicy;
  /** Whether the node is being added to a running cluster. */
  readonly joins: boolean;
  /**
   * The address to listen on. Defaults to the port of the node's own address, on all interfaces or on
   * loopback.
   */
  readonly listen: string;
  /** The addresses of all nodes that are known at startup, including this one. */
  readonly addresses: Addresses;
  readonly transport: TransportSettings;
}

export interface NodeNetworkOptions
  extends Omit<NetworkSettings, 'transport'>,
    Pick<LocalMemberOptions, 'name' | 'folder' | 'store' | 'marker' | 'journal' | 'memory' | 'damage'> {
  readonly transport: Transport;
}

export interface NodeNetworkHandlers {
  /** Called when the node may load its program and then call {@link NodeNetwork.serve}. */
  admitted(admission: Admission): void;
  /** Called when the node must not start, or must stop. The network is already closed. */
  failed(error: Error): void;
  receive(frame: Uint8Array<ArrayBuffer>, from: string): void;
  /** Called repeatedly while a frame is arriving slowly. */
  arriving?(from: string): void;
  /** Called when the connection to a peer closes. */
  down(peer: string): void;
  warn(error: Error): void;
}

const CHECK_MS = 250;
/** A leader that has removed itself needs its connections for a moment longer, to hand over. */
const REMOVAL_DELAY_MS = 1000;

/**
 * Manages a node's connections to nodes and clients in other processes. No messages are delivered until the
 * node is admitted.
 */
export class NodeNetwork {
  readonly member: LocalMember;
  readonly #options: NodeNetworkOptions;
  readonly #world: { readonly clock: Clock; readonly random: Random };
  readonly #handlers: NodeNetworkHandlers;
  readonly #listener: Listener;
  readonly #peers = new Map<string, PeerLinks>();
  readonly #clients = new Map<string, FrameSocket>();
  readonly #waitingLog = new WaitingLog();
  readonly #openedMs: number;
  /** When the node started listening, or last had a handshake with a member of any cluster. */
  #quietSinceMs: number;
  #status: NodeStatus = 'checking';
  #reason = 'it is starting';
  #isAdmitted = false;
  #doubtsList = false;
  /** Set from the call of {@link serve} until the node serves. */
  #onServing: (() => void) | undefined;
  #isClosed = false;
  #program: Pick<Program, 'members' | 'isRepairing'> | undefined;
  #removalSeenMs: number | undefined;
  #lastAnnouncement = '';
  #cancelCheck: Cancel | undefined;

  /** @throws CorruptFolderError, or a disk error. */
  constructor(
    options: NodeNetworkOptions,
    world: { readonly clock: Clock; readonly random: Random },
    handlers: NodeNetworkHandlers,
  ) {
    this.#options = options;
    this.#world = world;
    this.#handlers = handlers;
    this.#openedMs = world.clock.now();
    this.#quietSinceMs = this.#openedMs;
    const listed = sortedNames(Object.keys(options.addresses));
    this.member = new LocalMember({ ...options, listed, random: world.random });
    this.#listener = new Listener(world.clock, options.transport, {
      answer: (hello, mayBeNode) =>
        this.#guarded(() => this.#answer(hello, mayBeNode)) ?? { synod: 'refusal', ...STOPPED },
      opened: (hello, connection) => this.#guarded(() => this.#opened(hello, connection)),
      closed: ({ from }, connection) => {
        if (this.#clients.get(from) === connection) this.#clients.delete(from);
        this.#peers.get(from)?.noteClosed(connection);
      },
      frame: (frame, { from, standing }) => {
        const progress = standing && unpackProgress(frame);
        if (progress === undefined) handlers.receive(frame, from);
        else this.member.noteWrites(from, standing!, progress.writes);
      },
      arriving: ({ from }) => handlers.arriving?.(from),
      refused: (from, reason) => handlers.warn(new PeerRefusedError(from, `node ${options.name}`, reason)),
      warn: (error) => handlers.warn(error),
    });
  }

  /**
   * Starts listening and asks all known peers about the cluster. Later calls the `admitted` or `failed`
   * handler. @throws AddressError.
   */
  async open(): Promise<void> {
    const { listen, addresses, name } = this.#options;
    await this.#listener.listen(listen, addresses[name] ?? listen);
    this.#quietSinceMs = this.#world.clock.now();
    this.#guarded(() => this.#check());
  }

  /**
   * Starts delivering messages for the program of an admitted node, and then calls `onServing`. If the member list
   * contradicts the program's members, that waits until a peer confirms the list. @throws MembersDifferError.
   */
  serve(program: Pick<Program, 'members' | 'isRepairing'>, onServing: () => void): void {
    this.#program = program;
    this.#updateMembers(0);
    this.member.confirmList();
    this.#onServing = onServing;
    this.#serveIfConfirmed();
  }

  /** The number of connected peers. */
  get connected(): number {
    return [...this.#peers.values()].filter(({ dialer }) => dialer.isUp).length;
  }

  /** For each peer that is not connected, the reason. */
  get unreached(): Record<string, string> {
    const down = [...this.#peers.values()].filter(({ dialer }) => !dialer.isUp);
    return Object.fromEntries(down.map(({ name, dialer }) => [name, dialer.failure ?? 'no response']));
  }

  /** Whether a frame to or from a running peer would still be lost. */
  get isConnecting(): boolean {
    return [...this.#peers.values()].some(({ isConnecting }) => isConnecting);
  }

  /** Returns whether there is a connection to the destination. Without one, frames sent to it are dropped. */
  reaches(destination: string): boolean {
    return this.#peers.get(destination)?.dialer.isUp === true || this.#clients.has(destination);
  }

  /** Sends a frame. Returns false if it was dropped because the send buffer is full. */
  send(destination: string, frame: Uint8Array): boolean {
    const peer = this.#peers.get(destination);
    return peer?.send(frame, this.member.writes) ?? this.#clients.get(destination)?.send(frame) ?? true;
  }

  /** Hands buffered frames to the operating system, so that they are sent even if this thread exits now. */
  flush(): void {
    for (const { dialer } of this.#peers.values()) dialer.flush();
    for (const client of this.#clients.values()) client.flush();
  }

  /** Notifies the clients of why the node is about to stop, so that their calls can name the cause. */
  announceFailure({ message, code }: PackedError): void {
    for (const client of this.#clients.values()) {
      client.send(packHandshake({ synod: 'refusal', reason: message, code }));
      client.flush();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelCheck?.();
    this.#listener.close();
    for (const { dialer } of this.#peers.values()) dialer.close();
    this.#options.transport.close();
  }

  /**
   * Runs a step, and closes the network and reports the failure if it throws, for example because the node
   * must stop or cannot write its record.
   */
  #guarded<Result>(step: () => Result): Result | undefined {
    if (this.#isClosed) return undefined;
    try {
      return step();
    } catch (error) {
      this.close();
      this.#handlers.failed(error as Error);
      return undefined;
    }
  }

  #check(): void {
    const { clock } = this.#world;
    this.#cancelCheck = clock.after(CHECK_MS, () => this.#guarded(() => this.#check()));
    this.#updateMembers(REMOVAL_DELAY_MS);
    this.#react();
    // Followers send each other no frames, but each may be the only node that can later detect an older copy
    // of the other.
    for (const peer of this.#peers.values()) peer.sendProgress(this.member.writes);
    const reason = this.#isAdmitted && !this.#onServing ? this.#missingQuorum() : this.#reason;
    if (this.#waitingLog.isDue(reason, clock.now()))
      this.#handlers.warn(new WaitingError(this.#options.name, reason));
  }

  /** Reacts to a change in the known peers, their responses, or the connections. */
  #react(): void {
    const { name, addresses } = this.#options;
    const { addresses: announced, removed } = this.member.view;
    for (const peer of Object.keys({ ...addresses, ...announced }))
      if (peer !== name && !removed.includes(peer)) this.#connect(peer);
    for (const peer of removed) {
      this.#peers.get(peer)?.close();
      this.#peers.delete(peer);
    }
    if (this.#isAdmitted) this.#serveIfConfirmed();
    else this.#decide();
    const announcement = JSON.stringify([this.member.view, this.#hasQuorum]);
    if (announcement === this.#lastAnnouncement) return;
    this.#lastAnnouncement = announcement;
    for (const [client, connection] of this.#clients) connection.send(packHandshake(this.#welcome(client)));
  }

  get #reports(): PeerReport[] {
    return Array.from(this.#peers.values(), ({ report }) => report);
  }

  #decide(): void {
    const nowMs = this.#world.clock.now();
    const verdict = this.member.decide(this.#reports, nowMs - this.#openedMs, nowMs - this.#quietSinceMs);
    if (verdict.kind === 'fail') throw verdict.error;
    if (verdict.kind === 'wait') {
      this.#setStatus(verdict.status, verdict.reason);
      return;
    }
    const admission = this.member.begin(verdict);
    this.#isAdmitted = true;
    this.#doubtsList = verdict.doubtsList === true;
    this.#setStatus('checking', 'it is loading its program');
    if (verdict.endedLives !== undefined) this.#handlers.warn(new RejoiningError(this.#options.name));
    this.#handlers.admitted(admission);
  }

  #serveIfConfirmed(): void {
    const onServing = this.#onServing;
    if (onServing === undefined) return;
    const verdict = this.#doubtsList ? this.member.judgeList(this.#reports) : undefined;
    if (verdict?.kind === 'fail') throw verdict.error;
    if (verdict?.kind === 'wait') {
      this.#setStatus(verdict.status, verdict.reason);
      return;
    }
    this.#onServing = undefined;
    this.#setStatus('serving', '');
    onServing();
  }

  #setStatus(status: NodeStatus, reason: string): void {
    const hasChanged = status !== this.#status;
    this.#status = status;
    this.#reason = reason;
    if (hasChanged) this.#announceStanding();
  }

  /** Peers that are not connected learn a new standing from the next handshake. */
  #announceStanding(): void {
    for (const { dialer } of this.#peers.values()) dialer.retryNow();
  }

  #updateMembers(removalDelayMs: number): void {
    const current = this.#program?.members?.();
    if (current === undefined) return;
    const nowMs = this.#world.clock.now();
    const hasNewRemoval = current.removed.some((name) => !this.member.view.removed.includes(name));
    this.#removalSeenMs = hasNewRemoval ? (this.#removalSeenMs ?? nowMs) : undefined;
    const isDue = nowMs - (this.#removalSeenMs ?? nowMs) >= removalDelayMs;
    this.member.noteMembers({ ...current, removed: isDue ? current.removed : [] });
  }

  get #absentVoters(): readonly string[] {
    const isAbsent = (name: string): boolean => name !== this.#options.name && !this.reaches(name);
    return votersOf(this.member.view).filter(isAbsent);
  }

  get #hasQuorum(): boolean {
    const connected = [...this.#peers.keys()].filter((name) => this.reaches(name));
    return this.#status === 'serving' && this.member.formsQuorumWith(connected);
  }

  #missingQuorum(): string | undefined {
    const { membership, needsAll } = this.#options.policy;
    const absent = this.#absentVoters.flatMap((name) => this.#peers.get(name)?.report ?? []);
    if (this.#status !== 'serving' || membership === 'open' || absent.length === 0) return undefined;
    if (this.#hasQuorum && !needsAll) return undefined;
    const missing = describePeers(absent, this.member.view);
    if (programNameIn(this.#options.protocol) !== undefined)
      return `its actors are running, but it is missing ${missing}`;
    return `it needs ${needsAll ? 'all' : 'a majority'} of the members, and is missing ${missing}`;
  }

  #connect(name: string): PeerLinks {
    const known = this.#peers.get(name);
    if (known !== undefined) return known;
    const dialer = new Dialer(name, this.#world, this.#options.transport, {
      // The configured address may be newer than the one that the peer last announced.
      addresses: () => [this.member.view.addresses[name], this.#options.addresses[name]],
      hello: () => this.#hello(name),
      objection: (welcome) => {
        const objection = this.#guarded(() => this.#judgeWelcome(peer, welcome));
        return this.#isClosed ? STOPPED : objection;
      },
      failed: (answer) => this.#guarded(() => this.#noteFailure(peer, answer)),
      frame: () => {},
      up: () => {
        peer.noteDialed();
        this.#guarded(() => this.#react());
      },
      updated: () => {},
      down: () => {
        peer.standing = undefined;
        this.#handlers.down(name);
        this.#guarded(() => this.#react());
      },
      warn: (error) => this.#handlers.warn(error),
    });
    const peer: PeerLinks = new PeerLinks(name, dialer);
    this.#peers.set(name, peer);
    return peer;
  }

  #judgeWelcome(peer: PeerLinks, welcome: Welcome): Objection | undefined {
    const { standing, folder } = welcome;
    this.#noteStanding(peer.name, standing);
    if (this.#status !== 'serving') return this.#notServing;
    return this.#acceptPeer(peer.name, folder, standing);
  }

  /** Accepts a peer, or returns why this node must not exchange messages with it. */
  #acceptPeer(name: string, folder: string, standing: Standing): Objection | undefined {
    const isConnected = this.#peers.get(name)?.hasConnection === true;
    const reason = this.member.objectionTo(name, folder, standing, isConnected);
    if (reason !== undefined) return { reason };
    this.member.accept(name, folder, standing);
    return undefined;
  }

  #noteFailure(peer: PeerLinks, answer: Welcome | Refusal | undefined): void {
    if (answer?.synod !== 'welcome') {
      peer.standing = undefined;
      if (answer?.standing !== undefined) this.#noteStanding(peer.name, answer.standing);
    }
    this.#react();
  }

  #noteStanding(name: string, standing: Standing): void {
    const peer = this.#peers.get(name);
    if (peer !== undefined) {
      peer.standing = standing;
      peer.isStranger = isEstablished(name, standing) && !this.member.trusts(standing);
    }
    if (isEstablished(name, standing)) this.#quietSinceMs = this.#world.clock.now();
    const { doubtsFolder } = this.member;
    this.member.noteStanding(name, standing);
    if (doubtsFolder && !this.member.doubtsFolder) this.#announceStanding();
    if (!this.member.trusts(standing)) return;
    // A new node's settings may list only some of the other nodes. It also loses the addresses that it has noted before
    // its admission, so a known peer may lack one.
    const known = this.member.addresses;
    for (const [other, address] of Object.entries(standing.addresses))
      if (known[other] === undefined) this.member.noteAddress(other, address);
  }

  get #notServing(): Objection {
    return { reason: `node ${this.#options.name} is waiting: ${this.#reason}`, isTemporary: true };
  }

  #standingFor(receiver: string): Standing {
    const connectedRun = this.#peers.get(receiver)?.connectedRun;
    return {
      ...this.member.standingFor(receiver),
      status: this.#status,
      hasQuorum: this.#hasQuorum,
      ...(this.#program?.isRepairing?.() && { isRepairing: true }),
      ...(connectedRun !== undefined && { connectedRun }),
    };
  }

  #hello(to: string): Hello {
    const { name: from, cluster, protocol, addresses } = this.#options;
    const own = { folder: this.member.id, address: addresses[from]!, standing: this.#standingFor(to) };
    return { synod: 'hello', cluster, protocol, from, to, ...own };
  }

  #welcome(to: string): Welcome {
    const { name: node, protocol } = this.#options;
    const standing = this.#standingFor(to);
    const { addresses, removed } = standing;
    return {
      synod: 'welcome',
      protocol,
      node,
      folder: this.member.id,
      addresses,
      removed,
      standing,
    };
  }

  #answer(hello: Hello, mayBeNode: boolean): Welcome | Refusal {
    const reason = mismatchOf(hello, mayBeNode, this.#options);
    if (reason !== undefined) return { synod: 'refusal', reason };
    const objection = isClients(hello.from) ? this.#judgeClient() : this.#judgeHello(hello);
    if (objection === undefined) return this.#welcome(hello.from);
    return { synod: 'refusal', ...objection, standing: this.#standingFor(hello.from) };
  }

  #judgeClient(): Objection | undefined {
    return this.#status === 'serving' ? undefined : this.#notServing;
  }

  #judgeHello(hello: Hello): Objection | undefined {
    const { from, folder, standing } = hello as Required<Hello>;
    this.#noteStanding(from, standing);
    this.#react();
    if (this.#status !== 'serving') return this.#notServing;
    if (standing.status !== 'serving') return { reason: `node ${from} is still starting`, isTemporary: true };
    return this.#acceptPeer(from, folder, standing);
  }

  #opened({ from, address, standing }: Hello, connection: FrameSocket): void {
    if (isClients(from)) {
      this.#clients.get(from)?.destroy();
      this.#clients.set(from, connection);
      return;
    }
    const hasMoved = this.member.addresses[from] !== address;
    this.member.noteAddress(from, address!);
    const peer = this.#connect(from);
    peer.noteIncoming(connection, standing);
    if (hasMoved) peer.dialer.moved();
    else peer.dialer.retryNow();
    this.#react();
  }
}

const STOPPED: Objection = { reason: 'the node is stopping', isTemporary: true };

/** Returns why the sender of a hello is incompatible with this node, regardless of its data. */
function mismatchOf(hello: Hello, mayBeNode: boolean, own: NodeNetworkOptions): string | undefined {
  const { cluster, protocol, from, to } = hello;
  const { name } = own;
  if (cluster !== own.cluster)
    return `it belongs to cluster '${cluster}', but node ${name} belongs to '${own.cluster}'`;
  if (to !== name && to !== ANY_NODE) return `it expects node ${to}, but this is node ${name}`;
  if (!isClients(from)) {
    if (protocol !== own.protocol) return `it runs ${protocol}, but node ${name} runs ${own.protocol}`;
    if (from === name) return `it also claims to be node ${from}. Each node needs a unique number`;
    if (!mayBeNode) return 'it connects as a node, but has a client certificate';
  }
  return undefined;
}
