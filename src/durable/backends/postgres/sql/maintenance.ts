import { pause } from '../../../../../actors/core/world.ts';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { PAGE } from '../../../data/backup-pages.ts';
import type { Connection } from './connection.ts';

const POLL_MS = 100;

type Queries = Pick<Connection, 'query'>;

/** @param select Returns the rows whose `position` follows `$1`, each with its `size`. */
export async function* pagesOf<Row extends { readonly position: unknown }>(
  connection: Queries,
  select: string,
  start: unknown,
  ...values: unknown[]
): AsyncGenerator<Row[]> {
  const text = `SELECT * FROM (
      SELECT *, sum(size) OVER (ORDER BY position) - size AS size_before
      FROM (${select} ORDER BY position LIMIT ${PAGE.countMax}) candidates
    ) candidates WHERE size_before < ${PAGE.bytesMax} ORDER BY position`;
  for (let after = start; ;) {
    const rows = await connection.query<Row>(text, [after, ...values]);
    if (rows.length === 0) return;
    after = rows.at(-1)!.position;
    yield rows;
  }
}

/** Called with the backend pids of the remaining transactions before each pause. It may throw to end the wait. */
type Waiting = (pids: readonly number[]) => void;

/** Waits until the transactions have ended that are writing to a table now. Unlike a lock, it delays no other. */
export function awaitWriters(connection: Queries, table: string, waiting?: Waiting): Promise<void> {
  const condition = `relation = '${table}'::regclass AND mode = 'RowExclusiveLock'
    AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`;
  return awaitTransactions(connection, condition, waiting);
}

/** Waits until no transaction can still see the database as it was before this call. Autovacuum has no user. */
export function awaitSnapshots(connection: Queries, waiting?: Waiting): Promise<void> {
  const condition = `virtualxid = virtualtransaction AND pid IN (
    SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND backend_xmin IS NOT NULL AND usesysid IS NOT NULL AND pid <> pg_backend_pid())`;
  return awaitTransactions(connection, condition, waiting);
}

async function awaitTransactions(connection: Queries, condition: string, waiting?: Waiting): Promise<void> {
  const text = `SELECT virtualtransaction AS id, pid FROM pg_locks
    WHERE ${condition} AND ($1::text[] IS NULL OR virtualtransaction = ANY ($1)) ORDER BY pid`;
  for (let ids: string[] | null = null; ; await pause(realClock, POLL_MS)) {
    const rows: { id: string; pid: number }[] = await connection.query(text, [ids]);
    if (rows.length === 0) return;
    ids = rows.map(({ id }) => id);
    waiting?.(rows.map(({ pid }) => pid));
  }
}
