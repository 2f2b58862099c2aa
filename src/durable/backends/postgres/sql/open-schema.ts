import { SHARED_FORMATS } from '../../../../../actors/storage/folder/cluster-file.ts';
import { BadOptionError } from '../../../../../actors/support/errors.ts';
import { warningCallback } from '../../../../../actors/support/isolated-callback.ts';
import { enableActorTable } from '../actor-table/switch.ts';
import { assertKeysFit, keySql } from '../encryption/needed-keys.ts';
import { PostgresError } from '../errors.ts';
import { DEFAULT_SHARDS, type PostgresSettings } from '../options.ts';
import { checkApplication, claimSchema } from './application.ts';
import type { Connection } from './connection.ts';
import { connectionFor } from './connections.ts';
import { explain } from './explain.ts';
import { awaitOldMembers, type WaitOptions } from './old-members.ts';
import { reviseSchema } from './revise-schema.ts';
import { quoted, SCHEMA_VERSION, schemaSql, TABLES_VERSION, versionSql } from './schema.ts';

/** The SQLSTATEs with which creating the schema fails if another process has been faster. */
export const DUPLICATES = ['23505', '42P06', '42P07', '42710', '42723'];

/** At a higher isolation level, a migration would fail in all but one of the processes that start together. */
const READ_COMMITTED = 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED;';

export interface OpenOptions extends Partial<WaitOptions> {
  /** Whether the caller will put its current key into use if that is new. */
  readonly mayAddKey?: boolean;
  /** Whether the caller is the client of an application, rather than an operator's command, which changes no version. */
  readonly excludesOldReleases?: boolean;
  /** The application whose actors the caller will run. The schema must belong to it, or to none yet. */
  readonly application?: string;
}

/**
 * Checks that a process can run on the schema, and returns its number of shards.
 * @param runsActors Whether to create the schema if it is missing, and to migrate it if it has an earlier version.
 * @throws PostgresError if the database, the schema or the keys cannot be used, if an old release is running, or if the
 * schema belongs to another application.
 * @throws BadOptionError if the schema has another number of shards than the settings.
 */
export async function openSchema(
  settings: PostgresSettings,
  runsActors: boolean,
  {
    mayAddKey = runsActors,
    excludesOldReleases = false,
    application,
    warn = warningCallback(undefined),
    signal,
  }: OpenOptions = {},
): Promise<number> {
  await using connection = connectionFor(settings);
  await assertWritable(connection);
  const found = await findSchema(connection, settings);
  if (found === undefined && !runsActors) throw noSchemaError(settings);
  const shards = found ?? (await createSchema(connection, settings));
  // Another application must not migrate the schema.
  const isUnclaimed =
    application !== undefined && !(await checkApplication(connection, settings.schema, application));
  await awaitOldMembers(connection, settings.schema, { warn, signal });
  if (runsActors) await migrateSchema(connection, settings);
  await assertKeysFit(connection, settings, mayAddKey);
  // A process that cannot run must not take the schema.
  if (isUnclaimed) await claimSchema(connection, settings, application);
  if (excludesOldReleases) await excludeOldReleases(connection, settings.schema);
  // If this fails, the member warns and tries again.
  if (runsActors) await reviseSchema(connection, settings.schema);
  if (runsActors && settings.actorTable) await enableActorTable(connection, settings.schema);
  return shards;
}

/** Creates the schema, unless another process is faster, and returns its number of shards. */
async function createSchema(connection: Connection, settings: PostgresSettings): Promise<number> {
  const { schema, shards = DEFAULT_SHARDS } = settings;
  try {
    await connection.query(schemaSql(schema, shards));
    return shards;
  } catch (error) {
    if (!DUPLICATES.includes((error as { sqlState?: string }).sqlState ?? '')) throw error;
    const created = await findSchema(connection, settings);
    if (created === undefined) throw foreignSchemaError(schema);
    return created;
  }
}

/**
 * Migrates the schema. No release before `OLDEST_PEER` can use it afterwards.
 * @throws PostgresError if the role lacks the privilege, the keys are rejected, or such a release has a lease. The schema is then unchanged.
 */
