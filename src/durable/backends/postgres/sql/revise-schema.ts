import { PostgresError } from '../errors.ts';
import type { Connection } from './connection.ts';
import { revisionOf, revisionSql, SCHEMA_REVISION } from './schema.ts';

/** What can happen without each revision. */
const RISKS = [
  [1, 'a timer can overtake an event that a transaction has committed before it was due'],
  [3, 'jobs that are started milliseconds apart can swap'],
  [4, 'a stalled client of an old release can return'],
  [5, 'a large enqueue delays other calls and queues'],
  [6, "a backup can replace another system's backup"],
] as const;

/**
 * Adds the missing revisions to a schema of the current version. Returns a warning if that is not possible now. A process
 * also runs without them.
 */
export async function reviseSchema(
  connection: Pick<Connection, 'query'>,
  schema: string,
): Promise<PostgresError | undefined> {
  const readRevision = async (): Promise<number> =>
    (await connection.query<{ revision: number }>(`SELECT ${revisionOf(schema)} AS revision`))[0]!.revision;
  if ((await readRevision()) >= SCHEMA_REVISION) return undefined;
  let obstacle = 'An open transaction uses its inbox. Synod tries again by itself';
  try {
    // At a higher isolation level, the revision that another process has just added would not be visible.
    await connection.query(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED; ${revisionSql(schema)}`);
  } catch (error) {
    const { code, message } = error as PostgresError;
    const cause = code === 'SYNOD_POSTGRES_PRIVILEGE' ? 'This role may not change it' : message;
    obstacle = `${cause}. As the owner of its tables, run the output of: npx synod postgres schema --migrate --schema ${schema}`;
  }
  const stored = await readRevision();
  if (stored >= SCHEMA_REVISION) return undefined;
  const risks = RISKS.filter(([revision]) => revision > stored).map(([, risk]) => risk);
  return new PostgresError(
    'SYNOD_POSTGRES_SCHEMA',
    `the schema ${schema} lacks revision ${SCHEMA_REVISION}, so ${risks.join(', and ')}. ${obstacle}`,
  );
}
