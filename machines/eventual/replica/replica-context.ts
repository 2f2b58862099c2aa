import type { Address, Received } from '../../../actors/core/address.ts';
import { type Effect, type PersistedEvent, persist, send, stop } from '../../../actors/core/effects.ts';
import type { Random } from '../../../actors/core/world.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import type { ClientMessage } from '../client-messages.ts';
import { UnknownMemberError } from '../errors.ts';
import {
  type Entries,
  type Gather,
  type KnownMembers,
  type Meet,
  type PeerMessage,
  type Post,
  type Probe,
  type Receipt,
  replicaOf,
  routerOf,
  type Topology,
} from '../messages.ts';
import type { EventualSettings } from '../settings.ts';
import { serverOf } from '../versions/origin.ts';
import type { Session } from '../versions/session.ts';
import type { VectorClock } from '../versions/vector-clock.ts';
import { type Ranges, WriteSet } from '../versions/write-set.ts';
import { Attachments } from './attachments.ts';
import { Peer } from './peer.ts';
import { membersRecord } from './records.ts';
import type { ServerState } from './server-state.ts';
import type { LoggedRun } from './write-log.ts';

export const NONCE_MAX = 2 ** 31 - 1;

export interface ReplicaInput {
  readonly isLearning: boolean;
  readonly server: number;
  readonly settings: EventualSettings;
  readonly random: Random;
  readonly state: ServerState;
  readonly members: readonly number[];
  /** The records to persist at startup, such as the members, and the origin if it is new. */
  readonly startRecords: readonly JournalWrite[];
}

/** A client's write request, queued until the end of the turn. */
export interface WaitingWrite {
  readonly client: Address;
  readonly attachment: string;
  readonly number: number;
  readonly session: Session;
  readonly operations: Uint8Array;
}

/** An incoming anti-entropy transfer. */
export interface Sync {
  readonly from: number;
  readonly number: number;
  /** The nonce of the first piece. */
  nonce: number | undefined;
  /** The index of the next piece. */
  piece: number;
  /** The number of copies of that piece that are known to be lost. */
  copy: number;
  /** For how long the server has waited for that piece, up to its last request. */
  waitedMs: number;
  /** The writes whose versions the source has sent or named. */
  readonly named: WriteSet;
}

/** An outgoing anti-entropy transfer. */
export interface Sending {
  readonly sync: number;
  readonly nonce: number;
  /** The keys of the versions that the receiver lacked. */
  readonly keys: ReadonlySet<string>;
  /** Whether a collection has kept the tombstone of one of those keys. */
  keepsTombstones: boolean;
}

export interface ReplicaContext {
  readonly server: number;
  readonly self: Address;
  readonly settings: EventualSettings;
  readonly random: Random;
  readonly state: ServerState;
  readonly startRecords: readonly JournalWrite[];
  /**
   * A nonce that identifies this server's `askSeen` requests. A late response to a request from before a
   * restart must be ignored, because it may lack writes that this server saw before it lost its data.
   */
  readonly askSeenNonce: number;
  /** Whether this server is still asking other servers which writes its own writes must be ordered after. */
  isLearning: boolean;
  /** The other servers that reported that they are learning too. Used only while `isLearning` is true. */
  readonly othersLearning: Set<number>;
  /** All known members, including this server. */
  readonly members: Set<number>;
  readonly peers: Map<number, Peer>;
  /** The next hop to each reachable server. */
  routes: ReadonlyMap<number, number>;
  readonly attachments: Attachments;
  waiting: WaitingWrite[];
  isGathering: boolean;
  /** Local writes that wait for the next batch, because another batch was just sent. */
  unsent: LoggedRun[];
  unsentBytes: number;
  /** Whether writes were sent or received in the current exchange interval. */
  isExchanging: boolean;
  /** The counter of the last local write that was sent to all reachable servers. */
  sentUpTo: number;
  /** The servers whose entries this server has yet to acknowledge. */
  readonly unacknowledged: Set<number>;
  /** The digest of the last receipt that this server gossiped. */
  sentDigest: number | undefined;
  /** The servers that were sent a receipt since the last gossip round. */
  readonly informed: Set<number>;
  /** The writes that neighbours held and this server lacked in the last gossip round. */
  missingBefore: WriteSet;
  /** Missing writes that this server must fetch, because no server will send them unasked. */
  toFetch: WriteSet;
  sync: Sync | undefined;
  /** The number of incoming transfers that were abandoned since the last one that completed. */
  abandoned: number;
  /** The outgoing transfers, by receiving server. */
  readonly sending: Map<number, Sending>;
  /** Everything on which the last periodic collection of tombstones depended. */
  collectedUnder: string | undefined;
  /** The number of tombstones that the last collection could not remove, even without waiting for other servers. */
  uncollectable: number;
}

export type ReplicaEvent =
  | Received<ClientMessage>
  | Received<PeerMessage>
  | Received<Topology>
  | Received<Meet>
  | Received<Gather>
  | (PersistedEvent & { readonly from: Address });
