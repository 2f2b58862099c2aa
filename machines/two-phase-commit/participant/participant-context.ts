import type { Address, Received } from '../../../actors/core/address.ts';
import type { DoneEvent, PersistedEvent } from '../../../actors/core/effects.ts';
import type { TransactionId } from '../../shared/transaction-id.ts';
import type { ParticipantRequest } from '../client-messages.ts';
import type { ParticipantMessage, Refusals } from '../messages.ts';
import type { Decision } from '../presumption.ts';
import type { Transaction } from '../transaction.ts';
import type {
  GroupParticipantOutcome,
  KeyHolder,
  ParticipantState,
  VotedGroup,
} from './participant-state.ts';

/** A decision that the participant retains because other nodes may still request it. */
export interface KeptDecision {
  readonly decision: Decision;
  /** True once the group's writes have been flushed to the store. */
  isDurable: boolean;
  /** The transactions that the participant's vote rejected, if it voted in this incarnation. */
  readonly vote: Refusals | undefined;
}

/** A query against the store: either a read of values or a validation of read-only transactions. */
export type Query = { readonly asker: Address; readonly id: number } & (
  | { readonly kind: 'read'; readonly keys: readonly string[] }
  | { readonly kind: 'validation'; readonly contents: readonly Transaction[] }
);

/** A query that is waiting for locks. */
export interface WaitingRead {
  readonly holder: KeyHolder;
  readonly query: Query;
}

/** The context of the participant actor. Actions mutate its collections in place. */
export interface ParticipantContext {
  readonly state: ParticipantState;
  readonly self: Address;
  /** The groups whose decision this participant does not know yet. Each has an actor. */
  readonly groups: Map<TransactionId, VotedGroup>;
  /** The decisions of groups that have not yet ended on all nodes. */
  readonly kept: Map<TransactionId, KeptDecision>;
  /** The groups that have written to the store since its last flush started. */
  written: TransactionId[];
  /** For each flush in progress, the groups whose writes it contains. */
  readonly flushing: (readonly TransactionId[])[];
  /** The queries that are waiting for locks, by ticket. */
  readonly reads: Map<number, WaitingRead>;
  lastTicket: number;
}

export type ParticipantEvent =
  Received<ParticipantRequest | ParticipantMessage | PersistedEvent> | DoneEvent<GroupParticipantOutcome>;

export interface Arguments {
  readonly context: ParticipantContext;
  readonly event: ParticipantEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;
