import type { PaxosReplicaContext } from '../../../../machines/paxos/replica/replica-context.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * A replica that turns to its peers to catch up has applied all that it can. No peer may be ahead of it, and reads
 * would then wait for the next write.
 */
export function checkCatchUp({ node, log, state }: PaxosReplicaContext): void {
  const next = state.applied + 1;
  if (log.decided.has(next))
    throw new Violation('decisions are applied', `${node} waits for its peers, but could apply slot ${next}`);
}
