import { readFolderFormat } from '../../actors/storage/folder/cluster-file.ts';
import { postgresSettings } from '../durable/backends/postgres/options.ts';
import { connectionFor } from '../durable/backends/postgres/sql/connections.ts';
import { noSchemaError } from '../durable/backends/postgres/sql/open-schema.ts';
import { quoted, revisionOf } from '../durable/backends/postgres/sql/schema.ts';
import { UsageError } from '../support/exit-status.ts';

/*
 * Describes stored data in the terms of docs/upgrading.md. It changes nothing, and also works for the data of a later
 * release or of a running system.
 */

export function describeFolder(folder: string): string {
  const format = readFolderFormat(folder);
  if (format === undefined) throw new UsageError(`${folder} is not a data folder: it has no cluster.json`);
  return `data format ${format}`;
}

export async function describeSchema(options: Parameters<typeof postgresSettings>[0]): Promise<string> {
  const settings = postgresSettings(options);
  const table = `${quoted(settings.schema)}.settings`;
  await using connection = connectionFor(settings);
  if ((await connection.query('SELECT WHERE to_regclass($1) IS NOT NULL', [table])).length === 0)
    throw noSchemaError(settings);
  const [stored] = await connection.query<{ version: number; revision: number }>(
    `SELECT version, ${revisionOf(settings.schema)} AS revision FROM ${table}`,
  );
  if (stored === undefined) throw noSchemaError(settings);
  return `schema ${stored.version}, revision ${stored.revision}`;
}
