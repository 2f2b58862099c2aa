import { PostgresError } from '../errors.ts';
import type { Connection } from '../sql/connection.ts';
import { awaitWriters } from '../sql/maintenance.ts';
import { quoted } from '../sql/schema.ts';

type Queries = Pick<Connection, 'query'>;

const ROWS_PER_DELETION = 10_000;

/** At a higher isolation level, a statement would fail in all but one of the processes that run it together. */
const BEGIN = 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED;';

/** Makes all processes maintain the table `actors`, unless they do already. */
export async function enableActorTable(connection: Queries, schema: string): Promise<void> {
  const s = quoted(schema);
  // Turning it off may have been interrupted.
  await clear(connection, s);
  await connection.query(
    `${BEGIN} UPDATE ${s}.actor_table SET epoch = floor(extract(epoch FROM clock_timestamp()) * 1000) WHERE epoch IS NULL`,
  );
}

/**
 * Makes all processes stop maintaining the table `actors`, and empties it. Returns the running processes that would turn
 * it on again at a restart.
 * @param deleted Called with the number of rows that were deleted so far. It may throw to stop the work.
 */
export async function disableActorTable(
  connection: Connection,
  schema: string,
  deleted?: (count: number) => void,
): Promise<{ readonly host: string; readonly pid: number }[]> {
  const s = quoted(schema);
  if ((await connection.query(`SELECT FROM ${s}.settings WHERE version < 4`)).length > 0)
    throw new PostgresError(
      'SYNOD_POSTGRES_SCHEMA',
      `the schema ${schema} has no table of actors to turn off, because it has not been migrated to version 4. Check the names of the database and the schema`,
    );
  await connection.query(
    `${BEGIN} UPDATE ${s}.actor_table SET epoch = NULL, filled_shards = '{}', is_complete = false`,
  );
  // A commit locks its shards before it reads the epoch.
  await awaitWriters(connection, `${s}.shards`, () => deleted?.(0));
  await clear(connection, s, deleted);
  return connection.query(
    `SELECT host, pid FROM ${s}.member_details WHERE wants_actor_table AND id IN (SELECT id FROM ${s}.processes)`,
  );
}

/** `TRUNCATE` would wait for the application's queries, and need a further privilege. */
async function clear(connection: Queries, s: string, deleted?: (count: number) => void): Promise<void> {
  const rows = `FROM ${s}.actors WHERE (SELECT epoch IS NULL FROM ${s}.actor_table)`;
  for (let count = 0, previous = ''; ; count += ROWS_PER_DELETION) {
    const [first] = await connection.query<{ ctid: string }>(`SELECT ctid ${rows} LIMIT 1`);
    if (first === undefined) return;
    if (first.ctid === previous)
      throw new PostgresError(
        'SYNOD_POSTGRES_PRIVILEGE',
        `${s}.actors cannot be emptied, because a row-level security policy, a trigger or a rule keeps its rows. Let Synod's role delete them (docs/actors/postgres.md#row-level-security)`,
      );
    previous = first.ctid;
    deleted?.(count);
    await connection.query(
      `${BEGIN} DELETE FROM ${s}.actors WHERE ctid = ANY (array(SELECT ctid ${rows} LIMIT ${ROWS_PER_DELETION}))`,
    );
  }
}
