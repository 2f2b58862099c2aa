import { encodeKey } from '../../../../../actors/encoding/key-bytes.ts';
import { BadOptionError } from '../../../../../actors/support/errors.ts';
import {
  abortSignal,
  anything,
  callback,
  checkOptions,
  optionsOf,
  required,
  text,
} from '../../../../../actors/support/options.ts';
import { throwIfAborted } from '../../../../cluster/backup/progress.ts';
import { openSource, type RestoreOptions } from '../../../../cluster/backup/restore-backup.ts';
import type { ShardWrites } from '../../../backup/reshard.ts';
import { PAGE } from '../../../data/backup-pages.ts';
import { shardWritesOf } from '../../restore-actors.ts';
import { enableActorTable } from '../actor-table/switch.ts';
import { keySql } from '../encryption/needed-keys.ts';
import { SchemaCipher } from '../encryption/schema-cipher.ts';
import { PostgresError } from '../errors.ts';
import { DEFAULT_SHARDS, type PostgresSettings, type PostgresTarget, postgresSettings } from '../options.ts';
import { byteaArray } from '../sql/bytea-array.ts';
import { DUPLICATES, findSchema, migrateSchema } from '../sql/open-schema.ts';
import { schemaSql, systemIdSql } from '../sql/schema.ts';
import { Transaction } from './transaction.ts';

/** Options for restoring a backup to PostgreSQL. */
export interface RestorePostgresOptions extends Pick<RestoreOptions, 'file' | 'signal' | 'onProgress'> {
  /**
   * As for `createActorSystem`. The schema must be new or empty. For a new one, `shards` defaults to the number in a
   * backup of PostgreSQL, or else to 32.
   */
  readonly postgres: PostgresTarget;
}

/** The result of restoring a backup to PostgreSQL. */
export interface RestoredPostgresBackup {
  /** When the backup started, as an ISO 8601 string. */
  readonly time: string;
  readonly shards: number;
}

const OPTIONS = optionsOf<RestorePostgresOptions>({
  file: required(text),
  postgres: anything,
  signal: abortSignal,
  onProgress: callback,
});

/** Restores a backup in one transaction. A process that starts meanwhile waits for it, or fails. */
export async function restoreSchema(options: RestorePostgresOptions): Promise<RestoredPostgresBackup> {
  checkOptions(OPTIONS, options);
  const settings = postgresSettings(options.postgres);
  const source = await openSource(options, settings.encryption);
  const cipher = new SchemaCipher(settings.encryption);
  const { header } = source;
  await using transaction = new Transaction(settings, 'ISOLATION LEVEL READ COMMITTED', options);
  try {
    const shards = await prepare(
      transaction,
      settings,
      'backend' in header ? header.threads : DEFAULT_SHARDS,
    );
    for await (const writes of shardWritesOf(source, shards, notActorsError))
      await insert(transaction, cipher, writes);
    const [id] = header.systemIds ?? [];
    if (id !== undefined) await transaction.query(systemIdSql(transaction.schema, id));
    await transaction.commit().catch(explainCommit);
    return { time: header.time, shards };
  } catch (error) {
    if (error === options.signal?.reason) throwIfAborted(options.signal, 'restore');
    throw error;
  }
}

/** Creates the schema or checks that it is empty, keeps processes from starting on it, and returns its shards. */
async function prepare(
  transaction: Transaction,
  settings: PostgresSettings,
  shards: number,
): Promise<number> {
  const { schema } = transaction;
  const found = await findSchema(transaction, settings);
  const count = found ?? settings.shards ?? shards;
  if (found === undefined)
    await transaction.query(schemaSql(settings.schema, count)).catch((error) => {
      throw DUPLICATES.includes(error.sqlState) ? notEmptyError(settings) : error;
    });
  await transaction.configure();
  const assertEmpty = async (): Promise<void> => {
    const used = await transaction.query(
      `SELECT WHERE EXISTS (SELECT FROM ${schema}.records) OR EXISTS (SELECT FROM ${schema}.inbox)
        OR EXISTS (SELECT FROM ${schema}.shards WHERE owner IS NOT NULL)`,
    );
    if (used.length > 0) throw notEmptyError(settings);
  };
  // The first check keeps the lock from pausing a running system.
  await assertEmpty();
  await migrateSchema(transaction, settings);
  // A process that joins takes its locks in the same order.
  await transaction.query(keySql('use_key', settings));
  await transaction.query(`LOCK ${schema}.shards IN EXCLUSIVE MODE`);
  await assertEmpty();
  // The table of an empty schema may be complete already, but it lacks the restored actors.
  await transaction.query(`UPDATE ${schema}.actor_table SET filled_shards = '{}', is_complete = false`);
  if (settings.actorTable) await enableActorTable(transaction, settings.schema);
  return count;
}

async function insert(transaction: Transaction, cipher: SchemaCipher, writes: ShardWrites): Promise<void> {
  const rows = writes.flatMap((ofShard, shard) =>
    ofShard.flatMap((write) => {
      if (!('key' in write && write.value)) return [];
      const key = encodeKey(write.key);
      return { shard, key, value: cipher.encryptRecord(shard, key, write.value) };
    }),
  );
  for (let end = 0; end < rows.length;) {
    const start = end;
    for (let bytes = 0; end < rows.length && bytes < PAGE.bytesMax; end++)
      bytes += rows[end]!.key.length + rows[end]!.value.byteLength;
    const batch = rows.slice(start, end);
    await transaction.query(
      `INSERT INTO ${transaction.schema}.records SELECT * FROM unnest($1::integer[], $2::bytea[], $3::bytea[])`,
      [
        batch.map(({ shard }) => shard),
        byteaArray(batch.map(({ key }) => key)),
        byteaArray(batch.map(({ value }) => value)),
      ],
    );
  }
}

function explainCommit(error: unknown): never {
  if (!(error instanceof PostgresError)) throw error;
  throw new PostgresError(
    error.code as `SYNOD_${string}`,
    `${error.message}. The restore may have been committed. Repeat it: if it was, the schema is rejected as not empty`,
  );
}

function notEmptyError({ schema }: PostgresSettings): BadOptionError {
  const expected = 'a new or empty schema that no process uses';
  return new BadOptionError(
    'postgres.schema',
    schema,
    expected,
    `the schema ${schema} has data or is in use, but a restore needs ${expected}. Name another one with --schema or postgres.schema, or stop all processes and drop this one`,
  );
}

function notActorsError(application: unknown): BadOptionError {
  return new BadOptionError(
    'file',
    undefined,
    '',
    `file: the backup has data of the application ${JSON.stringify(application)}, which only a cluster can hold. Restore it to a data folder`,
  );
}
