import type { Rule } from '../../../actors/support/options.ts';
import type { ReplicaContext } from '../../../machines/replication/replica-context.ts';
import type { Batch } from '../../../machines/replication/sessions/batch.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import { mayFilesBeLost } from '../../tools/simulation/experiment-defaults.ts';
import { FAULT_NAMES, type FaultName, type Strengths } from '../../tools/simulation/faults/index.ts';
import type { DiskListener } from '../../tools/simulation/watch/disk-watch.ts';
import type { Instrument } from '../../tools/simulation/watch/instrumented-program.ts';
import type { RunCheck } from '../../tools/simulation/watch/violation-recorder.ts';

/** Adapts a log replication protocol for use in experiments. */
export interface LogProtocol<Name extends ProtocolName = ProtocolName> {
  readonly name: Name;
  /** The validation rule of the settings, from which they are drawn. */
  readonly settings: Rule;
  /**
   * Creates the invariant checks. `isRemoved` returns whether a running node has been removed from the
   * cluster.
   */
  invariants(
    nodes: readonly string[],
    runCheck: RunCheck,
    isRemoved: (node: string) => boolean,
  ): LogInvariants;
  roles(): LogRoles;
  /** Set if progress needs this many nodes, besides a majority. */
  readonly quorumMax?: number;
}

/** The safety invariants of a log, which must hold at all times under any fault. */
export interface LogInvariants {
  readonly disks: readonly DiskListener[];
  readonly instruments: readonly Instrument[];
  /** The number of decided log positions. */
  readonly decided: number;
  /** The voters according to the decided entries, or undefined if the membership never changes. */
  readonly voters: readonly string[] | undefined;
  /** Called when a replica applies a batch. */
  apply(node: string, index: number, batch: Batch, anchor: unknown): void;
  crashed(node: string): void;
}

/** Records that a node became leader. `number` is its ballot round or term. */
export interface Leadership {
  readonly number: number;
  readonly leader: string;
}

/** Provides read access to the contexts of the roles on all nodes. */
export interface LogRoles {
  readonly instrument: Instrument;
  readonly replicas: ReadonlyMap<string, ReplicaContext>;
  /** Every leadership so far, in chronological order. */
  readonly leaderships: readonly Leadership[];
  /** The nodes that have installed a snapshot, with one element per installation. */
  readonly snapshots: readonly string[];
  /** The number of observed nodes. */
  readonly observed: number;
  /**
   * Returns whether a node may vote, or could when it last ran. A node that loses its journal has no vote
   * until the other nodes restore it.
   */
  hasVote(node: string): boolean;
  /**
   * Returns the groups of nodes that decide by majority, now or after a pending change. By default, all nodes
   * form one group.
   */
  quorums?(nodes: readonly string[]): readonly (readonly string[])[];
  /** Returns the number of reads waiting at a leader. */
  readsAt(node: string): number;
  /** Returns the highest term among these nodes. That term may not have a leader yet. */
  highestTerm(nodes: readonly string[]): number;
  /** Returns the sizes of the data that idle nodes should have released, keyed by node and name. */
  retained(): Record<string, number>;
}

/** Returns the sizes of the data that an idle replica of any protocol should have released. */
export function retainedByReplica({
  held,
  heldBytes,
  forwarded,
  unconfirmed,
  confirmed,
  state,
}: ReplicaContext): Record<string, number> {
  return {
    held: held.size,
    heldBytes,
    passedOn: forwarded.flat().length,
    unconfirmed: unconfirmed.size,
    confirmed: confirmed.length,
    undurable: state.applied - state.durable,
  };
}

export const LOG_FAULTS: readonly FaultName[] = FAULT_NAMES.filter((name) => name !== 'members');

/**
 * Returns the cluster sizes to draw from. A node that loses its files needs an intact majority to recover.
 */
export function sizesOfLogs(faults: Strengths): readonly number[] {
  if (mayFilesBeLost(faults)) return [3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 7];
  return [1, 2, 2, 3, 3, 3, 3, 3, 5, 5, 7];
}
