import { realClock } from '../../../../../actors/platform/real-time.ts';
import type { ActorRow } from '../../../data/actor-row.ts';
import { type ActorKey, keyOf } from '../../../messages/addresses.ts';
import { PostgresError } from '../errors.ts';
import type { Connection } from '../sql/connection.ts';

const SAMPLE = { countMax: 32, intervalMs: 1000, afterWarningMs: 60_000 };
const REMEDY =
  "Let Synod's role read and delete all rows of that table (docs/actors/postgres.md#row-level-security)";

/**
 * Returns an error for each actor that may still have a row in the table of actors, and undefined for the others. A
 * deletion reports no error if a row-level security policy, a trigger or a rule keeps the row.
 * @param s The name of the schema as an SQL identifier.
 */
export async function findRemainingRows(
  connection: Pick<Connection, 'query'>,
  s: string,
  keys: readonly ActorKey[],
): Promise<(PostgresError | undefined)[]> {
  const causes = await connection.query<{ cause: string }>(causesSql(s, keys)).then(
    (rows) => rows.map(({ cause }) => cause),
    ({ message }: Error) => keys.map(() => `the table cannot be checked (${message})`),
  );
  return keys.map(([machine, id], index) =>
    causes[index] === ''
      ? undefined
      : new PostgresError(
          'SYNOD_POSTGRES_PRIVILEGE',
          `the erasure of ${machine} '${id}' is waiting, because its row may remain in ${s}.actors: ${causes[index]}. ${REMEDY}. The erasure then finishes by itself`,
        ),
  );
}

/** Warns if deleted actors keep their rows. The cause affects many rows, so samples find it without slowing each commit. */
export class DeletionSamples {
  readonly #connection: Pick<Connection, 'query'>;
  readonly #schema: string;
  readonly #warn: (warning: PostgresError) => void;
  #dueMs = 0;

  /** @param schema The name of the schema as an SQL identifier. */
  constructor(connection: Pick<Connection, 'query'>, schema: string, warn: (warning: PostgresError) => void) {
    this.#connection = connection;
    this.#schema = schema;
    this.#warn = warn;
  }

  /** Must finish before the next commit, which may start the actors again. */
  async check(committed: readonly ActorRow[]): Promise<void> {
    if (realClock.now() < this.#dueMs) return;
    const keys = committed
      .filter(({ status }) => status === undefined)
      .slice(0, SAMPLE.countMax)
      .map(keyOf);
    if (keys.length === 0) return;
    // The commit has succeeded, and the next one reports an outage.
    const rows = await this.#connection
      .query<{ cause: string }>(causesSql(this.#schema, keys))
      .catch(() => []);
    const index = rows.findIndex(({ cause }) => cause !== '');
    this.#dueMs = realClock.now() + (index < 0 ? SAMPLE.intervalMs : SAMPLE.afterWarningMs);
    if (index < 0) return;
    const [machine, id] = keys[index]!;
    this.#warn(
      new PostgresError(
        'SYNOD_POSTGRES_PRIVILEGE',
        `${machine} '${id}' was deleted, but its row and others may remain in ${this.#schema}.actors: ${rows[index]!.cause}. ${REMEDY}, and delete the remaining ones`,
      ),
    );
  }
}

/** No policy hides a row from the primary key, so an insertion that is rolled back shows whether there is one. */
function causesSql(s: string, keys: readonly ActorKey[]): string {
  const bytes = (text: string): string => `decode('${Buffer.from(text).toString('hex')}', 'hex')`;
  const values = keys.map(([machine, id], index) => `(${index}, ${bytes(machine)}, ${bytes(id)})`);
  return `SELECT ${s}.configure(true);
  DO $$ DECLARE given record; machine_name text; actor_id text; cause text; causes text[] := '{}'; BEGIN
    FOR given IN SELECT * FROM (VALUES ${values}) k (number, machine, id) ORDER BY number LOOP
      cause := '';
      BEGIN
        machine_name := convert_from(given.machine, 'UTF8');
        actor_id := convert_from(given.id, 'UTF8');
      EXCEPTION WHEN data_exception THEN
        -- An id that cannot be stored has no row.
        actor_id := NULL;
      END;
      IF actor_id IS NOT NULL AND pg_relation_size('${s}.actors') > 0 THEN
        -- While the table is off, no commit deletes a row that was left in it.
        DELETE FROM ${s}.actors WHERE machine = machine_name AND id = actor_id AND (SELECT epoch IS NULL FROM ${s}.actor_table);
        IF row_security_active('${s}.actors') THEN
          cause := 'a row-level security policy applies';
          BEGIN
            INSERT INTO ${s}.actors VALUES (machine_name, actor_id, 'active', NULL, '{}', now());
            IF FOUND THEN cause := ''; END IF;
            RAISE unique_violation;
          EXCEPTION WHEN unique_violation OR insufficient_privilege THEN
          END;
        ELSIF EXISTS (SELECT FROM ${s}.actors WHERE machine = machine_name AND id = actor_id) THEN
          cause := 'a trigger, a rule or a constraint has prevented its deletion';
        END IF;
      END IF;
      causes := causes || cause;
    END LOOP;
    PERFORM set_config('synod.causes', causes::text, true);
  END $$;
  SELECT unnest(current_setting('synod.causes')::text[]) AS cause`;
}
