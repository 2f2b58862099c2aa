import type { AcceptorContext } from '../../../../machines/paxos/acceptor/acceptor-context.ts';
import { compareBallots, nameOf, type Slot } from '../../../../machines/paxos/ballot.ts';
import type { LeaderContext } from '../../../../machines/paxos/leader/leader-context.ts';
import type { ReadCheck } from '../../../../machines/paxos/messages.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

const NAME = 'reads are confirmed';

interface Round {
  /** The last slot that was chosen and applied when the round began. */
  readonly completed: Slot;
  /** The acceptors that have been asked since then, and had promised no higher ballot. */
  readonly followers: Set<string>;
}

/**
 * A leader confirms reads only if a majority has still followed it since the round began. The read index covers every
 * slot that was complete by then, and is itself decided, so that no reader waits for a slot that may stay empty.
 */
export class ReadsAreConfirmed {
  readonly #quorum: number;
  /** The latest round of each leader. */
  readonly #rounds = new Map<string, Round>();
  #decided: Slot = 0;

  constructor(quorum: number) {
    this.#quorum = quorum;
  }

  decided(slot: Slot): void {
    this.#decided = Math.max(this.#decided, slot);
  }

  began(node: string, completed: Slot): void {
    this.#rounds.set(node, { completed, followers: new Set() });
  }

  answered({ node, ballot }: AcceptorContext, check: ReadCheck): void {
    if (compareBallots(ballot, check.ballot) <= 0) this.#rounds.get(check.ballot.leader)?.followers.add(node);
  }

  confirmed({ node, ballot, readSlot }: LeaderContext, chosen: Slot): void {
    const { completed, followers } = this.#rounds.get(node)!;
    const claim = `${node} confirmed a read at slot ${readSlot} in ballot ${nameOf(ballot)}`;
    if (followers.size < this.#quorum)
      throw new Violation(NAME, `${claim}, but only [${[...followers].join(', ')}] followed it`);
    if (readSlot < completed) throw new Violation(NAME, `${claim}, but slot ${completed} was complete`);
    if (readSlot > Math.max(this.#decided, chosen))
      throw new Violation(NAME, `${claim}, but that slot is not decided`);
  }
}
