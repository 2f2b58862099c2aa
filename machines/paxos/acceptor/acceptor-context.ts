import type { Address, Received } from '../../../actors/core/address.ts';
import type { Kept } from '../../replication/sessions/batch.ts';
import type { Requests } from '../../shared/probes.ts';
import type { Ballot, Pvalue, Slot } from '../ballot.ts';
import type { AckSet } from '../leader/ack-set.ts';
import type { AcceptorMessage, Recorders } from '../messages.ts';
import type { AcceptorBounds, PaxosSettings } from '../settings.ts';
import type { AcceptorRecords, ReadBatch } from './acceptor-records.ts';
import type { Cursor } from './pvalue-pages.ts';

type AcceptorSettings = Pick<PaxosSettings, 'retryMs' | 'acceptedBytesMax'> &
  Partial<Pick<PaxosSettings, 'catchUpBytesMax' | 'logCacheBytes'>> &
  AcceptorBounds;

export interface AcceptorInput {
  readonly node: string;
  /** All nodes of the cluster. Each node runs an acceptor. */
  readonly nodes: readonly string[];
  readonly settings: AcceptorSettings;
  /** The promise and the accepted pvalues, as loaded from the journal. */
  readonly records: AcceptorRecords;
  /** Reads unloaded batches from the journal. If absent, all pvalues stay in memory. */
  readonly readBatch?: ReadBatch;
  /** True if the node has run before and its journal is missing or cannot be trusted. */
  readonly hasLostJournal: boolean;
  /** Distinguishes this recovery from other recoveries of the same node. */
  readonly nonce: number;
}

export interface AcceptorContext {
  readonly node: string;
  readonly nodes: readonly string[];
  readonly replica: Address;
  readonly settings: AcceptorSettings;
  /** The highest ballot promised. */
  ballot: Ballot;
  /** The most recently accepted pvalue of each slot, starting at `keptFrom` (PMMC, section 4.1). */
  readonly accepted: Map<Slot, Kept<Pvalue>>;
  /**
   * The slots whose batches are in memory. `unloading` holds the pvalues to drop from memory after the next
   * flush.
   */
  readonly cached: Set<Slot>;
  unloading: readonly Pvalue[];
  readonly readBatch: ReadBatch | undefined;
  /** Total size in bytes of the slots at or above `floor`. */
  acceptedBytes: number;
  /** All slots below the floor are decided and durably applied by a majority. */
  floor: Slot;
  /**
   * The first retained slot. Slots from here to the floor are decided, and are retained for new Paxos Commit
   * leaders or lagging replicas.
   */
  keptFrom: Slot;
  /** The first slot that some replica may still need. */
  neededFrom: Slot;
  /** All ids below this value are reserved. If undefined, leaders may have derived ids from their ballots. */
  idsBelow: number | undefined;
  /**
   * This acceptor's incarnation: the number of times it has lost its journal. `incarnations` holds the known
   * incarnations by node.
   */
  incarnation: number;
  incarnations: ReadonlyMap<string, number>;
  /** The incarnations that other acceptors have reported for themselves since this acceptor started. */
  reportedIncarnations: ReadonlyMap<string, number>;
  /** The acceptors that have recorded a higher number for this incarnation. */
  recorders: Recorders | undefined;
  /** The recorders that have replied again in the same incarnation since `recorders` last changed. */
  readonly confirmers: Set<string>;
  readonly hasLostJournal: boolean;
  readonly nonce: number;
  /** During recovery: the acceptors that have replied. */
  helpers: AckSet;
  /** During recovery: the next page of pvalues to request from each acceptor. */
  readonly cursors: Map<Address, Cursor>;
  /** During recovery: the latest request for a page to each acceptor. */
  requests: Requests;
  /** During recovery: the last slot that may already be decided, as reported by a leader. */
  decidedUpTo: Slot | undefined;
  /** During recovery: the last slot that the local replica has applied durably. */
  replicaDurable: Slot;
}

export type AcceptorEvent = Received<AcceptorMessage>;
export interface Arguments {
  readonly context: AcceptorContext;
  readonly event: AcceptorEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;
