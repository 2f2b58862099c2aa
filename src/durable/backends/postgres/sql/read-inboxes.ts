/*
 * How the procedure `exchange` reads the inboxes. See `InboxRequest`. The simulator's `Tables` does the same.
 *
 * A row is *labelled* if its column `machine` names its machine. Plans are cached while the table is empty, when all indexes
 * cost the same. So each index has a key that only the queries for it use, such as `shard + 0`.
 */
import { READ_PLACES } from '../../fleet/database.ts';

/** The most that one read of an inbox returns: rows of one machine, and bytes. The first row may exceed the size. */
export const INBOX = { countMax: 256, bytesMax: 1024 * 1024 };
/** An inbox with more machines is read in order. Such names are mistakes, and each would cost a search in every read. */
const MACHINES_MAX = 256;

/** A direct `INSERT` can write a name that is too long for an index. */
const IS_LABELLED = 'octet_length(machine) <= 1024';
const IS_UNLABELLED = '(machine IS NULL OR octet_length(machine) > 1024)';
const actorHash = (machine: string, actor: string): string => `hashtext(${machine} || '/' || ${actor})`;
const microsecondsOf = (time: string): string => `round(extract(epoch FROM ${time})::float8 * 1000000)`;

/** Returns an SQL expression for a time in milliseconds. It is `numeric`, because `extra_float_digits` can round a float. */
export function millisecondsOf(time: string): string {
  return `least(${microsecondsOf(time)}, 9e18)::bigint / 1000.0`;
}

const TIMES = `'readMs', ${millisecondsOf('read_at')}, 'placeMs', read_place / 1000.0`;

/** Encodes a machine's name or an id for {@link labelSql}. The text of PostgreSQL cannot contain NUL. */
export function encodeLabel(name: string): string {
  return name.includes('\0') ? '' : Buffer.from(name).toString('base64');
}

/** Returns an SQL expression for an encoded name. It is null if the database's encoding might lack a character. */
export function labelSql(encoded: string): string {
  const bytes = `decode(${encoded}, 'base64')`;
  const isAscii = `length(${bytes}) = length(${bytes}, 'UTF8')`;
  return `CASE WHEN ${encoded} <> '' AND (getdatabaseencoding() IN ('UTF8', 'SQL_ASCII') OR ${isAscii})
    THEN convert_from(${bytes}, 'UTF8') END`;
}

/** Returns the inbox as a subquery. Before their revisions, the names `written_at` and `place` refer to the outer columns. */
export function inboxRows(s: string): string {
  return `(SELECT i.* FROM (SELECT NULL::timestamptz AS written_at, NULL::bigint AS place) missing, LATERAL (
        SELECT shard, id, operation, kind, machine, actor, json_text, place / 1000.0 AS place_ms,
          CASE WHEN isfinite(written_at) THEN ${millisecondsOf('written_at')} END AS written_ms
        FROM ${s}.inbox) i) inbox`;
}

/** Returns what revision 5 adds to the inbox. It can be repeated. */
export function inboxAdditions(s: string): string {
  return `CREATE INDEX IF NOT EXISTS inbox_by_machine ON ${s}.inbox ((shard + 0), machine COLLATE "C", id) WHERE ${IS_LABELLED};
CREATE INDEX IF NOT EXISTS inbox_by_actor ON ${s}.inbox (${actorHash('machine', 'actor')}, id) WHERE actor IS NOT NULL;
CREATE INDEX IF NOT EXISTS inbox_unlabelled ON ${s}.inbox ((shard + 0), id) WHERE ${IS_UNLABELLED};

-- Returns the time in microseconds, or the next free place if the clock is behind that. Applications may only insert, so
-- it runs with the privileges of its owner.
CREATE SEQUENCE IF NOT EXISTS ${s}.places;
CREATE OR REPLACE FUNCTION ${s}.next_place(is_read boolean) RETURNS bigint LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  free bigint := nextval('${s}.places');
  place bigint := greatest(free, ${microsecondsOf('clock_timestamp()')}::bigint);
BEGIN
  IF is_read OR place > free THEN free := setval('${s}.places', place + is_read::integer * ${READ_PLACES}); END IF;
  RETURN place;
END $$;
GRANT EXECUTE ON FUNCTION ${s}.next_place TO PUBLIC;
ALTER TABLE ${s}.inbox ADD COLUMN IF NOT EXISTS place bigint;
ALTER TABLE ${s}.inbox ALTER COLUMN place SET DEFAULT ${s}.next_place(false);
DO $owner$ DECLARE owner regrole := (SELECT relowner FROM pg_class WHERE oid = '${s}.inbox'::regclass); BEGIN
  EXECUTE format('ALTER SEQUENCE ${s}.places OWNER TO %s', owner);
  EXECUTE format('ALTER FUNCTION ${s}.next_place OWNER TO %s', owner);
END $owner$;`;
}

/**
 * Returns the query for the result of `exchange`, as JSON. It is one statement, so that the rows and what is left agree. It
 * uses the variables `inbox_shards`, `read_at`, `read_place` and `requests`, which has the requests by shard. Without
 * requests, it returns the oldest rows.
 */
