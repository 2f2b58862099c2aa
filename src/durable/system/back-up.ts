import type { Host } from '../../../actors/core/host.ts';
import { timeMs } from '../../../actors/platform/real-time.ts';
import { checkOption, required, text } from '../../../actors/support/options.ts';
import { writeBackup } from '../../cluster/backup/backup-file.ts';
import { checkTarget } from '../../cluster/backup/backup-target.ts';
import { limitsOf } from '../client/call-limits.ts';
import type { WaitOptions } from '../client/types.ts';
import { readShards, type ShardsLink } from './read-shards.ts';

/**
 * Options for `system.backUp`. `timeoutMs` limits each wait for a thread, a majority, a node or the
 * database, not the whole backup. A node always has at least 15 seconds to write its state to disk.
 */
export type BackUpOptions = WaitOptions;

/** The result of `system.backUp`. */
export interface ActorBackup {
  /** When the backup started, as an ISO 8601 string. */
  readonly time: string;
}

/** The method with which every actor system writes a backup. */
export interface Backups {
  /**
   * Writes a backup of all actors to a file while the system keeps running. The backup includes every call that
   * was acknowledged before this one, and no event between actors is lost or duplicated. An earlier backup is
   * replaced only when the new one is complete.
   *
   * `restoreBackup` restores the file to a data folder with any number of threads, a replicated system or PostgreSQL.
   *
   * A restored system counts as the same system, unless it has moved to several hosts, or to a schema that the restoring
   * role does not own. A killed backup leaves a `.part` file, which you can delete.
   *
   * A data folder can grow during a backup, and the backup starts over if a thread restarts. On PostgreSQL, the backup
   * includes the committed calls that are still in the inbox. It reads one snapshot, which delays `VACUUM`, and fails if the
   * connection is lost. Backups and restores ignore `statement_timeout` and `transaction_timeout`.
   *
   * @throws SynodError with the code `SYNOD_UNSUPPORTED` if the system is in memory.
   * @throws PostgresError if the database cannot be read, or does not respond within `timeoutMs`.
   * @throws BadOptionError if `file` is not a usable path, is among a data folder's own files, or has anything but a backup of this system.
   * @throws TimeoutError if a thread stays down, or NoQuorumError if a majority of the nodes does.
   * @throws GivenUpError if `signal` is aborted, or a disk error if the file cannot be written.
   *
   * @example
   * await system.backUp('monday.backup');
   * await restoreBackup({ file: 'monday.backup', dataDir: './restored', threads: 8 });
   */
  backUp(file: string, options?: BackUpOptions): Promise<ActorBackup>;
}

/** Writes a backup of shards that each have their own journal. */
export function backUpShards(
  link: ShardsLink & Pick<Host, 'systemIds'>,
  file: string,
  options?: BackUpOptions,
): Promise<ActorBackup> {
  return link.calls.run('the backup', async () => {
    checkOption(required(text), file, 'file');
    const limits = limitsOf(options);
    checkTarget(file);
    const time = new Date(timeMs()).toISOString();
    const header = { threads: link.gateway.nodes.length, time, systemIds: link.systemIds };
    await readShards(link, limits, (pages) => writeBackup(file, header, pages, limits.signal));
    return { time };
  });
}
