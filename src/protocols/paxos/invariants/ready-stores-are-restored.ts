import type { Slot } from '../../../../machines/paxos/ballot.ts';
import type { PaxosReplicaContext } from '../../../../machines/paxos/replica/replica-context.ts';
import { isStoreRestored } from '../../../../machines/paxos/replica/replica-readiness.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * A node that calls its store restored has every slot there that it has ever reported as durable. Any floor may rest on
 * such a report, so the cluster could not otherwise afford to lose another node's files.
 */
export class ReadyStoresAreRestored {
  readonly #reported = new Map<string, Slot>();

  reported(replica: PaxosReplicaContext): void {
    this.check(replica);
    const { node, state } = replica;
    this.#reported.set(node, Math.max(this.#reported.get(node) ?? 0, state.durable));
  }

  check(replica: PaxosReplicaContext): void {
    const { node, state } = replica;
    const reported = this.#reported.get(node) ?? 0;
    if (isStoreRestored(replica) && state.durable < reported)
      throw new Violation(
        'ready stores are restored',
        `${node} calls its store restored at slot ${state.durable}, but has reported slot ${reported} as durable`,
      );
  }
}
