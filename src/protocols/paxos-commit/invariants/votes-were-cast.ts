import type { Ballot, Slot } from '../../../../machines/paxos/ballot.ts';
import { decodeVote } from '../../../../machines/paxos-commit/vote.ts';
import type { Batch } from '../../../../machines/replication/sessions/batch.ts';
import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { nodeOfDisk } from '../../../tools/simulation/watch/disk-watch.ts';
import type { AcceptorDiskListener } from '../../paxos/acceptor-disks.ts';
import type { GroupDiskListener } from '../../transactions/group-disks.ts';

const NAME = 'votes were cast';

interface CastVotes {
  readonly participants: readonly string[];
  /** For each participant with a yes vote on its disk, the indexes of the transactions that it rejected. */
  readonly ready: Map<string, readonly number[]>;
}

/**
 * An acceptor accepts a yes vote only if that vote is on its participant's disk. A vote that a leader has carried over
 * to a later slot stands for all participants of its group, so each of them must have cast it.
 */
export class VotesWereCast implements AcceptorDiskListener, GroupDiskListener {
  readonly #groups = new Map<TransactionId, CastVotes>();

  recorded(disk: string, { group, kind, participants, refused }: JournalRecord): void {
    if (kind !== 'READY') return;
    const cast = this.#groups.get(group) ?? { participants, ready: new Map() };
    this.#groups.set(group, cast);
    cast.ready.set(nodeOfDisk(disk), refused);
  }

  accepted(disk: string, _ballot: Ballot, slot: Slot, batch: Batch): void {
    const vote = decodeVote(batch);
    if (vote === undefined || vote.refused.length === vote.count) return;
    const cast = this.#groups.get(vote.group);
    const isCarried = cast !== undefined && vote.participants.length < cast.participants.length;
    const voters = isCarried ? cast.participants : [vote.participants[slot - vote.firstSlot]!];
    const refused = new Set(vote.refused.map(([index]) => index));
    for (const node of voters) {
      if (cast?.ready.get(node)?.every((index) => refused.has(index))) continue;
      const accepted = `${disk} accepted a yes vote on ${formatId(vote.group)} in slot ${slot}`;
      throw new Violation(NAME, `${accepted}, but ${node} has no such vote on its disk`);
    }
  }
}
