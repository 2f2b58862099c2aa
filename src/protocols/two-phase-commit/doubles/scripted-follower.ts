import { addressOf } from '../../../../actors/core/address.ts';
import type { TransactionId } from '../../../../machines/shared/transaction-id.ts';
import { COORDINATOR } from '../../../../machines/two-phase-commit/client-messages.ts';
import type { Refusals } from '../../../../machines/two-phase-commit/messages.ts';
import type { Transaction } from '../../../../machines/two-phase-commit/transaction.ts';
import { unpackGroup } from '../../../../machines/two-phase-commit/transaction-bytes.ts';
import { Double, type HeardMessage } from './double.ts';

/**
 * A test double that replaces a follower of a real leader. By default, it sends only the messages that the
 * test requests.
 */
export class ScriptedFollower extends Double {
  /** Makes the follower vote yes and acknowledge decisions automatically. Pass `false` to turn this off. */
  async behaveWell(well = true): Promise<void> {
    await this.behave(well);
  }

  /**
   * Votes yes on all transactions of a group, except those whose indexes are in `refused`. Sends VOTE-YES, or
   * VOTE-READ for a read-only group.
   */
  async voteYes(request: HeardMessage<'VOTE-REQ'>, refused: Refusals = []): Promise<void> {
    const { group, from } = request;
    if (request.readOnly === true) await this.say(from, { type: 'VOTE-READ', group, refused });
    else await this.say(this.leaderOf(group), { type: 'VOTE-YES', group, refused });
  }

  /** Sends VOTE-NO, rejecting every transaction of the group. */
  async voteNo({ group, transactions }: HeardMessage<'VOTE-REQ'>): Promise<void> {
    const refused = unpackGroup(transactions).map((_, index) => [index, 'vote'] as const);
    await this.say(this.leaderOf(group), { type: 'VOTE-NO', group, refused });
  }

  /** Sends the ACK for a decision. */
  async acknowledge({ group }: HeardMessage<'COMMIT' | 'ABORT'>): Promise<void> {
    await this.say(this.leaderOf(group), { type: 'ACK', group });
  }

  /** Sends DECISION-REQ to a node, by default the leader. */
  async askDecision(group: TransactionId, node = 0): Promise<void> {
    const to = node === 0 ? addressOf('0', COORDINATOR) : this.participantOf(node);
    await this.say(to, { type: 'DECISION-REQ', group });
  }

  /** Replies to another follower's DECISION-REQ. */
  async answer(
    { from, group }: HeardMessage<'DECISION-REQ'>,
    decision: 'COMMIT' | 'ABORT' | 'UNCERTAIN',
  ): Promise<void> {
    if (decision === 'COMMIT') await this.say(from, { type: 'COMMIT', group, refused: [], mark: 0 });
    else if (decision === 'ABORT') await this.say(from, { type: 'ABORT', group, mark: 0 });
    else await this.say(from, { type: 'UNCERTAIN', group });
  }
}

/** Decodes the transactions of a VOTE-REQ. */
export function transactionsOf({ transactions }: HeardMessage<'VOTE-REQ'>): Transaction[] {
  return unpackGroup(transactions);
}
