import type { Member } from '../../../../machines/raft/configuration.ts';
import type { Position } from '../../../../machines/raft/log.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { type LogHistory, nameOf } from '../log-history.ts';
import type { ServerDiskListener } from '../server-disks.ts';

const NAME = 'replies are durable';

/** A vote, an acknowledgement or a reported removal is on its sender's disk by the time it arrives. */
export class RepliesAreDurable implements ServerDiskListener {
  readonly #history: LogHistory;
  readonly #votes = new Map<string, { readonly term: number; readonly votedFor: string | undefined }>();

  constructor(history: LogHistory) {
    this.#history = history;
  }

  voted(node: string, term: number, votedFor: string | undefined): void {
    this.#votes.set(node, { term, votedFor });
  }

  voteArrives(voter: Member, candidate: Member, term: number): void {
    const disk = this.#history.diskOf(voter);
    const vote = this.#votes.get(disk);
    if (this.#isInLaterTerm(disk, term) || (vote?.term === term && vote.votedFor === candidate)) return;
    throw new Violation(
      NAME,
      `${voter} voted for ${candidate} in term ${term}, but the vote on its disk is ${vote?.votedFor}`,
    );
  }

  acknowledgementArrives(follower: Member, term: number, entry: Position): void {
    const disk = this.#history.diskOf(follower);
    if (this.#isInLaterTerm(disk, term) || this.#history.isOnDisk(disk, entry)) return;
    throw new Violation(NAME, `${follower} acknowledged ${nameOf(entry)}, which is not on its disk`);
  }

  removalArrives(sender: Member, commitIndex: number): void {
    if (commitIndex <= this.#history.commits) return;
    throw new Violation(
      NAME,
      `${sender} reported a removal as of entry ${commitIndex}, which is not committed`,
    );
  }

  /** A server that has moved to a later term may have discarded the entry or the vote. */
  #isInLaterTerm(node: string, term: number): boolean {
    return (this.#votes.get(node)?.term ?? 0) > term;
  }
}
