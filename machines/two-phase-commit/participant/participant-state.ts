import type { Address, Received } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import type { TransactionId } from '../../shared/transaction-id.ts';
import type { GroupJournal } from '../journal.ts';
import { type LockOwner, LockTable } from '../locks.ts';
import type { DelegatedBallot, Granted, GroupParticipantMessage, Refusals } from '../messages.ts';
import type { Decision } from '../presumption.ts';
import type { TwoPhaseCommitSettings } from '../settings.ts';
import type { Group, Transaction } from '../transaction.ts';
import type { Membership } from './membership-record.ts';
import type { VersionedStore } from './versioned-store.ts';

/** A lock owner on a participant: either a group or a read. */
export interface KeyHolder extends LockOwner {
  /** The actor that receives {@link Granted}, with the ticket, once the owner holds all its locks. */
  readonly address: Address;
  readonly ticket: number;
}

/** The participant state that all actors on the node share. Mutated in place. */
export interface ParticipantState {
  readonly node: string;
  /**
   * The coordinator's node. With a replicated coordinator, this is the node that most recently acted as
   * leader.
   */
  coordinator: string;
  readonly settings: TwoPhaseCommitSettings;
  readonly journal: GroupJournal;
  readonly store: VersionedStore;
  readonly locks: LockTable<KeyHolder>;
  membership: Membership;
  /** The highest low-water mark received so far. */
  mark: TransactionId;
  /** Faults that a test has injected into the next vote. */
  readonly faults: { votesNo: boolean; delayMs: number | undefined };
}

/** Returns the state of a participant that is starting. */
export function newParticipantState(
  restored: Omit<ParticipantState, 'locks' | 'mark' | 'faults'>,
): ParticipantState {
  const mark = Math.max(restored.journal.mark, restored.membership.first);
  return { ...restored, locks: new LockTable(), mark, faults: { votesNo: false, delayMs: undefined } };
}

/** A group on a participant, with its protocol state. */
export interface VotedGroup extends Group {
  contents: readonly Transaction[];
  holder: KeyHolder;
  /** The transactions that the participant's vote rejected, or undefined if it has not voted. */
  vote: Refusals | undefined;
  /**
   * How many times the participant has requested the decision since the coordinator last replied that there
   * is none yet.
   */
  rounds: number;
  /**
   * The ballot and slots in which to propose the vote, with a replicated coordinator. Undefined for a
   * recovered group.
   */
  ballot?: DelegatedBallot | undefined;
}

export interface GroupParticipantInput {
  readonly state: ParticipantState;
  readonly group: VotedGroup;
}

export interface GroupParticipantContext extends GroupParticipantInput {
  /** `votesNo` and `delayMs` are the faults injected into this vote. */
  readonly votesNo: boolean;
  readonly delayMs: number | undefined;
  decision: Decision | undefined;
}

/** The outcome of a group on a participant. */
export interface GroupParticipantOutcome {
  readonly group: TransactionId;
  /** Undefined if the group has ended everywhere, so its decision is no longer recorded or needed. */
  readonly decision: Decision | undefined;
  readonly vote: Refusals | undefined;
  readonly hasWritten: boolean;
}

export type GroupParticipantEvent = Received<GroupParticipantMessage>;
export interface Arguments {
  readonly context: GroupParticipantContext;
  readonly event: GroupParticipantEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;

export function grant(holders: readonly KeyHolder[]): Effect[] {
  return holders.map(({ address, ticket }) => send<Granted>(address, { type: 'granted', ticket }));
}
