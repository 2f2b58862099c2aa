import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { Memory } from '../../../actors/storage/memory.ts';
import { FROM_A_COPY, SynodError } from '../../../actors/support/errors.ts';
import type { TransactionId } from '../../shared/transaction-id.ts';

const MEMBERSHIP: JournalKey = ['membership'];

/**
 * A node's membership state.
 *
 * - `outside`: the node is new or has lost its journal. Its store may be incomplete.
 * - `joining`: the node has the whole store on disk. Only the coordinator knows whether it is already a
 *   participant.
 * - `member`: the node is a participant, and votes on groups from `first` onward.
 */
export interface Membership {
  readonly state: 'outside' | 'joining' | 'member';
  readonly attempt: TransactionId;
  readonly first: TransactionId;
}

export const OUTSIDE: Membership = { state: 'outside', attempt: 0, first: 0 };
/** The membership of a node that has been a participant since the cluster was bootstrapped. */
export const INITIAL_MEMBER: Membership = { state: 'member', attempt: 0, first: 0 };

const STATES = ['outside', 'joining', 'member'] as const;

export function membershipRecord({ state, attempt, first }: Membership): JournalWrite {
  return { key: MEMBERSHIP, value: pack([state, attempt, first]) };
}

/** Returns the recorded membership. An initial member that has never lost its journal has no record. */
export function loadMembership(journal: JournalView, memory: Memory, isInitialMember: boolean): Membership {
  if (memory === 'lost') return OUTSIDE;
  const record = journal.get(MEMBERSHIP);
  if (record === undefined) return isInitialMember ? INITIAL_MEMBER : OUTSIDE;
  const parts = unpack(record);
  const [state, attempt, first] = Array.isArray(parts) ? (parts as unknown[]) : [];
  const known = STATES.find((each) => each === state);
  if (known === undefined || !Number.isSafeInteger(attempt) || !Number.isSafeInteger(first)) {
    throw new SynodError(
      'SYNOD_CORRUPT_RECORD',
      `a follower's journal has an invalid membership record. Restore the node's folder ${FROM_A_COPY}`,
    );
  }
  return { state: known, attempt: attempt as number, first: first as number };
}
