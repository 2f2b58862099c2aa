import { type Format, PLAIN, tupleOf } from '../format.ts';

/**
 * The latest start of a step or of `withRetry`, and the interruptions of all its attempts. It is stored apart from the
 * snapshot, because an executor whose thread is blocked cannot save one.
 */
export interface StartRecord {
  /** The number of the child. */
  readonly child: number;
  readonly attempt: number;
  /**
   * What a repetition of that attempt counts as.
   *
   * - `unstarted`: nothing, because the attempt has not started since its last interruption was counted.
   * - `started`: an unplanned interruption.
   * - `stopped`: a planned interruption, by a close or a move.
   * - `excused`: an interruption that counts against no bound, because a restore or a `retry` has asked for it.
   */
  readonly state: 'unstarted' | 'started' | 'stopped' | 'excused';
  readonly interruptions: number;
  /** How many of those count against `interruptionsMax`. */
  readonly charged: number;
  /** Whether the latest start was that of a loan, and how many unplanned interruptions such starts have had. */
  readonly isLent?: boolean | undefined;
  readonly lostLoans?: number | undefined;
}

export const START_FIELDS = {
  child: PLAIN,
  attempt: PLAIN,
  state: PLAIN,
  interruptions: PLAIN,
  charged: PLAIN,
  isLent: PLAIN,
  lostLoans: PLAIN,
} as const;

export const START_RECORD: Format<StartRecord> = tupleOf<StartRecord>(START_FIELDS);

/**
 * Why an executor reports a record.
 *
 * - `running`: the code is about to run. The shard stores the record only if the attempt lasts.
 * - `starting`: the code runs once the shard has stored the record, and has responded with a `start` task.
 * - `interrupted`: the record counts a further interruption.
 * - `stopped`: the executor has given the attempt up.
 */
export type StartChange = 'running' | 'starting' | 'interrupted' | 'stopped';

export function excused<Some extends StartRecord>(record: Some): Some {
  return record.state === 'unstarted' ? record : { ...record, state: 'excused' };
}
