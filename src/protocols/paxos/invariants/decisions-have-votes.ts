import type { AcceptorContext } from '../../../../machines/paxos/acceptor/acceptor-context.ts';
import {
  type Ballot,
  compareBallots,
  nameOf,
  type Pvalue,
  type Slot,
} from '../../../../machines/paxos/ballot.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

/**
 * A commander announces a decision only if a majority has acknowledged this very proposal. Each of these acceptors
 * held the pvalue when it replied, or had already discarded the slot as decided.
 */
export class DecisionsHaveVotes {
  readonly #quorum: number;
  /** The acceptors that have acknowledged each proposal. */
  readonly #votes = new Map<string, Set<string>>();

  constructor(quorum: number) {
    this.#quorum = quorum;
  }

  answered({ node, ballot, floor, accepted }: AcceptorContext, slot: Slot): void {
    const held = accepted.get(slot);
    const isHeld = held !== undefined && compareBallots(held.ballot, ballot) === 0;
    if (!isHeld && slot >= floor) return;
    const key = keyOf(ballot, slot);
    this.#votes.set(key, (this.#votes.get(key) ?? new Set<string>()).add(node));
  }

  decided({ ballot, slot }: Pvalue): void {
    const voters = [...(this.#votes.get(keyOf(ballot, slot)) ?? [])];
    if (voters.length >= this.#quorum) return;
    throw new Violation(
      'decisions have votes',
      `slot ${slot} was decided in ballot ${nameOf(ballot)}, but only [${voters.join(', ')}] acknowledged it`,
    );
  }
}

function keyOf(ballot: Ballot, slot: Slot): string {
  return `${nameOf(ballot)} ${slot}`;
}
