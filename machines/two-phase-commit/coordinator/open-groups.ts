import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import type { TransactionId } from '../../shared/transaction-id.ts';
import type { AbortReason, OpenGroup } from '../client-messages.ts';
import type { Decision } from '../presumption.ts';
import type { TwoPhaseCommitSettings } from '../settings.ts';
import type { Group } from '../transaction.ts';
import type { RequestedTransaction } from './sessions.ts';

/** The votes on a group. Mutated in place. */
export interface Votes {
  /** The participants that have voted yes on at least one of the group's transactions. */
  readonly yes: Set<string>;
  /** The abort reason of each rejected transaction, by its index in the group. */
  readonly refused: Map<number, AbortReason>;
}

/** A group on the coordinator, with its protocol state. */
export interface CoordinatedGroup extends Group {
  /** The group's transactions, in order. Empty for a recovered group, whose clients are no longer waiting. */
  members: readonly RequestedTransaction[];
  readonly votes: Votes;
  decision: Decision | undefined;
  readonly acknowledged: Set<string>;
  /** The node that was joining when the group started. It must receive the commit, but does not vote. */
  readonly learner: Learner | undefined;
}

/** A node that is joining the cluster and does not vote yet. */
export interface Learner {
  readonly node: string;
  /** The first transaction id from which the node receives commits. It also identifies the join attempt. */
  readonly attempt: TransactionId;
  /** False once the attempt has ended. Groups then stop waiting for the node. */
  isActive: boolean;
}

/** Returns whether the group has committed and is still waiting for the joining node's acknowledgement. */
export function awaitsLearner(
  { decision, acknowledged }: CoordinatedGroup,
  { node, isActive }: Learner,
): boolean {
  return isActive && decision?.commits === true && !acknowledged.has(node);
}

/** The groups that have started but not ended, ordered by id. */
export class OpenGroups {
  readonly #groups = new Map<TransactionId, CoordinatedGroup>();
  #next: TransactionId;
  /** The low-water mark that was last sent to the participants. */
  sentMark: TransactionId;

  /**
   * @param next The id of the next transaction.
   * @param isFirst True if there are no earlier transactions, so the initial mark need not be sent.
   */
  constructor(next: TransactionId, isFirst = false) {
    this.#next = next;
    this.sentMark = isFirst ? next : 0;
  }

  get [PRIVATE_STATE](): unknown {
    return [this.#groups, this.#next];
  }

  get size(): number {
    return this.#groups.size;
  }

  hasRoom({ groupsOpenMax }: Pick<TwoPhaseCommitSettings, 'groupsOpenMax'>): boolean {
    return this.#groups.size < groupsOpenMax;
  }

  /** The low-water mark: every group with a lower id has ended. */
  get mark(): TransactionId {
    for (const id of this.#groups.keys()) return id;
    return this.#next;
  }

  /**
   * Returns whether another group with the given number of participants may start. Subclasses can impose a
   * limit.
   */
  mayBegin(_participants: number): boolean {
    return true;
  }

  /** Allocates `count` consecutive ids and returns the first. */
  takeIds(count: number): TransactionId {
    const id = this.#next;
    this.#next += count;
    return id;
  }

  add(group: CoordinatedGroup): void {
    this.#groups.set(group.id, group);
  }

  /** Adds a group whose id may be lower than those of other open groups. */
  protected insert(group: CoordinatedGroup): void {
    const later = [...this.#groups.values()].filter(({ id }) => id > group.id);
    for (const { id } of later) this.#groups.delete(id);
    for (const each of [group, ...later]) this.#groups.set(each.id, each);
  }

  /** The id of the next transaction. */
  get next(): TransactionId {
    return this.#next;
  }

  continueFrom(next: TransactionId): void {
    this.#next = next;
  }

  /** Stops all groups from waiting for the acknowledgement of a participant that has lost its journal. */
  stopWaitingFor(node: string): void {
    for (const { acknowledged } of this.#groups.values()) acknowledged.add(node);
  }

  /** True if any group is waiting for the acknowledgement of a joining node. */
  get isWaitingForLearner(): boolean {
    for (const group of this.#groups.values())
      if (group.learner !== undefined && awaitsLearner(group, group.learner)) return true;
    return false;
  }

  get(id: TransactionId): CoordinatedGroup | undefined {
    return this.#groups.get(id);
  }

  end(id: TransactionId): void {
    const group = this.#groups.get(id);
    // A hash table that the Map has outgrown may still reference the group, which would keep its transactions
    // from being garbage collected.
    if (group !== undefined) group.members = [];
    this.#groups.delete(id);
  }

  values(): Iterable<CoordinatedGroup> {
    return this.#groups.values();
  }

  describe(): OpenGroup[] {
    return Array.from(this.#groups.values(), ({ id, count, participants, votes, decision, acknowledged }) => {
      const answered = decision === undefined ? votes.yes : acknowledged;
      return {
        group: id,
        transactions: count,
        state: decision === undefined ? 'voting' : decision.commits ? 'committing' : 'aborting',
        waitsFor: participants.filter((node) => !answered.has(node)),
      };
    });
  }
}
