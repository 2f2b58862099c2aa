import { type Address, addressOf, type Received } from '../../../actors/core/address.ts';
import type { ReplicaContext, ReplicaEvent } from '../../replication/replica-context.ts';
import type { ReplicatedState } from '../../replication/replicated-state.ts';
import type { Batch } from '../../replication/sessions/batch.ts';
import type { SnapshotTail } from '../../replication/snapshots/snapshot-tail.ts';
import type { Requests } from '../../shared/probes.ts';
import type { ReadBatch } from '../acceptor/acceptor-records.ts';
import type { Slot } from '../ballot.ts';
import type { PaxosReplicaMessage, Progress } from '../messages.ts';
import type { PaxosSettings } from '../settings.ts';
import type { Recalled } from './decided-range.ts';
import type { DecisionLog } from './decisions.ts';

export interface ReplicaInput extends Partial<Pick<ReplicaContext, 'onSaved' | 'members' | 'timeouts'>> {
  readonly node: string;
  readonly nodes: readonly string[];
  readonly settings: PaxosSettings;
  readonly state: ReplicatedState;
  readonly readClock: ReplicaContext['readClock'];
  /** Reads batches from the local acceptor's journal. */
  readonly readBatch?: ReadBatch;
  readonly recalled?: Recalled;
  /** Distinguishes this start from the node's other starts. It is 0 if the node has never run. */
  readonly nonce: number;
  /** The local acceptor's floor at startup. */
  readonly floorAtStart: Slot;
  /** A lagging replica gets a snapshot instead of the decisions up to this slot; see `lastUnretainedSlot`. */
  readonly unretainedSlot?: Slot;
  /** Like `unretainedSlot`, unless no replica can supply the snapshot; see `lastDeployedSlot`. */
  readonly deployedSlot?: Slot;
  /** Roles to notify when the leader changes. */
  readonly programs?: readonly string[];
}

export interface PaxosReplicaContext extends ReplicaContext {
  readonly nodes: readonly string[];
  readonly settings: PaxosSettings;
  readonly log: DecisionLog;
  readonly readBatch: ReadBatch | undefined;
  readonly unretainedSlot: Slot;
  readonly deployedSlot: Slot;
  readonly floorAtStart: Slot;
  readonly nonce: number;
  /** The last slot that may have been decided before this start, once a leader has reported it (replica-readiness.ts). */
  decidedAtStart: Slot | undefined;
  /** The last known progress of the other replicas. */
  readonly peers: Map<string, Pick<Progress, 'applied' | 'durable' | 'floor' | 'installing'>>;
  /** The replicas that catch up from a snapshot, each with the first slot that it needs; see snapshot-receivers.ts. */
  readonly receivers: Map<string, { readonly needed: Slot; silentRounds: number }>;
  readonly tail: SnapshotTail<{ readonly batch: Batch }>;
  /** The nodes whose replicas have reported their progress since this replica started. */
  readonly peersSinceStart: Set<string>;
  /** The nodes whose replicas have reported their progress since this replica's last report. */
  readonly peersSinceReport: Set<string>;
  /** All slots below the floor are durably applied by a majority. */
  floor: Slot;
  /** All slots below this one are durably applied by every replica. */
  neededFrom: Slot;
  readonly catchUp: CatchUpState;
}

/** The requests of a lagging replica for decisions. A round lasts `lagMs`. */
export interface CatchUpState {
  askedLast: Address | undefined;
  requests: Requests;
  /** The replicas whose response may still be on its way. They are only probed (probes.ts). */
  readonly awaited: Set<Address>;
  /** The rounds without a response. At `patienceRounds`, another replica is asked too. */
  waitedRounds: number;
  patienceRounds: number;
}

export type PaxosReplicaEvent = ReplicaEvent | Received<PaxosReplicaMessage>;
export interface Arguments {
  readonly context: PaxosReplicaContext;
  readonly event: PaxosReplicaEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;

/**
 * Returns whether this replica knows of a slot that is decided, or applied elsewhere, but not applied
 * locally.
 */
export function isBehind({ log, state, peers }: PaxosReplicaContext): boolean {
  if (log.highest > state.applied) return true;
  for (const { applied } of peers.values()) if (applied > state.applied) return true;
  return false;
}

/** Returns the addresses of the replicas on the other nodes. */
export function otherReplicas({ node, nodes }: PaxosReplicaContext): Address[] {
  return nodes.filter((other) => other !== node).map((other) => addressOf(other, 'replica'));
}
