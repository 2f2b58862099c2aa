/*
 * The part of the schema that applications join with their own tables. The table always exists, so that their grants,
 * indexes and views outlast it being turned off. Each time it is turned on, it gets a new epoch, and rows that a process
 * has computed for another epoch are ignored.
 */

/** The classes of errors that a value can cause, also in an index, a constraint or a trigger of the application. */
const VALUE_ERRORS =
  'data_exception OR program_limit_exceeded OR integrity_constraint_violation OR cardinality_violation OR feature_not_supported OR plpgsql_error';

/** The SQLSTATE of the notice about a rejected row. Its detail is the row in base64. */
export const ROW_REJECTED = 'P0S90';

export function actorTables(s: string): string {
  return `-- For applications: a row for each actor, while the option actorTable is on.
CREATE TABLE ${s}.actors (
  machine text,
  id text,
  status text NOT NULL,
  value jsonb,
  attributes jsonb,
  entered_at timestamptz NOT NULL,
  PRIMARY KEY (machine, id)
) WITH (fillfactor = 80, vacuum_truncate = false);

-- The epoch is NULL while that option is off.
CREATE TABLE ${s}.actor_table (epoch bigint, filled_shards integer[] NOT NULL, is_complete boolean NOT NULL);
INSERT INTO ${s}.actor_table VALUES (NULL, '{}', false);
-- A table without a key cannot be updated if it is published for logical replication.
ALTER TABLE ${s}.actor_table REPLICA IDENTITY FULL;
`;
}

export function actorRoutines(s: string): string {
  return `-- Each row is JSON in UTF-8, because a parameter of the type text could fail to convert. A row without a status deletes
-- its actor, and one without attributes keeps them. A row that is rejected loses its attributes, which follow a line
-- feed, and then its value, which follows a tab. Unlike a warning, an INFO keeps the row out of the server's log.
CREATE OR REPLACE FUNCTION ${s}.put_actors(changes bytea[], attempt integer) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  WITH given AS MATERIALIZED (
    SELECT convert_from(c, 'UTF8')::jsonb AS r FROM unnest(changes) c
  ), deleted AS (
    DELETE FROM ${s}.actors WHERE ctid = ANY (array(
      SELECT (SELECT ctid FROM ${s}.actors WHERE machine = r ->> 0 AND id = r ->> 1) FROM given WHERE r -> 2 IS NULL))
  )
  INSERT INTO ${s}.actors AS a (machine, id, status, value, attributes, entered_at)
  SELECT r ->> 0, r ->> 1, r ->> 2, nullif(r -> 4, 'null'), r -> 5, to_timestamp((r -> 3)::float8 / 1000)
  FROM given WHERE r -> 2 IS NOT NULL
  ON CONFLICT (machine, id) DO UPDATE
  SET status = excluded.status, value = excluded.value, entered_at = excluded.entered_at,
    attributes = coalesce(excluded.attributes, a.attributes)
  WHERE (a.status, a.value, a.entered_at, a.attributes)
    IS DISTINCT FROM (excluded.status, excluded.value, excluded.entered_at, coalesce(excluded.attributes, a.attributes));
EXCEPTION WHEN ${VALUE_ERRORS} THEN
  IF cardinality(changes) > 1 THEN
    PERFORM ${s}.put_actors(changes[:cardinality(changes) / 2], 0);
    PERFORM ${s}.put_actors(changes[cardinality(changes) / 2 + 1:], 0);
  ELSIF attempt = 0 THEN
    RAISE INFO USING ERRCODE = '${ROW_REJECTED}', MESSAGE = SQLERRM, DETAIL = encode(changes[1], 'base64');
    PERFORM ${s}.put_actors(ARRAY[substring(changes[1] FOR position(decode('0a', 'hex') IN changes[1])) || ',null]'::bytea], 1);
  ELSIF attempt = 1 THEN
    PERFORM ${s}.put_actors(ARRAY[substring(changes[1] FOR position(decode('09', 'hex') IN changes[1])) || ',null,null]'::bytea], 2);
  END IF;
END $$;
`;
}

/** Returns the statements of the procedure `write` that maintain the table. */
export function writeActors(s: string): string {
  return `IF table_epoch IS NOT NULL THEN
    IF table_epoch = (SELECT epoch FROM ${s}.actor_table) THEN
      PERFORM ${s}.put_actors(array(SELECT r FROM unnest(row_shards, actor_rows) c (shard, r) WHERE shard = ANY (accepted)), 0);
    END IF;
    FOREACH filled IN ARRAY done_shards LOOP
      UPDATE ${s}.actor_table
      SET filled_shards = filled_shards || filled, is_complete = cardinality(filled_shards) + 1 = (SELECT shards FROM ${s}.settings)
      WHERE epoch = table_epoch AND filled = ANY (accepted) AND filled <> ALL (filled_shards);
    END LOOP;
  END IF;`;
}
