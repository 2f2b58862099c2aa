import { type Address, addressOf, type Message } from '../../actors/core/address.ts';
import { isBinary } from '../../actors/encoding/plain-data.ts';
import { isNonNegativeInteger } from '../shared/integers.ts';
import { isOrigin, isServerId, type Origin } from './versions/origin.ts';
import { isClock, type VectorClock } from './versions/vector-clock.ts';
import { isRanges, type Ranges } from './versions/write-set.ts';

// Messages between replicas. Routers forward them, so each carries its original sender and the members known
// to that sender.

interface FromServer {
  readonly sender: number;
  readonly members: readonly number[];
}

/** The sender's own writes, encoded as runs (run.ts). */
export type Entries = FromServer & { readonly type: 'entries'; readonly runs: readonly Uint8Array[] };
/** Reports which writes the sender holds durably. */
export type Receipt = FromServer & {
  readonly type: 'receipt';
  /** The origin of the sender's own writes. */
  readonly origin: Origin;
  readonly held: Ranges;
  /** True while the sender fetches missing writes by anti-entropy, so the receiver need not resend them. */
  readonly isSyncing: boolean;
  /** The number of the probe that this receipt responds to, or 0. */
  readonly probe: number;
  /** Writes that the sender has just fetched. Other servers may lack them too, and must request them. */
  readonly fetched?: Ranges;
};
/** Requests a {@link Receipt}. */
export type Probe = FromServer & { readonly type: 'probe'; readonly number: number };
/**
 * A digest of the writes that the sender holds. If the receiver expected a different digest, it sends a
 * {@link Probe}.
 */
export type Digest = FromServer & { readonly type: 'digest'; readonly digest: number };

/**
 * Sent by a new server, or one that has lost data, to learn which writes its own writes must be ordered
 * after.
 */
export type AskSeen = FromServer & { readonly type: 'askSeen'; readonly number: number };
/**
 * The response to {@link AskSeen}: a clock of all writes that the sender has seen. `isIgnorant` means that
 * the sender is still learning this itself.
 */
export type Seen = FromServer & {
  readonly type: 'seen';
  readonly seen: VectorClock;
  /** The writes that the sender holds, without those beyond a gap. */
  readonly held: VectorClock;
  readonly isIgnorant: boolean;
  /** The number of the request. */
  readonly number: number;
};

/** Requests the first piece of all versions that are not in `applied`. `sync` identifies the transfer. */
export type SyncRequest = FromServer & {
  readonly type: 'syncRequest';
  readonly sync: number;
  readonly applied: Ranges;
  /** The number of copies of the piece that are known to be lost. */
  readonly copy: number;
};
/** Requests a piece of a transfer. The sender has received all earlier pieces, which had this `nonce`. */
export type SyncNext = FromServer & {
  readonly type: 'syncNext';
  readonly sync: number;
  readonly nonce: number;
  readonly piece: number;
  readonly copy: number;
};
/** One piece of a transfer: some of the versions, encoded as a run. */
export type SyncPiece = FromServer & {
  readonly type: 'syncPiece';
  readonly sync: number;
  /** Identifies the source's list of versions. */
  readonly nonce: number;
  readonly piece: number;
  readonly run: Uint8Array;
  /** In a comparison: versions that the source stores, and that the receiver has already applied. */
  readonly kept: Ranges;
  /** Present in the last piece. */
  readonly end?: SyncEnd;
};
/** The state of the source when a transfer started. */
export interface SyncEnd {
  readonly held: Ranges;
  readonly seen: VectorClock;
  /** Present in a comparison: covers the tombstones that the source had removed. */
  readonly floor?: VectorClock;
}
/** The response to a repeated request: the source has already sent this copy of the piece. */
export type SyncSent = FromServer & {
  readonly type: 'syncSent';
  readonly sync: number;
  readonly piece: number;
  readonly copy: number;
};
/** Reports that the source no longer has the requested transfer. */
export type SyncGone = FromServer & { readonly type: 'syncGone'; readonly sync: number };

export type PeerMessage =
  | Entries
  | Receipt
  | Probe
  | Digest
  | AskSeen
  | Seen
  | SyncRequest
  | SyncNext
  | SyncPiece
  | SyncSent
  | SyncGone;

// Messages between the routers of two nodes.

