import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { convertFormat4 } from '../legacy/format-4.ts';
import { Sessions } from './delivery/sessions.ts';

/** Returns the writes that upgrade a journal or initialize an empty one, or none if the journal is current. */
export function upgradeJournal(journal: JournalView, nodes: readonly string[]): JournalWrite[] {
  const conversion = convertFormat4(journal);
  if (conversion === undefined) return [];
  const sessions = new Sessions('shard', journal);
  // The sessions are numbered in this order, as `peerSessionOf` expects.
  for (const node of nodes) sessions.open(conversion.lastFrom(node));
  sessions.collect(conversion.writes);
  return conversion.writes;
}
