import type { Ballot, Slot } from '../../../../machines/paxos/ballot.ts';
import { decodeVote, type Vote } from '../../../../machines/paxos-commit/vote.ts';
import { type Batch, majorityOf } from '../../../../machines/replication/sessions/batch.ts';
import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { nodeOfDisk } from '../../../tools/simulation/watch/disk-watch.ts';
import type { AcceptorDiskListener } from '../../paxos/acceptor-disks.ts';
import type { GroupDiskListener } from '../../transactions/group-disks.ts';

interface Proposal {
  readonly value: string;
  readonly by: Set<string>;
}

interface ChosenVote extends Vote {
  /** The participant that cast the vote. */
  readonly node: string;
}

/**
 * Agreement in each instance of Paxos Commit, checked against everything that the acceptors ever wrote to
 * disk: each ballot has one value, and each slot has one chosen value. A group commits, and is reported to a
 * client as committed, only after a yes vote has been chosen for every participant.
 */
export class VotesAreChosen implements AcceptorDiskListener, GroupDiskListener {
  readonly #majority: number;
  readonly #proposals = new Map<string, Proposal>();
  readonly #chosen = new Map<Slot, { readonly value: string; readonly ballot: string }>();
  /** The chosen votes, by group and participant. */
  readonly #votes = new Map<TransactionId, Map<string, ChosenVote>>();
  readonly #groups = new Map<TransactionId, TransactionId>();
  /** The highest id of any group that has a vote. */
  lastGroup: TransactionId = 0;

  constructor(nodes: number) {
    this.#majority = majorityOf(nodes);
  }

  /** The number of slots with a chosen value. */
  get slots(): number {
    return this.#chosen.size;
  }

  accepted(disk: string, { round, leader }: Ballot, slot: Slot, batch: Batch): void {
    const vote = chosenVote(slot, batch);
    const value = vote === undefined ? 'no vote' : describe(vote);
    if (vote !== undefined) this.lastGroup = Math.max(this.lastGroup, vote.group);
    const ballot = `${round}.${leader}`;
    const key = `${slot} in ${ballot}`;
    const known: Proposal = this.#proposals.get(key) ?? { value, by: new Set() };
    this.#proposals.set(key, known);
    if (known.value !== value) {
      const description = `slot ${key}: ${[...known.by]} accepted ${known.value}, but ${disk} accepted ${value}`;
      throw new Violation('one value per ballot', description);
    }
    known.by.add(nodeOfDisk(disk));
    if (known.by.size >= this.#majority) this.#choose(slot, ballot, value, vote);
  }

  recorded(disk: string, { group, kind, refused }: JournalRecord): void {
    if (kind !== 'COMMIT') return;
    this.#checkCommit(`${disk} committed ${formatId(group)}`, group);
    const rejecting = [...this.#votes.get(group)!.values()].find((vote) =>
      vote.refused.some(([index]) => !refused.includes(index)),
    );
    if (rejecting !== undefined)
      throw new Violation(
        'votes are chosen',
        `${disk} committed a transaction rejected by the vote ${describe(rejecting)}`,
      );
  }

  /** Called when a write transaction is reported to its client as committed. */
  reportedCommitted(id: TransactionId): void {
    const group = this.#groups.get(id);
    const description = `${formatId(id)} was reported as committed`;
    if (group === undefined)
      throw new Violation('votes are chosen', `${description}, but no vote on it was chosen`);
    this.#checkCommit(description, group);
  }

  #checkCommit(description: string, group: TransactionId): void {
    const votes = this.#votes.get(group) ?? new Map<string, ChosenVote>();
    const [{ participants } = { participants: ['any participant'] }] = votes.values();
    const missing = participants.find((node) => !votes.has(node));
    if (missing !== undefined)
      throw new Violation('votes are chosen', `${description}, but the vote of ${missing} was not chosen`);
  }

  #choose(slot: Slot, ballot: string, value: string, vote: ChosenVote | undefined): void {
    const chosen = this.#chosen.get(slot);
    if (chosen !== undefined && chosen.value !== value) {
      const description = `slot ${slot}: ${chosen.value} was chosen in ${chosen.ballot}, and ${value} in ${ballot}`;
      throw new Violation('one vote per slot', description);
    }
    this.#chosen.set(slot, { value, ballot });
    if (vote === undefined) return;
    const { group, count, node } = vote;
    const votes = this.#votes.get(group) ?? new Map<string, ChosenVote>();
    this.#votes.set(group, votes.set(node, vote));
    for (let index = 0; index < count; index++) this.#groups.set(group + index, group);
  }
}

function chosenVote(slot: Slot, batch: Batch): ChosenVote | undefined {
  const vote = decodeVote(batch);
  return vote && { ...vote, node: vote.participants[slot - vote.firstSlot]! };
}

function describe({ group, node, refused }: ChosenVote): string {
  return `${formatId(group)}: ${node} ${JSON.stringify(refused)}`;
}
