import { timeMs } from '../../../actors/platform/real-time.ts';
import { readClusterFile, systemIdsOf } from '../../../actors/storage/folder/cluster-file.ts';
import type { JournalKey, JournalView } from '../../../actors/storage/journal.ts';
import { type ThreadPage, writeBackup } from '../../cluster/backup/backup-file.ts';
import { checkTarget } from '../../cluster/backup/backup-target.ts';
import { BadOptionError } from '../../errors.ts';
import { readPage } from '../data/backup-pages.ts';
import { ACTORS } from '../programs/replicated.ts';
import type { ActorBackup } from '../system/back-up.ts';
import { type CopyOptions, FolderCopy } from './folder-copy.ts';

/**
 * Writes a backup of the data folder of a durable system that is not running. The folder is not changed.
 * @throws BadOptionError if the folder does not belong to such a system.
 * @throws FolderInUseError if a process has the folder open.
 */
export async function backUpFolder(folder: string, file: string, options: CopyOptions): Promise<ActorBackup> {
  const cluster = readClusterFile(folder);
  if (cluster?.protocol !== ACTORS)
    throw new BadOptionError(
      '--data',
      folder,
      'the data folder of an actor system without `replicate` (back up a cluster while it runs)',
    );
  checkTarget(file);
  const time = new Date(timeMs()).toISOString();
  await using copy = await FolderCopy.open(folder, cluster, 'refuse', options);
  const journals = copy.nodes.map(({ journal }) => journal);
  const header = { threads: journals.length, time, systemIds: systemIdsOf(cluster) };
  await writeBackup(file, header, pagesOf(journals), options.signal);
  return { time };
}

function* pagesOf(journals: readonly JournalView[]): Generator<ThreadPage> {
  for (const [thread, journal] of journals.entries()) {
    let from: JournalKey | undefined;
    do {
      const { records, next } = readPage(journal, from);
      yield { thread, records };
      from = next;
    } while (from !== undefined);
  }
}
