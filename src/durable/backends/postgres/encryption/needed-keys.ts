import { Keyring } from '../../../../support/keyring.ts';
import { PostgresError } from '../errors.ts';
import type { PostgresSettings } from '../options.ts';
import type { Connection } from '../sql/connection.ts';
import { quoted } from '../sql/schema.ts';

type Queries = Pick<Connection, 'query'>;

async function knowsKeys(connection: Queries, schema: string): Promise<boolean> {
  return (await connection.query(`SELECT FROM ${quoted(schema)}.settings WHERE version >= 4`)).length > 0;
}

/**
 * Returns the names of the keys that the data of a schema needs, where '' stands for plain data. It only reads.
 * @throws PostgresError if one of the keys is missing or wrong.
 */
export async function neededKeys(
  connection: Queries,
  { schema, encryption }: PostgresSettings,
): Promise<string[]> {
  if (!(await knowsKeys(connection, schema))) return [''];
  const s = quoted(schema);
  await connection.query(`SELECT ${s}.check_keys($1)`, [JSON.stringify(new Keyring(encryption).verifiers)]);
  const rows = await connection.query<{ name: string }>(
    `SELECT name FROM ${s}.keys WHERE state <> 'retired' ORDER BY state, name`,
  );
  return rows.length === 0 ? [''] : rows.map(({ name }) => name);
}

/**
 * Returns the statement that checks the keys, and for `use_key` also prepares for writes with the current one. Names and
 * verifiers need no escaping.
 */
export function keySql(
  routine: 'admit_key' | 'use_key',
  { schema, encryption }: PostgresSettings,
  mayAdd = true,
): string {
  const { verifiers, current = '' } = new Keyring(encryption);
  return `SELECT ${quoted(schema)}.${routine}('${JSON.stringify(verifiers)}', '${current}', ${mayAdd})`;
}

/** @throws PostgresError if a process with these keys could not join now. */
export async function assertKeysFit(
  connection: Queries,
  settings: PostgresSettings,
  mayAdd: boolean,
): Promise<void> {
  const { schema, encryption } = settings;
  if (await knowsKeys(connection, schema)) await connection.query(keySql('admit_key', settings, mayAdd));
  else if (encryption?.current !== undefined)
    throw new PostgresError(
      'SYNOD_POSTGRES_SCHEMA',
      `encryption needs version 4 of the schema ${schema}. Upgrade Synod in the processes that run the actors`,
    );
}
