import { realClock } from '../../../../../actors/platform/real-time.ts';
import { PostgresError } from '../errors.ts';
import type { Notice } from '../sql/connection.ts';
import { ROW_REJECTED } from './schema.ts';

/** An index may reject every change of every actor. */
const WARNINGS = { countMax: 10, periodMs: 60_000 };

/** Returns the listener that turns the notices of `put_actors` into warnings. */
export function warnOfRejectedRows(warn: (warning: PostgresError) => void): (notice: Notice) => void {
  const warned = new Set<string>();
  let periodEndMs = 0;
  return ({ code, message, detail = '' }) => {
    if (code !== ROW_REJECTED) return;
    if (realClock.now() >= periodEndMs) {
      warned.clear();
      periodEndMs = realClock.now() + WARNINGS.periodMs;
    }
    const [machine, id, status] = JSON.parse(Buffer.from(detail, 'base64').toString());
    const actor = `${machine} '${id}'`;
    // An id that cannot be stored has no row to delete.
    if (status === undefined || warned.has(actor) || warned.size >= WARNINGS.countMax) return;
    warned.add(actor);
    warn(
      new PostgresError(
        'SYNOD_POSTGRES_ROW_REJECTED',
        `the row of ${actor} in the table of actors is incomplete, outdated or missing, because PostgreSQL has rejected it: ${message}. The actor is not affected. Correct the value, or the index that rejects it (docs/actors/postgres.md#rejected-rows)`,
      ),
    );
  };
}
