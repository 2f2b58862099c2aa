import { pause } from '../../../../../actors/core/world.ts';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { PAGE } from '../../../../../machines/actor-system/data/backup-pages.ts';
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
  for (let after = start; ; ) {
    const rows = await connection.query<Row>(text, [after, ...values]);
    if (rows.length === 0) return;
    after = rows.at(-1)!.position;
    yield rows;
  }
}

/**
 * Waits until the transactions have ended that are writing to a table now. Unlike a lock, it delays no other.
 * @param waiting Called with their process ids before each pause. It may throw to end the wait.
 */
export async function awaitWriters(
  connection: Queries,
  table: string,
  waiting?: (pids: readonly number[]) => void,
): Promise<void> {
  const text = `SELECT virtualtransaction AS id, pid FROM pg_locks
    WHERE relation = $1::regclass AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
      AND mode = 'RowExclusiveLock' AND ($2::text[] IS NULL OR virtualtransaction = ANY ($2))`;
  for (let ids: string[] | null = null; ; await pause(realClock, POLL_MS)) {
    const rows: { id: string; pid: number }[] = await connection.query(text, [table, ids]);
    if (rows.length === 0) return;
    ids = rows.map(({ id }) => id);
    waiting?.(rows.map(({ pid }) => pid));
  }
}
