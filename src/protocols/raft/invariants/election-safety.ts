import { type Configuration, nodeOfMember } from '../../../../machines/raft/configuration.ts';
import { isQuorum } from '../../../../machines/raft/rules/quorum.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

interface Leadership {
  readonly node: string;
  /** Whether the leader is the only voter. */
  readonly isAlone: boolean;
}

/** Each term has at most one leader, which is elected only once (Raft thesis, figure 3.2). */
export class ElectionSafety {
  readonly #leaders = new Map<number, Leadership>();

  becameLeader(node: string, term: number, configuration: Configuration): void {
    const before = this.#leaders.get(term);
    const isAlone = isQuorum(configuration, (voter) => nodeOfMember(voter) === node);
    // A sole voter becomes leader before its vote is on disk, so a crash may lose the vote. No other node
    // learns of the election before the flush.
    const isReelection = before?.node === node && before.isAlone && isAlone;
    if (before !== undefined && !isReelection) {
      throw new Violation('election safety', `both ${before.node} and ${node} became leader in term ${term}`);
    }
    this.#leaders.set(term, { node, isAlone });
  }
}
