import { Keyring } from '../../../../support/keyring.ts';
import type { PostgresSettings } from '../options.ts';
import type { Connection } from '../sql/connection.ts';
import { quoted } from '../sql/schema.ts';

/**
 * Returns the names of the keys that the data of a schema needs, where '' stands for plain data. Returns undefined if the
 * schema has an earlier version, without encryption.
 * @throws PostgresError if one of the keys is missing or wrong.
 */
export async function neededKeys(
  connection: Pick<Connection, 'query'>,
  { schema, encryption }: PostgresSettings,
): Promise<string[] | undefined> {
  const s = quoted(schema);
  if ((await connection.query(`SELECT FROM ${s}.settings WHERE version >= 4`)).length === 0) return undefined;
  await connection.query(`SELECT ${s}.check_keys($1)`, [JSON.stringify(new Keyring(encryption).verifiers)]);
  const rows = await connection.query<{ name: string }>(
    `SELECT name FROM ${s}.keys ORDER BY is_retiring, name`,
  );
  return rows.length === 0 ? [''] : rows.map(({ name }) => name);
}
