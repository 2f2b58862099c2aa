import type { Connection } from '../sql/connection.ts';
import { awaitWriters } from '../sql/maintenance.ts';
import { quoted } from '../sql/schema.ts';

const ROWS_PER_DELETION = 10_000;

/** At a higher isolation level, a statement would fail in all but one of the processes that run it together. */
const BEGIN = 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED;';

/** Makes all processes maintain the table `actors`, unless they do already. */
export async function enableActorTable(connection: Connection, schema: string): Promise<void> {
  const s = quoted(schema);
  // Turning it off may have been interrupted.
  await clear(connection, s);
  await connection.query(
    `${BEGIN} UPDATE ${s}.actor_table SET epoch = floor(extract(epoch FROM clock_timestamp()) * 1000) WHERE epoch IS NULL`,
  );
}

/**
 * Makes all processes stop maintaining the table `actors`, and empties it.
 * @param deleted Called with the number of rows that were deleted so far. It may throw to stop the work.
 */
export async function disableActorTable(
  connection: Connection,
  schema: string,
  deleted?: (count: number) => void,
): Promise<void> {
  const s = quoted(schema);
  await connection.query(
    `${BEGIN} UPDATE ${s}.actor_table SET epoch = NULL, filled_shards = '{}', is_complete = false`,
  );
  // A commit locks its shards before it reads the epoch.
  await awaitWriters(connection, `${s}.shards`, () => deleted?.(0));
  await clear(connection, s, deleted);
}

/** `TRUNCATE` would wait for the application's queries, and need a further privilege. */
async function clear(connection: Connection, s: string, deleted?: (count: number) => void): Promise<void> {
  const rows = `FROM ${s}.actors WHERE (SELECT epoch IS NULL FROM ${s}.actor_table)`;
  for (
    let count = 0;
    (await connection.query(`SELECT ${rows} LIMIT 1`)).length > 0;
    count += ROWS_PER_DELETION
  ) {
    deleted?.(count);
    await connection.query(
      `${BEGIN} DELETE FROM ${s}.actors WHERE ctid = ANY (array(SELECT ctid ${rows} LIMIT ${ROWS_PER_DELETION}))`,
    );
  }
}
