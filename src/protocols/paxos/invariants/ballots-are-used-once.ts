import { type Ballot, nameOf } from '../../../../machines/paxos/ballot.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { AcceptorDiskListener } from '../acceptor-disks.ts';

const NAME = 'ballots are used once';

/**
 * No leader starts a ballot that has been on a disk. From that moment, requests of the ballot may be in flight, and
 * their replies would count for the second attempt.
 *
 * Only a node's journal records which rounds it has tried. So a ballot that differs from one of a lost journal only
 * in its round is unique by luck, and counts as a violation too.
 */
export class BallotsAreUsedOnce implements AcceptorDiskListener {
  readonly #used = new Map<string, Ballot>();
  /** The ballots that each node had used when it last lost its journal. */
  readonly #forgotten = new Map<string, readonly Ballot[]>();

  promised(_disk: string, ballot: Ballot): void {
    this.#used.set(nameOf(ballot), ballot);
  }

  lostJournal(node: string): void {
    const own = [...this.#used.values()].filter(({ leader }) => leader === node);
    this.#forgotten.set(node, own);
  }

  started(ballot: Ballot): void {
    const name = nameOf(ballot);
    const claim = `${ballot.leader} started ballot ${name}`;
    if (this.#used.has(name)) throw new Violation(NAME, `${claim} a second time`);
    const { round } = ballot;
    const alike = this.#forgotten.get(ballot.leader)?.find((other) => nameOf({ ...other, round }) === name);
    if (alike !== undefined)
      throw new Violation(
        NAME,
        `${claim}, which differs only in its round from the forgotten ${nameOf(alike)}`,
      );
  }
}
