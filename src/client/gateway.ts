import type { Envelope, Message } from '../../actors/core/address.ts';
import { type Address, addressOf } from '../../actors/core/address.ts';
import { CLIENTS, type Host } from '../../actors/core/host.ts';
import type { ClientProbeReply } from '../../actors/core/node.ts';
import type { Cancel, Clock, Random } from '../../actors/core/world.ts';
import type { SynodError } from '../../actors/support/errors.ts';
import type { Relayed } from '../../machines/replication/sessions/client-messages.ts';
import { AttentiveClock } from './attentive-clock.ts';
import { Backlog } from './backlog.ts';
import { NodeLinks } from './node-links.ts';
import { Outages, type WatchedHost } from './outages.ts';

/** A client, or one component of a client, that sends through a gateway. */
export interface GatewayUser {
  /**
   * Called with each message for this user. Every component receives the message and ignores types it does
   * not handle.
   */
  receive?(message: Message, node: string): void;
  /**
   * Adds queued calls to the outgoing frame: the operations up to `position`, or everything if it is omitted.
   */
  flush?(position?: number): void;
  /** Called periodically to resend or expire overdue calls. Returns true while any call is pending. */
  tick?(nowMs: number): boolean;
  /** Called when a node stops. Requests sent to that node will get no response. */
  nodeEnded?(node: string): void;
  /** Called when a node starts or restarts. */
  nodeStarted?(node: string): void;
  /** Called when the cluster has been restored from a backup and has lost all its sessions. */
  clusterRestored?(): void;
  /** Called when the gateway closes. No further responses or ticks follow. */
  gatewayClosed?(): void;
}

/** The part of a host that a gateway uses. */
type ClientHost = WatchedHost & Pick<Host, 'clients' | 'random' | 'send' | 'hold'>;

/** Once this many calls are queued, they are flushed without waiting for the current event to finish. */
const FLUSH_CALLS = 512;
/**
 * The minimum interval between batches of operations when a few operations are mixed with hundreds of
 * queries. Each batch makes every node wait for its disk, which also delays the queries.
 */
const GATHER_MS = 3;
const GATHERED_QUERIES_MIN = 128;
const QUERIES_PER_OPERATION_MIN = 4;
/** The interval between checks for deadlines and retries. */
const TICK_MS = 25;
/** A target that has completed no request for this long may be partitioned from the majority. */
const SILENT_MS = 250;

/**
 * Connects all clients of a cluster to its nodes. The gateway batches messages into one frame per node,
 * delivers responses, and tracks the target for requests, which is the node that replied most recently.
 */
export class Gateway {
  /** The clock for all timeouts and retries. */
  readonly clock: AttentiveClock;
  /** Unlike `clock`, it keeps running while the event loop is blocked. */
  readonly steadyClock: Clock;
  readonly random: Random;
  /** Supplies the cause when a call gets no response. */
  readonly outages: Outages;
  readonly links: NodeLinks;
  readonly backlog: Backlog = new Backlog();
  readonly #host: ClientHost;
  readonly #clientRole: string;
  readonly #users = new Map<string, readonly GatewayUser[]>();
  #outbox = new Map<string, Envelope[]>();
  readonly #up = new Set<string>();
  /** The users with queued operations, in call order, each with the position of its last operation. */
  #order: { readonly user: GatewayUser; position: number }[] = [];
  /** The number of calls since the last flush. */
  #waiting = 0;
  /**
   * When operations were last sent, the number of calls since then, and how many of those were operations.
   */
  #sent = { atMs: Number.NEGATIVE_INFINITY, calls: 0, operations: 0 };
  #cancelGathering: Cancel | undefined;
  #flushRequested = false;
  #isFlushing = false;
  #cancelTick: Cancel | undefined;
  #target: string;
  /** When the target last completed a request, or when it became the target. */
  #targetServedMs = 0;
  /** The position on the links when a response of the target was first late since then. */
  #lateMark: number | undefined;
  #needsRelay = false;
  /** The leader that the last relayed response came from. It becomes the target once it replies to a probe. */
  #relayedFrom: string | undefined;

  /**
   * @param clientRole The role that serves clients on each node.
   * @param outages Those of the underlying cluster, if the host stands for a program that runs on its leader.
   */
  constructor(host: ClientHost, clientRole: string, outages?: Outages) {
    this.#host = host;
    this.#clientRole = clientRole;
    this.#target = host.nodes[0]!;
    this.clock = new AttentiveClock(host.clock);
    this.steadyClock = host.clock;
    this.random = host.random;
    this.links = new NodeLinks(this.clock, (user, node, probe) => this.send(user, node, probe));
    this.outages = outages ?? new Outages(host, (node) => this.isUp(node));
  }

