import { type Ballot, nameOf } from '../../../../../machines/paxos/ballot.ts';
import type { AcceptorDiskListener } from '../../protocols/paxos/acceptor-disks.ts';
import { Violation } from '../../violation.ts';

/**
 * No leader starts a ballot that has been on a disk. From that moment, requests of the ballot may be in flight, and
 * their replies would count for the second attempt.
 */
export class BallotsAreUsedOnce implements AcceptorDiskListener {
  readonly #used = new Set<string>();

  promised(_disk: string, ballot: Ballot): void {
    this.#used.add(nameOf(ballot));
  }

  started(ballot: Ballot): void {
    const name = nameOf(ballot);
    if (this.#used.has(name))
      throw new Violation('ballots are used once', `${ballot.leader} started ballot ${name} a second time`);
  }
}
