import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import { OPEN_LEVEL, STORED_LEVEL } from '../messages/features.ts';
import { TABLES } from './records.ts';

/*
 * The record of the feature level that a shard's data needs. A shard commits it before it runs an actor, and it follows the data
 * into every replica, snapshot and backup. A release with a lower level fails on it before it runs a shard or restores one.
 * That stops even a process that was already running, or that has caught up from the log.
 */
export const NEEDED_LEVEL: JournalKey = [TABLES.machine, ''];

/** The first byte is a whole value in MessagePack, so the rest is an error. */
function stampOf(level: number): Buffer {
  return Buffer.from(`\0synod needs level ${String.fromCharCode(level)}`, 'latin1');
}

export function neededLevelWrite(level: number): JournalWrite {
  return { key: NEEDED_LEVEL, value: new Uint8Array(stampOf(level)) };
}

/** @throws SynodError if this release lacks that level. */
export function readNeededLevel(journal: JournalView): number {
  const level = journal.get(NEEDED_LEVEL)?.at(-1) ?? OPEN_LEVEL;
  if (level <= STORED_LEVEL) return level;
  throw new SynodError(
    'SYNOD_UNSUPPORTED',
    `the stored data has format ${level}, but this release of Synod reads formats up to ${STORED_LEVEL}. Upgrade Synod`,
  );
}
