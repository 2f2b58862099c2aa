import { type Ballot, nameOf, type Slot } from '../../../../machines/paxos/ballot.ts';
import type { Batch } from '../../../../machines/replication/sessions/batch.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { identityOf, nodeOfDisk } from '../../../tools/simulation/watch/disk-watch.ts';
import type { AcceptorDiskListener, Incarnation } from '../acceptor-disks.ts';

const NAME = 'one batch per slot';

interface Vote extends Incarnation {
  readonly node: string;
}

interface Pvalue {
  readonly batch: string;
  readonly votes: Vote[];
}

/**
 * Agreement: at most one batch is chosen per slot, and replicas apply only that batch. A batch is chosen once
 * a majority of the acceptors have accepted it on disk in the same ballot. A vote does not count if another
 * of these voters knows that its incarnation has been superseded.
 *
 * A replica may apply a batch that lacks only the vote of its local acceptor while that vote is being
 * flushed, because nothing leaves the node until the flush completes. If the node crashes first, the batch
 * counts as never applied.
 */
export class OneBatchPerSlot implements AcceptorDiskListener {
  readonly #quorum: number;
  readonly #pvalues = new Map<Slot, Map<string, Pvalue>>();
  readonly #chosen = new Map<Slot, string>();
  /** Batches that nodes have applied before they were chosen, by slot and node. */
  readonly #early = new Map<Slot, Map<string, string>>();
  #lastChosen: Slot = 0;
  #lastCompleted: Slot = 0;

  constructor(quorum: number) {
    this.#quorum = quorum;
  }

  /** The number of slots with a chosen batch. */
  get slots(): number {
    return this.#chosen.size;
  }

  get lastChosen(): Slot {
    return this.#lastChosen;
  }

  /** The last slot that is both chosen and applied, so that a client may know of it. */
  get lastCompleted(): Slot {
    return this.#lastCompleted;
  }

  accepted(disk: string, number: Ballot, slot: Slot, batch: Batch, incarnation: Incarnation): void {
    const pvalues = this.#pvalues.get(slot) ?? new Map<string, Pvalue>();
    this.#pvalues.set(slot, pvalues);
    const ballot = nameOf(number);
    const identity = identityOf(batch);
    const pvalue: Pvalue = pvalues.get(ballot) ?? { batch: identity, votes: [] };
    pvalues.set(ballot, pvalue);
    if (pvalue.batch !== identity) {
      throw new Violation(
        NAME,
        `slot ${slot}: both ${pvalue.batch} and ${identity} were accepted in ballot ${ballot}`,
      );
    }
    pvalue.votes.push({ node: nodeOfDisk(disk), ...incarnation });
    if (hasQuorum(pvalue.votes, this.#quorum)) this.#choose(slot, identity);
  }

  apply(node: string, slot: Slot, batch: Batch): void {
    const identity = identityOf(batch);
    const chosen = this.#chosen.get(slot);
    if (chosen !== undefined) {
      if (chosen !== identity)
        throw new Violation(NAME, `${node} applied ${identity} in slot ${slot}, but ${chosen} was chosen`);
      this.#lastCompleted = Math.max(this.#lastCompleted, slot);
      return;
    }
    const isNearlyChosen = [...(this.#pvalues.get(slot)?.values() ?? [])].some(({ batch: other, votes }) => {
      if (other !== identity || votes.some((vote) => vote.node === node)) return false;
      return hasQuorum(votes, this.#quorum - 1);
    });
    if (!isNearlyChosen && this.#quorum > 1) {
      throw new Violation(NAME, `${node} applied ${identity} in slot ${slot}, but no quorum has accepted it`);
    }
    const early = this.#early.get(slot) ?? new Map<string, string>();
    this.#early.set(slot, early.set(node, identity));
  }

  crashed(node: string): void {
    for (const early of this.#early.values()) early.delete(node);
  }

  #choose(slot: Slot, identity: string): void {
    const before = this.#chosen.get(slot) ?? identity;
    if (before !== identity)
      throw new Violation(NAME, `slot ${slot}: both ${before} and ${identity} were chosen`);
    this.#chosen.set(slot, identity);
    this.#lastChosen = Math.max(this.#lastChosen, slot);
    for (const [node, early] of this.#early.get(slot) ?? []) {
      if (early !== identity)
        throw new Violation(NAME, `${node} applied ${early} in slot ${slot}, but ${identity} was chosen`);
      this.#lastCompleted = Math.max(this.#lastCompleted, slot);
    }
    this.#early.delete(slot);
  }
}

/** Returns whether there are `count` votes from distinct nodes, none of which supersedes another. */
function hasQuorum(votes: readonly Vote[], count: number, chosen: readonly Vote[] = []): boolean {
  if (chosen.length === count) return true;
  return votes.some((vote, index) => {
    const isCompatible = chosen.every(
      (other) => other.node !== vote.node && !isSuperseded(vote, other) && !isSuperseded(other, vote),
    );
    return isCompatible && hasQuorum(votes.slice(index + 1), count, [...chosen, vote]);
  });
}

/**
 * Returns whether the second voter knew that the incarnation that cast the first vote had been superseded.
 */
function isSuperseded({ node, number }: Vote, { others }: Vote): boolean {
  return number < (others.get(node) ?? 0);
}
