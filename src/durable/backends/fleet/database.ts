import type { SynodError } from '../../../../actors/support/errors.ts';
import type { TableChanges } from '../../data/actor-row.ts';
import type { ActorKey } from '../../messages/addresses.ts';

/**
 * Receives the result of a request, or the error. After an error, the request may have taken effect, or may still take
 * effect at any later time. Promises would not do, because the simulator does not run their jobs between turns.
 */
export type Respond<Result> = (result: Result | SynodError) => void;

/** The proof that a request comes from the owner of a shard, and that the database still has all its commits. */
export interface Fence {
  readonly shard: number;
  /** Identifies one ownership of the shard. */
  readonly token: string;
  /** The number of the owner's last acknowledged commit, or of its acquisition. */
  readonly sequence: number;
}

/** Asks whether actors still have rows in the table of actors after a commit. */
export interface RowCheck {
  readonly keys: readonly ActorKey[];
  /** Set by the database before it responds: for each row that may remain, the cause. */
  causes: readonly (SynodError | undefined)[];
}

export interface ShardCommit extends Fence {
  /** The new values by encoded key, or undefined for a deleted record. */
  readonly records: ReadonlyMap<string, Uint8Array | undefined>;
  /** The ids of the inbox rows to delete. */
  readonly delivered: readonly number[];
  readonly table?: TableChanges | undefined;
  readonly rowChecks?: readonly RowCheck[];
  /**
   * The number of larger commits that were given up at this fence. Each commit leads to a number of its own, so at most
   * one of them lands, and none is mistaken for another.
   */
  readonly abandoned: number;
}

/** Returns the sequence number of a shard after a commit. A commit without writes only checks the fence. */
export function sequenceAfter({ sequence, records, delivered, table, abandoned }: ShardCommit): number {
  return records.size + delivered.length === 0 && table === undefined ? sequence : sequence + 1 + abandoned;
}

/** The first `countMax` records whose encoded keys are from `start` up to, but excluding, `end`. */
export interface KeyRange {
  readonly start: string;
  readonly end: string;
  readonly countMax: number;
}

export interface ShardLoad extends Fence {
  readonly ranges: readonly KeyRange[];
}

export interface LoadedRecord {
  readonly key: string;
  readonly value: Uint8Array;
}

/** The records of each range of a {@link ShardLoad}, in key order. */
export type LoadedRanges = readonly (readonly LoadedRecord[])[];

/** Undefined if the fence has rejected the load, and an error if one of its records is damaged. */
export type Loaded = LoadedRanges | SynodError | undefined;

/** The code that a member runs. */
export interface Release {
  readonly id: string;
  readonly machines: readonly string[];
}

export interface Claim {
  readonly shard: number;
  /** The claim fails if the shard has begun another run since this one. */
  readonly run: number;
  readonly token: string;
}

export interface Renewal {
  readonly member: string;
  /** Undefined for a member that runs no actors. */
  readonly release: Release | undefined;
  /** Makes the release the latest one, unless the member has joined already. */
  readonly isJoining: boolean;
  /** Whether no shard should move to the member, because it is closing or cannot commit. */
  readonly isLeaving: boolean;
  /** Whether the view must have the database's time. */
  readonly readsClock: boolean;
  /** The time from now at which the lease ends, by the database's clock. */
  readonly leaseMs: number;
  /** The ownerships to give up. */
  readonly surrendered: readonly Pick<Fence, 'shard' | 'token'>[];
  /** A claim succeeds if the shard has no owner, belongs to this member, or its owner's lease has ended. */
  readonly claims: readonly Claim[];
}

export interface MemberRow {
  readonly id: string;
  readonly release: string | null;
  /** Higher for a release that has joined later. Null for a member that runs no actors. */
  readonly rank: number | null;
  readonly isLeaving: boolean;
}

export interface ShardRow {
  readonly owner: string | null;
  readonly token: string | null;
  /** When the shard was last acquired, in milliseconds since 1970. It increases with each acquisition. */
  readonly run: number;
  /** Increases with each acquisition, and with each commit that writes. */
  readonly sequence: number;
}

/** The members whose lease has not ended, and all shards in order. */
export interface View {
  readonly members: readonly MemberRow[];
  readonly shards: readonly ShardRow[];
  /** Describes the processes of an old release, if a worker is among them. That can join after a client that has not raised the version. */
  readonly oldProcesses?: readonly string[];
  /** Null while the table of actors is off. */
  readonly actorTable?: { readonly epoch: number; readonly filled: readonly number[] } | null;
  /** Whether the schema has only encrypted data. */
  readonly isEncrypted?: boolean;
  /** The key with which the member is to write, or '' for none. Missing before version 4 of the schema. */
  readonly keyName?: string;
  /** The database's time at some moment of the request, in milliseconds since 1970. */
  readonly timeMs?: number | undefined;
}