export interface Arguments {
  readonly context: ReplicaContext;
  readonly event: ReplicaEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;

export function newReplicaContext(input: ReplicaInput): ReplicaContext {
  const { server, settings, random, state, members, startRecords, isLearning } = input;
  return {
    server,
    self: replicaOf(server),
    settings,
    random,
    state,
    startRecords,
    askSeenNonce: random.integer(1, NONCE_MAX),
    isLearning,
    othersLearning: new Set(),
    members: new Set([server, ...members]),
    peers: new Map(),
    routes: new Map(),
    attachments: new Attachments(settings.attachmentsMax, random),
    waiting: [],
    isGathering: false,
    unsent: [],
    unsentBytes: 0,
    isExchanging: false,
    sentUpTo: state.counter,
    unacknowledged: new Set(),
    sentDigest: undefined,
    informed: new Set(),
    missingBefore: new WriteSet(),
    toFetch: new WriteSet(),
    sync: undefined,
    abandoned: 0,
    sending: new Map(),
    collectedUnder: undefined,
    uncollectable: 0,
  };
}

/** Returns the other members in ascending order. */
export function othersOf({ server, members }: ReplicaContext): number[] {
  return [...members].filter((member) => member !== server).sort((a, b) => a - b);
}

export function peerOf({ peers, state }: ReplicaContext, server: number): Peer {
  let peer = peers.get(server);
  if (peer === undefined) {
    peer = new Peer(state.origin);
    peers.set(server, peer);
  }
  return peer;
}

/**
 * Notes which local writes the other members have acknowledged. The write log keeps none for an unreachable server, which
 * catches up by anti-entropy.
 */
export function trimLog(context: ReplicaContext): void {
  const { state, peers } = context;
  const acknowledgedBy = (servers: readonly number[]): number =>
    Math.min(state.counter, ...servers.map((server) => peers.get(server)?.acknowledged ?? 0));
  state.acknowledged = Math.max(state.acknowledged, acknowledgedBy(othersOf(context)));
  state.log.acknowledged(acknowledgedBy(reachableFrom(context)));
}

export function reachableFrom({ routes }: ReplicaContext): number[] {
  return [...routes.keys()];
}
export function neighboursOf({ routes }: ReplicaContext): number[] {
  return [...routes].flatMap(([server, next]) => (server === next ? [server] : []));
}

/** Returns whether a transfer is in progress, and its source is still a neighbour. */
export function isFetching({ sync, routes }: ReplicaContext): boolean {
  return sync !== undefined && routes.get(sync.from) === sync.from;
}

/** Returns the fields that every message to another server carries. */
export function senderFields({ server, members }: ReplicaContext) {
  return { sender: server, members: [...members] };
}

/** Schedules the queued client writes to be processed at the end of the turn, unless they have to wait longer. */
export function gatherLater(context: ReplicaContext): Effect[] {
  if (context.isGathering || context.isLearning || context.waiting.length === 0) return [];
  if (context.state.isJournalFull) return [];
  context.isGathering = true;
  return [send<Gather>(context.self, { type: 'gather' })];
}

/** Sends a message through the router to the servers in `to`. */
export function post(
  { server }: ReplicaContext,
  to: readonly number[],
  message: PeerMessage,
  when: Post['when'] = 'durable',
): Effect[] {
  return to.length === 0 ? [] : [send<Post>(routerOf(server), { type: 'post', to, message, when })];
}

export function probeMessage(context: ReplicaContext, number: number): Probe {
  return { type: 'probe', ...senderFields(context), number };
}

export function entriesMessage(context: ReplicaContext, runs: readonly Uint8Array[]): Entries {
  return { type: 'entries', ...senderFields(context), runs };
}

/**
 * Persists the changes from other servers in this turn. Messages sent later in the turn wait for that flush.
 */
export function persistRedo({ state }: ReplicaContext): Effect[] {
  return state.hasRedo ? [persist(...state.takeRedo())] : [];
}

/** Sends a receipt for the writes that this server holds, once they are on disk. */
export function sendReceipt(
  context: ReplicaContext,
  to: readonly number[],
  more: Partial<Pick<Receipt, 'probe' | 'fetched'>> = {},
): Effect[] {
  const { state, sync, unacknowledged, informed } = context;
  for (const server of to) {
    unacknowledged.delete(server);
    informed.add(server);
  }
  const receipt: Receipt = {
    type: 'receipt',
    ...senderFields(context),
    origin: state.origin,
    held: state.held.ranges,
    isSyncing: sync !== undefined,
    probe: 0,
    ...more,
  };
  return [...persistRedo(context), ...post(context, to, receipt)];
}

/** Ends the outgoing transfer to a server, if there is one. */
export function stopSending({ sending }: ReplicaContext, to: number): Effect[] {
  return sending.delete(to) ? [stop('syncSender', String(to))] : [];
}

/** Adds any unknown members, persists the member list, and notifies the router. */
export function noteMembers(context: ReplicaContext, members: readonly number[]): Effect[] {
  const { server, members: known } = context;
  const newcomers = members.filter((member) => !known.has(member));
  if (newcomers.length === 0) return [];
  for (const member of newcomers) known.add(member);
  return [
    persist(membersRecord([...known])),
    send<KnownMembers>(routerOf(server), { type: 'knownMembers', members: [...known] }),
  ];
}

/** @throws UnknownMemberError if the clock refers to a server that is not a member. */
export function checkClock({ members }: ReplicaContext, clock: VectorClock): void {
  for (let at = 0; at < clock.length; at += 2) checkMember(members, clock[at]!);
}
export function checkRanges({ members }: ReplicaContext, ranges: Ranges): void {
  for (const [origin] of ranges) checkMember(members, origin!);
}

function checkMember(members: ReadonlySet<number>, origin: number): void {
  if (!members.has(serverOf(origin))) throw new UnknownMemberError(serverOf(origin), 'a clock');
}
