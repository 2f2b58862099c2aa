/* What the Cluster view knows about each node, as JSON. Each list has only the latest items. */

/** The kind of data that a protocol is about. */
export type SampleKind = 'raft' | 'paxos' | 'transactions' | 'versions' | 'table';

export interface ClusterSample {
  /** The time from which the timers count. */
  readonly atMs: number;
  readonly nodes: Readonly<Record<string, NodeSample>>;
}

export interface NodeSample {
  readonly isUp: boolean;
  readonly timer?: ElectionTimer | undefined;
  /** Set if a record cannot be read. */
  readonly isDamaged?: true;
  readonly raft?: RaftSample;
  readonly paxos?: PaxosSample;
  readonly transactions?: TransactionsSample;
  readonly versions?: VersionsSample;
  readonly table?: RowSample;
}

/** A node's row in the table of a user's protocol. */
export interface RowSample {
  /** The state of the role, or why there are no cells. */
  readonly summary: string;
  readonly cells: readonly (readonly [column: string, text: string])[];
}

export interface ElectionTimer {
  /** What happens when it fires. */
  readonly label: string;
  readonly leftMs: number;
  readonly totalMs: number;
}

/** The replies that a candidate, a scout or a commander has, and how many make a majority. */
export interface Replies {
  readonly label: string;
  readonly from: readonly string[];
  readonly needed: number;
}

export interface RaftSample {
  readonly term: number;
  readonly votedFor: string | undefined;
  readonly commitIndex: number;
  /** A disk has no commit index. `commitIndex` is then the index up to which the entries were applied. */
  readonly isFromDisk?: true;
  /** The last index that a snapshot has replaced. */
  readonly base: number;
  readonly entries: readonly { readonly index: number; readonly term: number; readonly text: string }[];
  readonly replies: readonly Replies[];
}

/** A ballot is written as `round.node`. */
export interface PaxosSample {
  readonly promised: string;
  readonly accepted: readonly { readonly slot: number; readonly ballot: string; readonly text: string }[];
  /** All slots up to this one are decided. */
  readonly applied: number;
  /** The number of acceptors that choose a value, unless that is a majority. */
  readonly quorum?: number;
  /** The decided values that the replica still has. */
  readonly decided: readonly { readonly slot: number; readonly text: string }[];
  readonly replies: readonly Replies[];
}

export interface TransactionSample {
  readonly id: number;
  /** The writes. */
  text?: string;
  vote?: 'yes' | 'no';
  /** The kinds of its records in the journal. */
  readonly records: string[];
  /** In Paxos Commit: the votes that the node's acceptor has accepted, such as `1 voted yes`. */
  readonly accepted: string[];
}

export interface TransactionsSample {
  readonly transactions: readonly TransactionSample[];
  /** The first keys of the store, each as `key = value`. */
  readonly stored: readonly string[];
  readonly replies: readonly Replies[];
}

export interface VersionSample {
  readonly text: string;
  readonly writer: number;
  /** The vector clock, as `server:counter` for each server that has written. */
  readonly clock: string;
  /** The number of writes that the clock covers. It is higher for a later version. */
  readonly writes: number;
  /** Whether a read returns this version. */
  readonly isVisible: boolean;
}

export interface VersionsSample {
  readonly routes: readonly (readonly [to: number, next: number])[];
  readonly keys: readonly { readonly key: string; readonly versions: readonly VersionSample[] }[];
  /** Whether those are all keys of the server. */
  readonly isComplete: boolean;
}

/** The Data panel shows this many rows at a time. */
export const DATA_ROWS = 100;

/** The replicated data of all nodes, for the Data panel. */
export interface DataComparison {
  /** The nodes whose data was compared. */
  readonly nodes: readonly string[];
  /** The nodes that are down or do not respond. */
  readonly unknown: readonly string[];
  readonly keys: number;
  readonly differences: number;
  readonly rows: readonly DataRow[];
}

export interface DataRow {
  readonly key: string;
  /** One value if all nodes have it. Otherwise that of each node, which is null where the key is missing. */
  readonly values: readonly (string | null)[];
}