export interface ExchangeRequest {
  readonly member: string;
  /** The parcel for each receiving member. */
  readonly parcels: ReadonlyMap<string, Uint8Array>;
  readonly inboxes: readonly InboxRequest[];
}

/**
 * Asks for the oldest rows of each machine in the inbox of a shard. While that inbox has a row that does not name its machine,
 * and so may belong to any actor, the result has the oldest rows of all machines together instead.
 */
export interface InboxRequest {
  readonly shard: number;
  /** The number of rows for each machine, and for each of `actors`. */
  readonly countMax: number;
  /** The machines whose rows are not wanted. */
  readonly skipped: readonly string[];
  /** The actors whose oldest rows are wanted in any case. */
  readonly actors: readonly ActorKey[];
  /** Whether the read must get a place. That writes to the database. */
  readonly needsPlace: boolean;
}

/** An operation that the application has written in one of its own transactions. */
export type InboxRow = {
  readonly id: number;
  readonly shard: number;
  /** When the row was written, by the database's clock. Unknown before revision 1 of the schema. */
  readonly writtenMs?: number | null;
  /** The same, but higher than all earlier places even if that clock was set back. Unknown before revision 5. */
  readonly placeMs?: number | null;
} & (
  | {
      readonly kind: 'packed';
      readonly operation: Uint8Array;
      /** These repeat what the operation says. Older rows lack them, and not every database can encode all names. */
      readonly machine?: string | null;
      readonly actor?: string | null;
      /** Why the operation cannot be decrypted. */
      readonly problem?: string | undefined;
    }
  | {
      /** `unknown` is the start of a machine that no running release has. An `undecodable` row has escaped text. */
      readonly kind: 'send' | 'keyed' | 'start' | 'unknown' | 'undecodable';
      readonly machine: string;
      readonly actor: string;
      /** The event, the input, or for `keyed` an array of the key and the event. Null if a start has no input. */
      readonly json: string | null;
    }
);

/** The rows of a machine that a read has left behind. */
export interface UnreadRows {
  /** Null if they may belong to any machine. */
  readonly machine: string | null;
  /** None of them has a lower id, or an earlier place. */
  readonly id: number;
  readonly placeMs: number;
}

/** What one snapshot of a shard's inbox has for an {@link InboxRequest}. */
export interface InboxPage {
  /** In the order of their ids. For each actor, these are its oldest rows. */
  readonly rows: readonly InboxRow[];
  readonly unread: readonly UnreadRows[];
  /** For some of the requested actors: the index in the request, and the lowest id that is left, if any. */
  readonly actors: readonly { readonly index: number; readonly id: number | null }[];
  /** None of the rows that were committed before the read has a higher id. */
  readonly lastId?: number | undefined;
  /** The time of the read, by the database's clock. It may be unknown before revision 3 of the schema. */
  readonly readMs?: number | undefined;
  /** The place of the read among the rows, if it was requested. The next {@link READ_PLACES} microseconds belong to it. */
  readonly placeMs?: number | undefined;
}

/** The number of starts that can follow one read, and still precede all later rows while the clock is behind the places. */
export const READ_PLACES = 100;

export interface Exchanged {
  /** Some of the parcels for the member, oldest first. They are returned at most once. */
  readonly parcels: readonly Uint8Array[];
  /** Whether further parcels may be waiting. */
  readonly hasMore: boolean;
  /** A page for each requested shard. Empty if the member's lease has been removed. */
  readonly inboxes: readonly InboxPage[];
}

/**
 * What a member needs from its database. Each request is one transaction, and holds no lock once its member has sent it.
 * A member has at most one renewal, one exchange, and one commit, load or probe in flight.
 */
export interface Database {
  /** Renews the lease of a member and changes its ownerships durably. Responds with the resulting view. */
  renew(renewal: Renewal, respond: Respond<View>): void;
  /**
   * Writes durably for each shard whose fence holds, and responds with the others. The fence also holds if the same
   * commit has landed before, so that it can be repeated. Otherwise it also needs the delivered rows to exist.
   */
  commit(commits: readonly ShardCommit[], respond: Respond<readonly number[]>): void;
  /** Makes a commit in flight fail, so that the server releases its locks. It may still land. */
  abortCommit(): void;
  load(loads: readonly ShardLoad[], respond: Respond<readonly Loaded[]>): void;
  /** Writes and reads as commits and loads do, but changes nothing. It needs no shard. */
  probe(member: string, respond: Respond<null>): void;
  /** Sends and receives parcels, which are not durable. */
  exchange(request: ExchangeRequest, respond: Respond<Exchanged>): void;
  /** Sets the function to call when a parcel for the member may have arrived. */
  listen(member: string, wake: () => void): void;
  /** Whether that function is called. If not, the member must poll. */
  readonly isListening: boolean;
  close(): void;
}
