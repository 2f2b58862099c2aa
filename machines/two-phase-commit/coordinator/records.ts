import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { FROM_A_COPY, SynodError } from '../../../actors/support/errors.ts';
import type { TransactionId } from '../../shared/transaction-id.ts';
import type { GroupJournal } from '../journal.ts';
import type { Decision } from '../presumption.ts';
import { PRESUMPTIONS, type Presume } from '../settings.ts';
import type { Group } from '../transaction.ts';

const INCARNATION: JournalKey = ['life'];
const FOLLOWERS: JournalKey = ['followers'];

/** A group that an earlier incarnation started and that has not ended. */
export interface RecoveredGroup {
  readonly group: Omit<Group, 'transactions'>;
  /** The recorded decision. If it is undefined, no participant can have received a decision. */
  readonly decision: Decision | undefined;
}

/**
 * Returns the journal write that records the coordinator's incarnation number. It must be persisted before
 * any message is sent, so that ids are never reused.
 */
export function incarnationRecord(incarnation: number, presume: Presume): JournalWrite {
  return { key: INCARNATION, value: pack([incarnation, presume]) };
}

/**
 * Returns the number of the incarnation that is starting.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if the incarnation record is invalid.
 * @throws SynodError `SYNOD_WRONG_FOLDER` if the journal was written with a different presumption, which
 * could give participants in doubt the wrong decision.
 */
export function nextIncarnation(journal: JournalView, presume: Presume): number {
  const record = journal.get(INCARNATION);
  if (record === undefined) return 1;
  const parts = unpack(record);
  const [incarnation, recordedPresume] = Array.isArray(parts) ? (parts as unknown[]) : [];
  if (!Number.isSafeInteger(incarnation) || !PRESUMPTIONS.some((known) => known === recordedPresume)) {
    throw new SynodError(
      'SYNOD_CORRUPT_RECORD',
      `the leader's journal has an invalid incarnation record. Restore the node's folder ${FROM_A_COPY}`,
    );
  }
  if (recordedPresume !== presume) {
    throw new SynodError(
      'SYNOD_WRONG_FOLDER',
      `the leader's journal was written with presume: '${String(recordedPresume)}', not '${presume}'; nothing was changed. ` +
        'Start the cluster with the original setting, or use another folder',
    );
  }
  return (incarnation as number) + 1;
}

/**
 * Returns the journal write that records the participants, which is needed once they differ from the initial
 * members.
 */
export function participantsRecord(followers: readonly string[]): JournalWrite {
  return { key: FOLLOWERS, value: pack(followers) };
}

/**
 * Returns the recorded participants, or the initial members if the journal has no such record.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if the record is invalid.
 */
export function loadParticipants(journal: JournalView, initialMembers: readonly string[]): readonly string[] {
  const record = journal.get(FOLLOWERS);
  if (record === undefined) return initialMembers;
  const followers = unpack(record);
  if (Array.isArray(followers) && followers.every((name): name is string => typeof name === 'string'))
    return followers;
  throw new SynodError(
    'SYNOD_CORRUPT_RECORD',
    `the leader's journal has an invalid record of its followers. Restore the node's folder ${FROM_A_COPY}`,
  );
}

/** Returns the groups in the coordinator's journal, ordered by id. */
export function recoveredGroups(journal: GroupJournal): RecoveredGroup[] {
  const groups = new Map<TransactionId, RecoveredGroup>();
  for (const { group: id, kind, count, participants, refused } of journal.iterate()) {
    const decision = kind === 'BEGIN' ? undefined : { commits: kind === 'COMMIT', refused };
    groups.set(id, { group: { id, count, participants }, decision });
  }
  return [...groups.values()];
}
