import type { Address, Received } from '../../../actors/core/address.ts';
import { type DoneEvent, type Effect, send } from '../../../actors/core/effects.ts';
import type { Random } from '../../../actors/core/world.ts';
import type { TransactionId } from '../../shared/transaction-id.ts';
import type { CoordinatorRequest } from '../client-messages.ts';
import type { GroupJournal } from '../journal.ts';
import { LockTable } from '../locks.ts';
import type { AskToJoin, BeginGroups, CoordinatorMessage } from '../messages.ts';
import type { TwoPhaseCommitSettings } from '../settings.ts';
import type { Learner, OpenGroups } from './open-groups.ts';
import type { RequestedTransaction, SessionTable } from './sessions.ts';
import type { Validation } from './validator.ts';

/** The coordinator's state for the node that is joining. */
export interface JoiningNode extends Learner {
  /** The join request that started this attempt. A duplicate of that request gets the same response. */
  readonly request: Pick<AskToJoin, 'token' | 'nonce'>;
  /** Every group with a lower id must end before the coordinator pauses new groups to admit the node. */
  admissibleFrom: TransactionId;
}

/** The context of the coordinator actor. Actions mutate its collections in place. */
export interface CoordinatorContext {
  readonly node: string;
  readonly self: Address;
  readonly settings: TwoPhaseCommitSettings;
  readonly random: Random;
  incarnation: number;
  readonly journal: GroupJournal;
  readonly groups: OpenGroups;
  readonly sessions: SessionTable;
  readonly locks: LockTable<RequestedTransaction>;
  /** The nodes that vote, in the order in which the coordinator sends messages to them. */
  participants: readonly string[];
  learner: JoiningNode | undefined;
  /** True while no new group may start, because a node is about to become a participant. */
  isPaused: boolean;
  /** The token of each outstanding challenge, by node. */
  readonly challenges: Map<string, number>;
  /** Transactions that hold all their locks and are waiting for a group, in queue order. */
  lockedTransactions: RequestedTransaction[];
  /**
   * Read-only transactions that are waiting for validation. `validations` holds those in flight, by request
   * number.
   */
  unvalidated: RequestedTransaction[];
  readonly validations: Map<number, readonly RequestedTransaction[]>;
  validationsBegun: number;
  /** The number of groups in the voting phase. */
  voting: number;
  /** The number of undecided transactions. `pendingBytes` is their total size. */
  pending: number;
  pendingBytes: number;
  /** True if a {@link BeginGroups} message has been sent but not yet processed. */
  beginRequested: boolean;
}

export type CoordinatorEvent =
  Received<CoordinatorRequest | CoordinatorMessage> | DoneEvent<TransactionId | Validation>;

export interface Arguments {
  readonly context: CoordinatorContext;
  readonly event: CoordinatorEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;

/** Returns the queues, locks and counters of a coordinator that has not admitted any transaction yet. */
export function emptyQueues() {
  return {
    locks: new LockTable<RequestedTransaction>(),
    lockedTransactions: [] as RequestedTransaction[],
    unvalidated: [] as RequestedTransaction[],
    validations: new Map<number, readonly RequestedTransaction[]>(),
    validationsBegun: 0,
    voting: 0,
    pending: 0,
    pendingBytes: 0,
    beginRequested: false,
  };
}

/**
 * Schedules new groups to start after the other messages of this turn, so that many transactions share a
 * group.
 */
export function requestGroups(context: CoordinatorContext): Effect[] {
  const { beginRequested, isPaused, lockedTransactions, unvalidated } = context;
  if (beginRequested || isPaused || (lockedTransactions.length === 0 && unvalidated.length === 0)) return [];
  context.beginRequested = true;
  return [send<BeginGroups>(context.self, { type: 'beginGroups' })];
}