  get nodes(): readonly string[] {
    return this.#host.nodes;
  }

  /** Keeps the process alive, like {@link Host.hold}. Pending requests and operations already do so. */
  hold(): Cancel {
    return this.#host.hold?.() ?? (() => {});
  }

  /** The pseudo-node name in the addresses of this gateway's users. */
  get clients(): string {
    return this.#host.clients ?? CLIENTS;
  }

  /**
   * An error that is set while a different cluster has replaced this one, in which case no call gets a
   * response.
   */
  get replacement(): SynodError | undefined {
    return this.#host.replacement;
  }

  /** The node that requests are sent to: the presumed leader. */
  get target(): string {
    return this.#target;
  }

  /** Whether a silent target has been replaced, so that the clients may be cut off from the leader. */
  get needsRelay(): boolean {
    return this.#needsRelay;
  }

  /** Registers the components of a user under a unique name. */
  join(name: string, ...parts: readonly GatewayUser[]): void {
    this.#users.set(name, parts);
  }

  leave(name: string): void {
    this.#users.delete(name);
  }

  isUp(node: string): boolean {
    return this.#up.has(node);
  }

  nodeStarted(node: string): void {
    this.#up.add(node);
    this.outages.noteStarted(node);
    for (const user of this.#parts()) user.nodeStarted?.(node);
    const previous = this.#target;
    if (previous !== node && this.#up.has(previous)) return;
    this.#target = node;
    this.noteServed(node);
    // No node was up, so pending requests must be resent to the new target.
    for (const user of this.#parts()) user.nodeEnded?.(previous);
  }

  nodeEnded(node: string): void {
    this.#up.delete(node);
    if (this.#target === node) this.#tryNext();
    for (const user of this.#parts()) user.nodeEnded?.(node);
  }

  clusterRestored(): void {
    for (const user of this.#parts()) user.clusterRestored?.();
  }

  /**
   * Reports that a node did not respond in time. Switches the target, unless the node recently completed a
   * request.
   */
  noteSilent(node: string, nowMs: number): void {
    if (node !== this.#target) return;
    this.#lateMark ??= this.links.mark;
    if (nowMs - this.#targetServedMs < SILENT_MS + this.links.extraMs(node)) return;
    this.#needsRelay = true;
    this.#tryNext();
  }

  /** Reports that a frame to or from a node is crossing a slow link. */
  noteTransfer(node: string): void {
    this.links.noteTransfer(node);
    // Once the earlier requests have arrived, a stream of new ones is no reason to wait.
    const hasArrived = this.#lateMark !== undefined && this.links.hasPassed(node, this.#lateMark);
    if (node === this.#target && !hasArrived) this.#targetServedMs = this.clock.now();
  }

  /**
   * Reports that a node completed a request that needs a majority. A partitioned node can still serve other
   * requests.
   */
  noteServed(node: string): void {
    if (node !== this.#target) return;
    this.#targetServedMs = this.clock.now();
    this.#lateMark = undefined;
  }

  /** Records that `user` has queued operations up to `position`. */
  enqueue(user: GatewayUser, position: number): void {
    const last = this.#order.at(-1);
    if (last?.user === user) last.position = position;
    else this.#order.push({ user, position });
    this.#sent.operations += 1;
    this.noteWaiting();
  }

  /** Returns whether the most recently queued operation belongs to `user`. */
  isLastEnqueued(user: GatewayUser): boolean {
    return this.#order.at(-1)?.user === user;
  }

  /**
   * Counts a queued call and schedules a flush. A large burst is flushed in parts, so that the nodes can
   * start early.
   */
  noteWaiting(): void {
    this.#waiting += 1;
    if (this.#waiting >= FLUSH_CALLS) this.#flush();
    else this.requestFlush();
  }

  /** Schedules {@link GatewayUser.flush} for all users, to run after the current event. */
  requestFlush(): void {
    if (!this.#flushRequested) {
      this.#flushRequested = true;
      this.clock.soon(() => {
        this.#flushRequested = false;
        this.#flush();
      });
    }
    this.#requestTick();
  }

  #flush(mayGather = true): void {
    const order = this.#order;
    this.#sent.calls += this.#waiting;
    this.#waiting = 0;
    this.#isFlushing = true;
    const gathering = mayGather && this.#shouldGather() ? new Set(order.map(({ user }) => user)) : undefined;
    if (gathering === undefined && order.length > 0) {
      this.#order = [];
      this.#sent = { atMs: this.clock.now(), calls: 0, operations: 0 };
      this.#cancelGathering?.();
      this.#cancelGathering = undefined;
      for (const { user, position } of order) user.flush?.(position);
    }
    for (const user of this.#parts()) if (gathering?.has(user) !== true) user.flush?.();
    this.#isFlushing = false;
    this.#post();
  }

  /**
   * Returns whether to keep holding back the queued operations. If so, a timer ensures that they are sent.
   */
  #shouldGather(): boolean {
    const { atMs, calls, operations } = this.#sent;
    const queriesMin = Math.max(GATHERED_QUERIES_MIN, QUERIES_PER_OPERATION_MIN * operations);
    if (operations === 0 || calls - operations < queriesMin) return false;
    const leftMs = atMs + GATHER_MS - this.clock.now();
    if (leftMs > 0) this.#cancelGathering ??= this.#host.clock.after(leftMs, () => this.#flush(false));
    return leftMs > 0;
  }

  /** Adds a message to the next frame for `node`. `role` defaults to the role that serves clients. */
  send(user: string, node: string, message: Message, role = this.#clientRole): void {
    const envelope: Envelope = {
      to: addressOf(node, role),
      from: addressOf(this.clients, user),
      message,
    };
    const frame = this.#outbox.get(node);
    if (frame === undefined) this.#outbox.set(node, [envelope]);
    else frame.push(envelope);
    // A message sent during a flush leaves with that flush, but still needs a tick to detect a missing
    // response.
    if (this.#isFlushing) this.#requestTick();
    else this.requestFlush();
  }

  /** Delivers the envelopes received from a node to their users. */
  receive(envelopes: readonly Envelope[], node: string): void {
    this.links.noteHeard(node);
    for (const { to, message } of envelopes) {
      const name = nameOf(to);
      if (message.type === 'reply') this.#noteReply(message, node, name);
      else if (message.type === 'synod.probeReply') this.#noteProbeReply(message as ClientProbeReply, node);
      else if (message.type === 'synod.receiving') this.noteTransfer(node);
      for (const user of this.#users.get(name) ?? []) user.receive?.(message, node);
    }
  }

  /** A reply identifies the leader, unless it arrives after the notification that its node has stopped. */
  #noteReply({ relayedFrom }: Message & Relayed, node: string, user: string): void {
    if (relayedFrom === undefined) {
      this.#follow(node);
      return;
    }
    // Slow links make a client change its target before the response arrives.
    if (this.#needsRelay) this.#moveTo(node);
    this.#relayedFrom = relayedFrom;
    if (this.#up.has(relayedFrom)) this.links.probeIfNeeded(user, relayedFrom);
  }

  #noteProbeReply(reply: ClientProbeReply, node: string): void {
    this.links.noteProbeReply(node, reply);
    if (node === this.#relayedFrom) this.#follow(node);
  }

  /** Sends further requests directly to the leader. */
  #follow(leader: string): void {
    if (!this.#up.has(leader)) return;
    this.#moveTo(leader);
    this.#needsRelay = false;
    this.#relayedFrom = undefined;
  }

  #moveTo(node: string): void {
    if (!this.#up.has(node)) return;
    this.#target = node;
    this.noteServed(node);
  }

  /** Sends any remaining messages, such as requests to close sessions, and shuts the gateway down. */
  close(): void {
    this.#post();
    this.#cancelTick?.();
    this.#cancelGathering?.();
    this.#up.clear();
    for (const user of this.#parts()) user.gatewayClosed?.();
    this.#users.clear();
  }

  /** Switches the target to the next node that is up, and if possible to one that replies to probes. */
  #tryNext(): void {
    const { nodes } = this.#host;
    const from = nodes.indexOf(this.#target) + 1;
    const up = [...nodes.slice(from), ...nodes.slice(0, from)].filter((node) => this.#up.has(node));
    const next = up.find((node) => node !== this.#target && !this.links.probeIfMute(node)) ?? up[0];
    if (next === undefined) return;
    this.#moveTo(next);
    this.#relayedFrom = undefined;
  }

  *#parts(): Iterable<GatewayUser> {
    for (const parts of this.#users.values()) yield* parts;
  }

  #post(): void {
    const outbox = this.#outbox;
    this.#outbox = new Map();
    for (const [node, envelopes] of outbox) {
      if (this.#up.has(node)) this.#host.send(node, envelopes);
      // Otherwise the garbage collector treats the sent messages, and the calls they reference, as
      // long-lived.
      envelopes.length = 0;
    }
  }

  #requestTick(): void {
    this.#cancelTick ??= this.clock.expect(TICK_MS, () => {
      this.#cancelTick = undefined;
      this.#tick(this.clock.now());
    });
  }

  #tick(nowMs: number): void {
    let isPending = false;
    for (const user of this.#parts()) isPending = user.tick?.(nowMs) || isPending;
    this.links.tick(nowMs);
    if (isPending) this.#requestTick();
  }
}

function nameOf(address: Address): string {
  return address.slice(address.indexOf('/') + 1);
}
