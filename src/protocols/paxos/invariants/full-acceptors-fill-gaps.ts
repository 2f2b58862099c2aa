import type { AcceptorContext } from '../../../../machines/paxos/acceptor/acceptor-context.ts';
import type { Slot } from '../../../../machines/paxos/ballot.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * A full acceptor never turns down a slot below one that it holds. It can free the later slot only after the earlier
 * one is decided, which may need its vote.
 */
export function checkRefusal({ node, accepted }: AcceptorContext, slot: Slot): void {
  const later = [...accepted.keys()].find((held) => held > slot);
  if (later === undefined) return;
  throw new Violation(
    'full acceptors fill gaps',
    `${node} has no room for slot ${slot}, but holds slot ${later}`,
  );
}
