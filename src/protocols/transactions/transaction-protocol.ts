import type { Random } from '../../../actors/core/world.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import type { Rule } from '../../../actors/support/options.ts';
import type { CoordinatorContext } from '../../../machines/two-phase-commit/coordinator/coordinator-context.ts';
import type { ParticipantContext } from '../../../machines/two-phase-commit/participant/participant-context.ts';
import type { CoordinatorKind, TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import { FILE_LOSSES } from '../../tools/simulation/experiment-defaults.ts';
import { FAULT_NAMES, type FaultName } from '../../tools/simulation/faults/index.ts';
import type { DiskListener } from '../../tools/simulation/watch/disk-watch.ts';
import { watchActions } from '../../tools/simulation/watch/instrumented-program.ts';
import { forTwoPhaseCommit, type OpenTwoPhaseCommit } from '../shared/instruments.ts';
import { nonZero } from '../shared/watched-world.ts';
import type { GroupDiskListener } from './group-disks.ts';

/** Adapts a commit protocol for use in experiments. */
export interface TransactionProtocol {
  readonly coordinator: CoordinatorKind;
  /** The validation rule of the settings, from which they are drawn. */
  readonly settings: Rule;
  /** Creates the invariant checks that are specific to this protocol. */
  invariants(nodes: readonly string[]): TransactionInvariants;
  roles(): TransactionRoles;
}

export interface TransactionInvariants {
  readonly disks: readonly DiskListener[];
  readonly groups: readonly GroupDiskListener[];
  /** Called when a write transaction is reported to its client as committed. */
  reportedCommitted(id: number): void;
  /** Runs the protocol-specific operations that must succeed once fault injection has stopped. */
  exercise?(exercised: ExercisedCluster): Promise<void>;
  /** How long `exercise` may keep a follower down. */
  readonly exerciseOutageMsMax?: number;
}

export interface ExercisedCluster {
  readonly host: SimulatedHost;
  readonly cluster: TransactionCluster;
  readonly random: Random;
  /** Submits a write transaction. Returns the reason why it did not commit, or undefined if it committed. */
  commit(): Promise<string | undefined>;
}

/** All faults except membership changes and the faults that make only some nodes lose files. */
export const TRANSACTION_FAULTS: readonly FaultName[] = FAULT_NAMES.filter(
  (name) => name !== 'members' && (name === 'restore' || !FILE_LOSSES.includes(name)),
);

/** Provides read access to the contexts of the roles on all nodes, as of each node's latest start. */
export class TransactionRoles {
  readonly #coordinators = new Map<string, CoordinatorContext>();
  readonly #participants = new Map<string, ParticipantContext>();
  readonly #coordinatorActions: readonly string[];

  /** A coordinator must run at least one of `coordinatorActions` before it handles any transaction. */
  constructor(coordinatorActions: readonly string[]) {
    this.#coordinatorActions = coordinatorActions;
  }

  readonly instrument = forTwoPhaseCommit((program) => this.watch(program));

  /** Returns whether a node considers itself a follower with a complete store. */
  isMember(node: string): boolean {
    return this.#participants.get(node)?.state.membership.state === 'member';
  }

  /** Returns whether a leader requires the vote of a follower. */
  hasVote(leader: string, node: string): boolean {
    return this.#coordinators.get(leader)?.participants.includes(node) === true;
  }

  /** Returns the groups whose decisions the followers among these nodes are waiting for. */
  openGroupsOf(nodes: readonly string[]): number[] {
    return nodes.flatMap((node) => [...(this.#participants.get(node)?.groups.keys() ?? [])]);
  }

  /**
   * Returns whether these nodes have a leader that has recovered the earlier groups, or one that cannot continue until
   * another follower returns. Only a replicated coordinator has this method.
   */
  leadershipAmong?(nodes: readonly string[]): 'recovered' | 'full' | undefined;

  /** Returns the sizes of the data that idle nodes should have released, keyed by node and name. */
  retained(): Record<string, number> {
    return nonZero([
      ...Array.from(this.#coordinators, ([node, context]) => {
        const sizes = {
          groups: context.groups.size,
          granted: context.lockedTransactions.length,
          unvalidated: context.unvalidated.length,
          validations: context.validations.size,
          voting: context.voting,
          pending: context.pending,
          pendingBytes: context.pendingBytes,
          locks: context.locks.size,
          records: context.journal.size,
          learner: context.learner === undefined ? 0 : 1,
        };
        return [node, sizes] as const;
      }),
      ...Array.from(this.#participants, ([node, context]) => {
        const { state, groups, kept, written, flushing, reads } = context;
        const sizes = {
          groups: groups.size,
          kept: kept.size,
          written: written.length,
          flushing: flushing.length,
          reads: reads.size,
          locks: state.locks.size,
          records: state.journal.size,
          'dirty bytes': state.store.dirtyBytes,
        };
        return [node, sizes] as const;
      }),
    ]);
  }

  protected watch(program: OpenTwoPhaseCommit): void {
    const { node, inputs } = program;
    if (inputs.coordinator !== undefined)
      watchActions(program, 'coordinator', this.#coordinatorActions, ({ context }) =>
        this.#coordinators.set(node, context),
      );
    if (inputs.participant !== undefined)
      watchActions(program, 'participant', ['recover'], ({ context }) =>
        this.#participants.set(node, context),
      );
  }
}
