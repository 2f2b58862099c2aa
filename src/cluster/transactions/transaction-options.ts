import type { ProgramReference } from '../../../actors/core/program.ts';
import { paxosCommitProgram } from '../../../machines/paxos-commit/program.ts';
import type { PaxosCommitSettings } from '../../../machines/paxos-commit/settings.ts';
import { twoPhaseCommitProgram } from '../../../machines/two-phase-commit/program.ts';
import type { TwoPhaseCommitSettings } from '../../../machines/two-phase-commit/settings.ts';
import type { NodeGroupOptions } from '../node-group.ts';
import type { ThreadOptions } from '../start-on-threads.ts';
import type { CoordinatorKind } from './transaction-cluster.ts';

/** Options for `createCluster` with two-phase commit. */
export interface CreateTransactionClusterOptions extends NodeGroupOptions, ThreadOptions {
  /** Selects the store whose transactions commit on all followers or on none. */
  readonly protocol: '2pc';
  /** The number of nodes: the leader (node 0) and at least one follower. */
  readonly nodes: number;
  /**
   * Which node decides transactions. With `single`, the default, node 0 decides, and nothing is decided while
   * it is down. With `replicated`, the elected leader decides by Paxos Commit. No single failure then blocks
   * transactions, but followers cannot be added.
   */
  readonly coordinator?: CoordinatorKind;
  /** Overrides for the default presumption, optimisations, limits and timeouts. */
  readonly settings?: Partial<TwoPhaseCommitSettings> | Partial<PaxosCommitSettings>;
}

/** The leader and one follower. */
export const TRANSACTION_NODES_MIN = 2;

/**
 * Returns the protocol name for data folders and handshakes. It differs by coordinator kind, because their
 * journals are incompatible.
 */
export function transactionProtocol(coordinator: CoordinatorKind = 'single'): string {
  return coordinator === 'replicated' ? '2pc, replicated' : '2pc';
}

/** Returns the program that the cluster's nodes run. */
export function transactionProgram(
  coordinator: CoordinatorKind,
  nodes: readonly string[],
  settings: Partial<TwoPhaseCommitSettings> = {},
): ProgramReference {
  if (coordinator === 'single') return twoPhaseCommitProgram({ nodes, settings });
  // Paxos Commit always presumes abort.
  const { presume: _, ...others } = settings;
  return paxosCommitProgram({ nodes, settings: others });
}
