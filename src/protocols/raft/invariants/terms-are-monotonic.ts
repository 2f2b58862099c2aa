import type { Entry } from '../../../../machines/raft/log.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { ServerDiskListener } from '../server-disks.ts';

const NAME = 'terms are monotonic';

/**
 * A server's term on disk never decreases, even across restarts. The server votes at most once per term and
 * stores no entry from a later term.
 */
export class TermsAreMonotonic implements ServerDiskListener {
  readonly #votes = new Map<string, { readonly term: number; readonly votedFor: string | undefined }>();

  voted(node: string, term: number, votedFor: string | undefined): void {
    const before = this.#votes.get(node);
    if (before !== undefined && term < before.term) {
      throw new Violation(NAME, `${node} went back from term ${before.term} to term ${term}`);
    }
    if (before?.term === term && before.votedFor !== undefined && before.votedFor !== votedFor) {
      throw new Violation(NAME, `${node} voted for both ${before.votedFor} and ${votedFor} in term ${term}`);
    }
    this.#votes.set(node, { term, votedFor });
  }

  stored(node: string, index: number, entry: Entry): void {
    const { term = 0 } = this.#votes.get(node) ?? {};
    // The term and the entries of a turn are written together, with the term first.
    if (entry.term > term) {
      throw new Violation(NAME, `${node} stored entry ${index} of term ${entry.term} while in term ${term}`);
    }
  }
}