export async function migrateSchema(
  connection: Pick<Connection, 'query'>,
  settings: PostgresSettings,
): Promise<void> {
  const { schema } = settings;
  const table = `${quoted(schema)}.settings`;
  // An update needs its privilege even if it matches no row.
  if ((await connection.query(`SELECT FROM ${table} WHERE version < ${SCHEMA_VERSION}`)).length === 0) return;
  try {
    await connection.query(`${READ_COMMITTED} ${versionSql(schema, keySql('admit_key', settings))}`);
  } catch (error) {
    if ((error as { code?: string }).code !== 'SYNOD_POSTGRES_PRIVILEGE') throw error;
    throw new PostgresError(
      'SYNOD_POSTGRES_PRIVILEGE',
      `the schema ${schema} must be migrated to version ${SCHEMA_VERSION}, but this role may not change it. As the owner of its tables, run the output of: npx synod postgres schema --migrate --schema ${schema}`,
    );
  }
}

/**
 * Raises the version for a client, so that no old worker can start, which could not serve its calls. Creating tables and adding
 * keys is left to a worker.
 */
async function excludeOldReleases(connection: Connection, schema: string): Promise<void> {
  const table = `${quoted(schema)}.settings`;
  const raisable = await connection.query(
    `SELECT FROM ${table} WHERE version >= ${TABLES_VERSION} AND version < ${SCHEMA_VERSION} AND has_table_privilege($1, 'UPDATE')`,
    [table],
  );
  if (raisable.length > 0) await connection.query(`${READ_COMMITTED} ${versionSql(schema)}`);
}

/**
 * Checks a schema of this or an earlier version without changing it, and returns its number of shards, or undefined if
 * Synod has no tables in it. It also works on a standby.
 */
export async function findSchema(
  connection: Pick<Connection, 'query'>,
  { schema, shards }: PostgresSettings,
): Promise<number | undefined> {
  const exists = async (table: string): Promise<boolean> =>
    (await connection.query('SELECT WHERE to_regclass($1) IS NOT NULL', [`${quoted(schema)}.${table}`]))
      .length > 0;
  if (!(await exists('settings'))) return undefined;
  const [stored] = await connection.query<{ version?: unknown; shards?: unknown }>(
    `SELECT * FROM ${quoted(schema)}.settings LIMIT 1`,
  );
  if (stored === undefined && (await exists('shards'))) throw emptiedSchemaError(schema);
  if (typeof stored?.version !== 'number') throw foreignSchemaError(schema);
  if (stored.version > TABLES_VERSION && !SHARED_FORMATS.includes(stored.version))
    throw new PostgresError(
      'SYNOD_POSTGRES_SCHEMA',
      `the schema ${schema} has version ${stored.version}, but this release of Synod uses version ${SCHEMA_VERSION}. Upgrade Synod`,
    );
  if (shards !== undefined && shards !== stored.shards)
    throw new BadOptionError(
      'postgres.shards',
      shards,
      `${stored.shards}, with which the schema ${schema} was created (to change it, restore a backup to a new schema)`,
    );
  if ((await connection.query(`SELECT FROM ${quoted(schema)}.shards`)).length !== stored.shards)
    throw emptiedSchemaError(schema);
  return stored.shards as number;
}

export function noSchemaError({ schema }: PostgresSettings): PostgresError {
  return new PostgresError(
    'SYNOD_POSTGRES_SCHEMA',
    `the schema ${schema} holds no actor system. Check the names of the database and the schema, or call createActorSystem first`,
  );
}

/** Without this check, a standby would report that it cannot read an unlogged table. */
async function assertWritable(connection: Connection): Promise<void> {
  const rows = await connection.query("SELECT WHERE current_setting('transaction_read_only') = 'on'");
  if (rows.length > 0) throw explain({ code: '25006', message: 'the server is read-only' }, 'PostgreSQL');
}

function emptiedSchemaError(schema: string): PostgresError {
  return new PostgresError(
    'SYNOD_POSTGRES_SCHEMA',
    `rows that Synod needs have been deleted from the schema ${schema}, as by TRUNCATE. Restore the schema, or drop it to start without actors`,
  );
}

function foreignSchemaError(schema: string): PostgresError {
  return new PostgresError(
    'SYNOD_POSTGRES_SCHEMA',
    `the schema ${schema} has other objects with names that Synod needs. Set \`postgres.schema\` to a schema of its own`,
  );
}
