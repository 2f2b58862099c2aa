import {
  type RestoredBackup,
  type RestoreOptions,
  restoreFolder,
} from '../../cluster/backup/restore-backup.ts';
import {
  type RestoredPostgresBackup,
  type RestorePostgresOptions,
  restoreSchema,
} from './postgres/stored/restore.ts';
import { ACTOR_BACKUPS } from './restore-actors.ts';

/**
 * Restores the backup of any actor system to a new or empty schema, in one transaction.
 *
 * @throws BadBackupError if the file is not a complete, intact backup.
 * @throws BadOptionError if an option is invalid, if the schema has data, or if the backup has other applications.
 * @throws PostgresError if the database cannot be used.
 * @example
 * await restoreBackup({ file: 'monday.backup', postgres: process.env.DATABASE_URL });
 */
export function restoreBackup(options: RestorePostgresOptions): Promise<RestoredPostgresBackup>;
/**
 * Creates the data folder of a new cluster or actor system from a backup, and returns the backup's metadata. If the
 * cluster spans several machines, restore every node before you start the first one.
 *
 * @throws BadBackupError if the file is not a complete, intact backup. Nothing is created in that case.
 * @throws BadOptionError if an option is invalid, if `file` cannot be read, if `dataDir` already contains data, or if
 * the new system cannot hold everything in the backup.
 * @example
 * await restoreBackup({ file: 'monday.backup', dataDir: './restored', protocol: 'raft' });
 * await using cluster = await createCluster({
 *   protocol: 'raft',
 *   nodes: 3,
 *   application: kv,
 *   dataDir: './restored',
 * });
 */
export function restoreBackup(options: RestoreOptions): Promise<RestoredBackup>;
export function restoreBackup(
  options: RestoreOptions | RestorePostgresOptions,
): Promise<RestoredBackup | RestoredPostgresBackup> {
  return 'postgres' in Object(options)
    ? restoreSchema(options as RestorePostgresOptions)
    : restoreFolder(options as RestoreOptions, ACTOR_BACKUPS);
}
