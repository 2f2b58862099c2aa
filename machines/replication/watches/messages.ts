import type { Packable } from '../../../actors/storage/cache/record-payload.ts';
import type { KeyRange } from './range-index.ts';

/*
 * A client that watches keys has a *feed* on every replica: a numbered list, in memory, of the writes to those keys. The client
 * merges its feeds by the positions of the operations. So it needs no leader, and a node that fails takes no change with it.
 *
 * The client polls each feed. A poll acknowledges entries, and carries the edits of the watched ranges until a response
 * acknowledges those. A replica that has no entry holds the poll, unless it is urgent.
 *
 * Entries are sent once, because copies would fill a slow link. Until they are acknowledged, a response only says how many were
 * sent. It travels behind them, so if it arrives first, they are lost, and the client asks for them again.
 */

export interface WatchedRange extends KeyRange {
  readonly application: string;
}

/** Begins a watch, or ends it if it has no range. */
export interface WatchEdit {
  readonly watch: number;
  readonly range?: WatchedRange;
}

/** A key with its encoded value, or with null if it was deleted. */
export type Write = readonly [key: string, value: Packable | null];

/** The watched writes of one operation. */
export interface OperationWrites {
  readonly application: string;
  readonly position: number;
  readonly writes: Write[];
}

/** The feed has all writes to the range of a watch that follow this position. */
export interface WatchBegun {
  readonly watch: number;
  readonly position: number;
}

export type FeedEntry = OperationWrites | WatchBegun;

export type PollFeed = {
  readonly type: 'pollFeed';
  /** The client's name for the feed. */
  readonly feed: string;
  /** Rises with each poll. */
  readonly poll: number;
  /** Undefined until the client has a response. */
  readonly epoch: string | undefined;
  /** The number of entries that the client has. */
  readonly received: number;
  /** The number of edits that precede `edits`. */
  readonly edited: number;
  readonly edits: readonly WatchEdit[];
  readonly isUrgent: boolean;
  /** Whether the entries after `received` are lost. */
  readonly asksAgain: boolean;
};

export type FeedEntries = {
  readonly type: 'feedEntries';
  readonly feed: string;
  readonly poll: number;
  /** Is new whenever a replica creates a feed, as it may do twice for copies of a first poll. */
  readonly epoch: string;
  /** The number of edits that the replica has. */
  readonly edited: number;
  /** The number of entries that precede `entries`. */
  readonly first: number;
  readonly entries: readonly FeedEntry[];
  /** The position of each application. Empty if further entries follow. */
  readonly positions: readonly (readonly [application: string, position: number])[];
};

/** The replica does not have the feed any more. */
export type FeedLost = {
  readonly type: 'feedLost';
  readonly feed: string;
  /** The applications in which the replica differs. The feed may have had wrong writes to them. */
  readonly differsIn: readonly string[];
};
/** The client does not need the feed any more. */
export type EndFeed = { readonly type: 'endFeed'; readonly feed: string };

/** The approximate memory that a write takes in a feed, or in the buffer of a watch. */
export function bytesOfWrite([key, value]: Write): number {
  return 100 + key.length + (value?.length ?? 0);
}
