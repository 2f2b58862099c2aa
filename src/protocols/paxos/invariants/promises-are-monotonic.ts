import { type Ballot, compareBallots, nameOf } from '../../../../machines/paxos/ballot.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { AcceptorDiskListener } from '../acceptor-disks.ts';

/**
 * An acceptor's promised ballot on disk never decreases, even across restarts, and the acceptor accepts only
 * in that ballot (PMMC, invariant A1).
 */
export class PromisesAreMonotonic implements AcceptorDiskListener {
  readonly #promised = new Map<string, Ballot>();

  promised(node: string, ballot: Ballot): void {
    const before = this.#promised.get(node);
    if (before !== undefined && compareBallots(ballot, before) < 0) {
      throw new Violation(
        'promises are monotonic',
        `${node} promised ballot ${nameOf(ballot)} after the higher ballot ${nameOf(before)}`,
      );
    }
    this.#promised.set(node, ballot);
  }

  accepted(node: string, ballot: Ballot): void {
    const promised = this.#promised.get(node);
    // The promise and the acceptance of a turn are written together, with the promise first.
    if (promised === undefined || compareBallots(ballot, promised) !== 0) {
      const message = `${node} accepted in ballot ${nameOf(ballot)}, but promised ${promised && nameOf(promised)}`;
      throw new Violation('promises are monotonic', message);
    }
  }
}