/** A heartbeat. `receivedFrom` lists the servers from which the sender has recently received a heartbeat. */
export type Hello = FromServer & { readonly type: 'hello'; readonly receivedFrom: readonly number[] };
/** Link-state advertisements. */
export type LinkStates = FromServer & {
  readonly type: 'linkStates';
  /** Each element is `[server, sequence, ...neighbours]`. */
  readonly states: readonly (readonly number[])[];
};
/** Carries a message to the replicas of the servers in `to`, along shortest routes. */
export type Forward = FromServer & {
  readonly type: 'forward';
  readonly to: readonly number[];
  /** The maximum number of remaining hops. */
  readonly hops: number;
  readonly message: PeerMessage;
};

// Messages between the replica and the router of one node.

/**
 * Asks the router to send a message to the replicas of the servers in `to`. An `early` message does not wait
 * for the flush.
 */
export type Post = {
  readonly type: 'post';
  readonly to: readonly number[];
  readonly message: PeerMessage;
  readonly when: 'durable' | 'early';
};
/** The next hop to each reachable server. The next hop to a neighbour is the neighbour itself. */
export type Topology = {
  readonly type: 'topology';
  readonly routes: readonly (readonly [server: number, next: number])[];
};
/** Notifies the replica of a member list that the router has received from another server. */
export type Meet = { readonly type: 'meet'; readonly members: readonly number[] };
export type KnownMembers = { readonly type: 'knownMembers'; readonly members: readonly number[] };

/** Sent by a replica to itself, to process the client writes of the current turn as one batch. */
export type Gather = { readonly type: 'gather' };

export type RouterMessage = Hello | LinkStates | Forward | Post | KnownMembers;

export function replicaOf(server: number): Address {
  return addressOf(String(server), 'replica');
}

export function routerOf(server: number): Address {
  return addressOf(String(server), 'router');
}

type Fields = Readonly<Record<string, unknown>>;

/** Validates a message between replicas. */
export function isPeerMessage(message: Message): message is PeerMessage {
  if (!hasSender(message)) return false;
  const fields: Fields = { ...message };
  const { run, runs, held, applied, kept, sync, nonce, piece, copy, number, end } = fields;
  const { origin, isSyncing, probe, fetched, digest, seen, isIgnorant } = fields;
  switch (message.type) {
    case 'entries':
      return Array.isArray(runs) && runs.every((each) => isBinary(each));
    case 'receipt':
      return (
        isOrigin(origin) &&
        isRanges(held) &&
        typeof isSyncing === 'boolean' &&
        isNonNegativeInteger(probe) &&
        (fetched === undefined || isRanges(fetched))
      );
    case 'probe':
      return isNonNegativeInteger(number);
    case 'digest':
      return isNonNegativeInteger(digest);
    case 'askSeen':
      return isNonNegativeInteger(number);
    case 'seen':
      return (
        isClock(seen) && isClock(held) && typeof isIgnorant === 'boolean' && isNonNegativeInteger(number)
      );
    case 'syncRequest':
      return [sync, copy].every(isNonNegativeInteger) && isRanges(applied);
    case 'syncNext':
      return [sync, nonce, piece, copy].every(isNonNegativeInteger);
    case 'syncPiece':
      return (
        [sync, nonce, piece].every(isNonNegativeInteger) &&
        isBinary(run) &&
        isRanges(kept) &&
        (end === undefined || isEnd(end))
      );
    case 'syncSent':
      return [sync, piece, copy].every(isNonNegativeInteger);
    case 'syncGone':
      return isNonNegativeInteger(sync);
    default:
      return false;
  }
}

/** Validates a message between routers. */
export function isRouterMessage(message: Message): message is Hello | LinkStates | Forward {
  if (!hasSender(message)) return false;
  const fields: Fields = { ...message };
  const { receivedFrom, states, to, hops, message: inner } = fields;
  switch (message.type) {
    case 'hello':
      return isServers(receivedFrom);
    case 'linkStates':
      return Array.isArray(states) && states.every(isLinkState);
    case 'forward':
      return isServers(to) && isNonNegativeInteger(hops) && isMessage(inner) && isPeerMessage(inner);
    default:
      return false;
  }
}

function hasSender(message: object): message is FromServer {
  return (
    'sender' in message && isServerId(message.sender) && 'members' in message && isServers(message.members)
  );
}

function isLinkState(value: unknown): boolean {
  if (!Array.isArray(value)) return false;
  const [server, sequence, ...neighbours] = value as unknown[];
  return isServerId(server) && isNonNegativeInteger(sequence) && isServers(neighbours);
}

function isEnd(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { held, seen, floor }: Fields = { ...value };
  return isRanges(held) && isClock(seen) && (floor === undefined || isClock(floor));
}

function isMessage(value: unknown): value is Message {
  return typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string';
}

export function isServers(value: unknown): value is readonly number[] {
  return Array.isArray(value) && value.every(isServerId);
}
