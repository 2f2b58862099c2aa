import { keySql } from '../encryption/needed-keys.ts';
import { PostgresError } from '../errors.ts';
import type { PostgresSettings } from '../options.ts';
import type { Connection } from './connection.ts';
import { quoted } from './schema.ts';

/*
 * A schema belongs to the first application that runs actors on it. The name is a row of `records` that belongs to no
 * shard, so every version of the schema can hold it, every role that runs actors can write it, and backups leave it out.
 */

const SHARD = -2;
const ROW = `shard = ${SHARD} AND key = 'application'`;

/**
 * Checks that a schema belongs to no other application, and returns whether it belongs to this one.
 * @throws PostgresError if it belongs to another.
 */
export async function checkApplication(
  connection: Connection,
  schema: string,
  application: string,
): Promise<boolean> {
  const [stored] = await connection.query<{ hex: string }>(
    `SELECT encode(value, 'hex') AS hex FROM ${quoted(schema)}.records WHERE ${ROW}`,
  );
  if (stored === undefined) return false;
  const owner = Buffer.from(stored.hex, 'hex').toString();
  if (owner === application) return true;
  throw new PostgresError(
    'SYNOD_POSTGRES_SCHEMA',
    `the schema ${schema} belongs to the application '${owner}', but this process is '${application}'. ` +
      `Give another application its own \`postgres.schema\`. If this is the same application, set \`postgres.application\` to '${owner}' ` +
      '(docs/actors/postgres.md#one-schema-for-each-application)',
  );
}

/**
 * Stores the name of the application.
 * @throws PostgresError if another application has been faster.
 */
export async function claimSchema(
  connection: Connection,
  settings: PostgresSettings,
  application: string,
): Promise<void> {
  const s = quoted(settings.schema);
  const name = `decode('${Buffer.from(application).toString('hex')}', 'hex')`;
  // At a higher isolation level, the statement would fail in all but one of the processes that start together.
  // The key comes first, because a schema that has any record before its first key accepts plain data.
  await connection.query(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    LOCK ${s}.keys IN EXCLUSIVE MODE;
    ${keySql('use_key', settings)} WHERE NOT EXISTS (SELECT FROM ${s}.records WHERE ${ROW});
    INSERT INTO ${s}.records VALUES (${SHARD}, 'application', ${name}) ON CONFLICT DO NOTHING`);
  await checkApplication(connection, settings.schema, application);
}
