import { lastIndex, termAt } from '../../../../machines/raft/log.ts';
import type { ServerContext } from '../../../../machines/raft/server-context.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

const NAME = 'commit indexes are justified';

/**
 * Checks one run of a server. Its commit index lies within its log and never decreases. While the server leads, the
 * index moves only to entries of its own term, because its followers take the index as a statement about the
 * leader's log (Raft thesis, section 3.6.2). For the same reason, a follower takes that statement only from its leader.
 */
export class CommitIndexesAreJustified {
  #commitIndex = 0;
  #leaderCommit = 0;
  #isLeading = false;

  becameLeader(): void {
    this.#isLeading = true;
  }

  stoppedLeading(): void {
    this.#isLeading = false;
  }

  /** `cause` is the type of the event that the server has handled. */
  acted({ node, term, log, leader, leaderCommit }: ServerContext, cause: string): void {
    if (leaderCommit > this.#leaderCommit && leader !== undefined && cause !== 'commit')
      throw new Violation(
        NAME,
        `${node} follows ${leader}, but takes the leader's commit index from \`${cause}\``,
      );
    this.#leaderCommit = leaderCommit;
    const { base, commitIndex } = log;
    const previous = this.#commitIndex;
    this.#commitIndex = commitIndex;
    if (commitIndex < base.index || commitIndex > lastIndex(log))
      throw new Violation(
        NAME,
        `${node} has the commit index ${commitIndex}, but its log reaches from ${base.index} to ${lastIndex(log)}`,
      );
    if (commitIndex < previous)
      throw new Violation(NAME, `${node} lowers its commit index from ${previous} to ${commitIndex}`);
    if (commitIndex === previous || !this.#isLeading) return;
    const entryTerm = termAt(log, commitIndex);
    if (entryTerm !== term)
      throw new Violation(
        NAME,
        `${node} leads term ${term}, but commits up to ${commitIndex} of term ${entryTerm}`,
      );
  }
}
