import { type TransactionId, transactionId } from '../../../../machines/shared/transaction-id.ts';
import type { Transaction } from '../../../../machines/two-phase-commit/transaction.ts';
import { encodeTransaction, packGroup } from '../../../../machines/two-phase-commit/transaction-bytes.ts';
import { Double, type DoubleDependencies, type HeardMessage } from './double.ts';

/** A group of transactions that a {@link ScriptedLeader} drives through the protocol. */
export interface ScriptedGroup {
  readonly id: TransactionId;
  /** The followers that VOTE-REQ lists as voters. */
  readonly participants: readonly number[];
  /** The encoded transactions. */
  readonly transactions: Uint8Array;
}

/** A test double that replaces the leader, node 0, of real followers. */
export class ScriptedLeader extends Double {
  #lastNumber = 0;
  /** The low-water mark sent with each message. All groups with lower ids have finished. */
  #mark: TransactionId = 0;

  constructor(dependencies: DoubleDependencies) {
    super(0, dependencies);
  }

  /** Creates a group with an id higher than all previous ones. Sends nothing. */
  group(participants: readonly number[], ...transactions: readonly Partial<Transaction>[]): ScriptedGroup {
    const packed = transactions.map(({ reads = [], conditions = [], writes = [] }) =>
      encodeTransaction({ reads, conditions, writes }),
    );
    const id = transactionId(1, this.#lastNumber + 1);
    this.#lastNumber += transactions.length;
    return { id, participants, transactions: packGroup(packed) };
  }

  /** Sends VOTE-REQ to the followers in `to`, by default all participants. */
  async prepare(
    { id: group, participants, transactions }: ScriptedGroup,
    to: readonly number[] = participants,
  ): Promise<void> {
    const names = participants.map(String);
    const message = { type: 'VOTE-REQ', group, participants: names, transactions, mark: this.#mark } as const;
    for (const node of to) await this.say(this.participantOf(node), message);
  }

  /** Sends COMMIT for all transactions of the group, except those whose indexes are in `refused`. */
  async commit(
    { id: group, participants }: ScriptedGroup,
    to: readonly number[] = participants,
    refused: readonly number[] = [],
  ): Promise<void> {
    for (const node of to)
      await this.say(this.participantOf(node), { type: 'COMMIT', group, refused, mark: this.#mark });
  }

  /** Sends ABORT to the followers in `to`, by default all participants. */
  async abort(
    { id: group, participants }: ScriptedGroup,
    to: readonly number[] = participants,
  ): Promise<void> {
    for (const node of to)
      await this.say(this.participantOf(node), { type: 'ABORT', group, mark: this.#mark });
  }

  /**
   * Sends END, which announces that all groups up to this one have finished on every node and their records
   * can be removed.
   */
  async end({ id, participants }: ScriptedGroup, to: readonly number[] = participants): Promise<void> {
    this.#mark = Math.max(this.#mark, id + 1);
    for (const node of to) await this.say(this.participantOf(node), { type: 'END', mark: this.#mark });
  }

  /** Replies UNCERTAIN to a follower's DECISION-REQ. */
  async admitUncertainty({ from, group }: HeardMessage<'DECISION-REQ'>): Promise<void> {
    await this.say(from, { type: 'UNCERTAIN', group });
  }
}
