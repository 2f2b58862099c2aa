import type { ReadBasis } from './versions/key-floors.ts';
import type { Session } from './versions/session.ts';
import type { VectorClock } from './versions/vector-clock.ts';
import type { Ranges } from './versions/write-set.ts';

// Messages between clients or administrators and the replica of a server, whose address is `ID/replica`.
//
// A client keeps a `Session` (session.ts) and merges into it the sessions of `written` and `values`
// responses. The client keeps its session when it moves to another server.

/**
 * Asks the server for an attachment, which a client needs before it can write there. The server ends the attachment
 * `previous`, so that none of its delayed writes supersedes a later write.
 */
export type Attach = { readonly type: 'attach'; readonly id: number; readonly previous?: string };
/** The response to {@link Attach}: a unique name that identifies the client's writes. */
export type Attached = { readonly type: 'attached'; readonly id: number; readonly attachment: string };

/**
 * Puts and deletes in the client's order, encoded by `packOperations`. The server accepts them even if it
 * lacks the session's dependencies.
 *
 * A client attaches to each server that it moves to, and again after `unattached`. `number` counts the
 * messages of the attachment, starting at 1. The server processes each message once and in order, so a client
 * may have many in flight, and a later message need not carry the sessions of earlier responses. The client
 * resends an unacknowledged message unchanged. It reads, or moves to another server, only after all its
 * writes have been acknowledged or abandoned.
 */
export type Write = {
  readonly type: 'write';
  readonly attachment: string;
  readonly number: number;
  readonly session: Session;
  readonly operations: Uint8Array;
};
/**
 * Confirms that the writes are on this server's disk. `session` covers them, and the client merges it into
 * its own.
 */
export type Written = {
  readonly type: 'written';
  readonly attachment: string;
  readonly number: number;
  readonly session: Session;
};
/**
 * The server ignored a write because an earlier one is missing. The client must resend, starting at
 * `expected`.
 */
export type WriteGap = { readonly type: 'writeGap'; readonly attachment: string; readonly expected: number };
/**
 * The attachment was evicted, or was opened before the server restarted. Unacknowledged writes may have taken
 * effect. Any that have not never will.
 */
export type Unattached = {
  readonly type: 'unattached';
  readonly attachment: string;
  readonly number: number;
};
/**
 * The server ignored the operations because they are invalid or too large. The client may continue with the
 * next number.
 */
export type WriteRefused = {
  readonly type: 'writeRefused';
  readonly attachment: string;
  readonly number: number;
  readonly code: string;
  readonly message: string;
};
/** Releases the client's attachment. The server does not respond. */
export type Detach = { readonly type: 'detach'; readonly attachment: string };

/** Reads the values of keys. `past` is that of the session. */
export type Read = {
  readonly type: 'read';
  readonly id: number;
  readonly past: Ranges;
  readonly keys: readonly string[];
};
export type DotPair = readonly [origin: number, counter: number];
/** The client merges `session` into its own, and checks each value against its `KeyFloors` (key-floors.ts). */
export interface ReadResults extends ReadBasis {
  /** The values in the order of the requested keys, with undefined for a missing key. */
  readonly values: readonly unknown[];
  /** The concurrent puts of each key, beginning with that of its value. */
  readonly puts: readonly (readonly DotPair[])[];
  /** The part of `floor` that may be the reason for the results of keys that have a value. */
  readonly contested: VectorClock;
  readonly session: Session;
}
/**
 * If the response would be too large, it has only the values of the first keys, and the client must request the rest
 * again.
 */
export type Values = { readonly type: 'values'; readonly id: number } & ReadResults;
/** The server cannot serve the read yet, because it lacks writes that the session depends on. */
export type Behind = { readonly type: 'behind'; readonly id: number };
/** The server rejected an invalid read. */
export type ReadRefused = {
  readonly type: 'readRefused';
  readonly id: number;
  readonly code: string;
  readonly message: string;
};

/**
 * Asks for a {@link Pong}. Links keep their order, so a request whose response has not arrived before the pong was lost.
 * Without this check, the copies of large requests and responses would fill a slow link.
 */
export type Ping = { readonly type: 'ping'; readonly number: number };
export type Pong = { readonly type: 'pong'; readonly number: number };

/**
 * Adds members. The request is idempotent, and members are never removed. All running servers must record a
 * new member before it starts, and every server must be sent the member list after its own start.
 */
export type Members = { readonly type: 'members'; readonly id: number; readonly members: readonly number[] };
/** Confirms that the members are on disk. */
export type MembersNoted = {
  readonly type: 'membersNoted';
  readonly id: number;
  /** All members known to the server. */
  readonly members: readonly number[];
};

export type StatusRequest = { readonly type: 'status'; readonly id: number };
/**
 * The status of a server. A group of connected servers has converged when each lists the others in
 * `reachable`, each has `isQuiet` set, and all report the same `held` and `shown`. `reachable` reflects a cut
 * or healed link after a short delay.
 */
export type EventualStatus = {
  readonly type: 'eventualStatus';
  readonly id: number;
  readonly server: number;
  readonly members: readonly number[];
  /**
   * For each origin, the counter up to which the server holds all writes. Writes beyond a gap are omitted.
   */
  readonly held: VectorClock;
  /** A digest of the visible values. */
  readonly shown: string;
  /**
   * A digest of all versions, including tombstones. It may differ between servers until all have collected
   * their tombstones.
   */
  readonly versions: string;
  readonly keys: number;
  /** The number of tombstones that the server has not removed yet. */
  readonly tombstones: number;
  /** The number of local writes that some member has not acknowledged. */
  readonly logEntries: number;
  /** The size of the write log, which keeps only the writes that a reachable server lacks. */
  readonly logBytes: number;
  /** The servers that have a working link with this server in both directions. */
  readonly neighbours: readonly number[];
  /** All other servers that this server has a route to. */
  readonly reachable: readonly number[];
  /** The next hop to each server in `reachable`. */
  readonly nextHops: readonly number[];
  /** True if all reachable servers have acknowledged this server's writes, and it is not fetching any. */
  readonly isQuiet: boolean;
};

/**
 * Reads a page of entries, ordered by the UTF-8 bytes of their keys. The page starts after the key `after`,
 * or at the first key.
 */
export type Dump = { readonly type: 'dump'; readonly id: number; readonly after: string | undefined };
/** A page of entries. To get the next page, pass the last key as `after`. */
export type Dumped = {
  readonly type: 'dumped';
  readonly id: number;
  readonly entries: readonly (readonly [key: string, value: unknown])[];
  readonly hasMore: boolean;
};

export type ClientMessage = Attach | Write | Detach | Read | Ping | Members | StatusRequest | Dump;
export type ClientAnswer =
  | Attached
  | Written
  | WriteGap
  | Unattached
  | WriteRefused
  | Values
  | Behind
  | ReadRefused
  | Pong
  | MembersNoted
  | EventualStatus
  | Dumped;