export function readInboxesSql(s: string): string {
  const oldest = (condition: string, countMax: string): string =>
    `LATERAL (SELECT * FROM ${inboxRows(s)} WHERE ${condition} ORDER BY id LIMIT ${countMax} + 1) i`;
  const nextMachine = (condition: string): string => `(SELECT machine FROM ${s}.inbox
        WHERE shard + 0 = m.shard AND ${IS_LABELLED} AND ${condition} ORDER BY machine COLLATE "C" LIMIT 1)`;
  return `WITH RECURSIVE occupied AS MATERIALIZED (
      SELECT wanted AS shard, last_id, requests -> wanted::text AS request
      FROM unnest(inbox_shards) wanted,
        LATERAL (SELECT id AS last_id FROM ${s}.inbox WHERE shard = wanted ORDER BY id DESC LIMIT 1) i
    ), machines (shard, name, number) AS (
      SELECT shard, ${nextMachine('true')}, 1
      FROM occupied m WHERE request IS NOT NULL
        AND (SELECT id FROM ${s}.inbox WHERE shard + 0 = m.shard AND ${IS_UNLABELLED} ORDER BY id LIMIT 1) IS NULL
      UNION ALL
      SELECT shard, ${nextMachine('machine COLLATE "C" > m.name')}, number + 1
      FROM machines m WHERE name IS NOT NULL AND number <= ${MACHINES_MAX}
    ), inboxes AS MATERIALIZED (
      SELECT *, coalesce((request -> 'countMax')::integer, ${INBOX.countMax}) AS count_max,
        shard IN (SELECT shard FROM machines WHERE name IS NULL) AS takes_turns,
        array(SELECT ${labelSql('name')} FROM jsonb_array_elements_text(request -> 'skipped') name) AS skipped
      FROM occupied
    ), actors AS MATERIALIZED (
      SELECT shard, count_max, number::integer - 1 AS index,
        ${labelSql('(key ->> 0)')} AS machine,
        ${labelSql('(key ->> 1)')} AS actor
      FROM inboxes, jsonb_array_elements(request -> 'actors') WITH ORDINALITY a (key, number) WHERE takes_turns
    ), candidates AS (
      -- Each group has one row more than is wanted, which shows what is left.
      SELECT NULL AS of_machine, NULL::integer AS of_actor, count_max, i.*
      FROM inboxes b, ${oldest('shard = b.shard', 'count_max')} WHERE NOT takes_turns
      UNION ALL
      SELECT name, NULL, m.count_max, i.*
      FROM (
        SELECT shard, name, CASE WHEN name = ANY (skipped) THEN 0 ELSE count_max END AS count_max
        FROM machines JOIN inboxes USING (shard) WHERE takes_turns AND name IS NOT NULL
      ) m, ${oldest(`shard + 0 = m.shard AND ${IS_LABELLED} AND machine COLLATE "C" = m.name`, 'm.count_max')}
      UNION ALL
      SELECT NULL, index, count_max, i.*
      FROM actors a, ${oldest(
        `actor IS NOT NULL AND ${actorHash('machine', 'actor')} = ${actorHash('a.machine', 'a.actor')}
        AND (shard = a.shard AND machine = a.machine AND actor = a.actor) IS TRUE`,
        'count_max',
      )}
    ), ranked AS (
      SELECT *, row_number() OVER in_group <= count_max AS is_wanted, sum(size) OVER in_group AS group_size
      FROM (SELECT *, coalesce(length(operation), octet_length(json_text), 0) AS size FROM candidates) c
      WINDOW in_group AS (PARTITION BY shard, of_machine, of_actor ORDER BY id)
    ), chosen AS (
      -- The groups share the bytes evenly, and each keeps its oldest rows.
      SELECT *, is_wanted AND sum(size) FILTER (WHERE is_wanted)
        OVER (PARTITION BY shard ORDER BY group_size, id ROWS UNBOUNDED PRECEDING) - size < ${INBOX.bytesMax} AS is_read
      FROM ranked
    ), remaining AS MATERIALIZED (
      SELECT DISTINCT ON (shard, of_machine, of_actor) shard, of_machine, of_actor, id, coalesce(place_ms, written_ms, 0) AS place_ms
      FROM chosen WHERE NOT is_read ORDER BY shard, of_machine, of_actor, id
    )
    SELECT json_build_object(${TIMES},
      'rows', (SELECT coalesce(json_agg(i ORDER BY id), '[]') FROM (
        SELECT DISTINCT ON (id, shard) id, shard, size, encode(operation, 'base64') AS operation, machine, actor,
          json_text AS "json", written_ms AS "writtenMs", place_ms AS "placeMs", CASE
          WHEN operation IS NOT NULL THEN 'packed'
          WHEN kind = 'start' AND NOT EXISTS (
            SELECT FROM ${s}.members m JOIN ${s}.releases r ON r.id = m.release WHERE machine = ANY (r.machines)
          ) THEN 'unknown'
          ELSE kind
        END AS kind
        FROM chosen WHERE is_read) i),
      'inboxes', (SELECT coalesce(json_agg(json_build_object(
        'shard', shard,
        'lastId', last_id,
        'unread', array(
          SELECT json_build_object('machine', of_machine, 'id', id, 'placeMs', place_ms)
          FROM remaining WHERE shard = b.shard AND of_actor IS NULL),
        'actors', array(
          SELECT json_build_object('index', index, 'id', (SELECT id FROM remaining WHERE shard = b.shard AND of_actor = index))
          FROM actors WHERE shard = b.shard AND machine || actor IS NOT NULL)
      )), '[]') FROM inboxes b))`;
}

/** Returns a query for what {@link readInboxesSql} returns if the inboxes have no rows. */
export function readEmptyInboxesSql(): string {
  return `SELECT json_build_object(${TIMES}, 'rows', '[]'::json, 'inboxes', '[]'::json)`;
}
