-- Synod's schema, version 4. Run it in one transaction.

-- Unlike IF NOT EXISTS, this needs no privilege on the database if the schema exists.
DO $$ BEGIN IF to_regnamespace('"synod"') IS NULL THEN CREATE SCHEMA "synod"; END IF; END $$;

CREATE TABLE "synod".settings (version integer PRIMARY KEY, shards integer NOT NULL);
INSERT INTO "synod".settings VALUES (4, 2);

-- The versions of the application's code. The one that has joined last has the highest rank.
CREATE TABLE "synod".releases (id text PRIMARY KEY, rank integer NOT NULL, machines text[] NOT NULL);

-- The processes and their leases. A process without a release runs no actors.
CREATE TABLE "synod".members (
  id text PRIMARY KEY,
  release text,
  is_leaving boolean NOT NULL,
  expires_at timestamptz NOT NULL
) WITH (fillfactor = 50, vacuum_truncate = false);

CREATE TABLE "synod".shards (
  shard integer PRIMARY KEY,
  owner text,
  token text,
  run bigint NOT NULL DEFAULT 0,
  sequence bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 10, vacuum_truncate = false);
INSERT INTO "synod".shards (shard) SELECT generate_series(0, 1);

-- The journals of the shards.
CREATE TABLE "synod".records (
  shard integer,
  key bytea,
  value bytea NOT NULL,
  PRIMARY KEY (shard, key)
) WITH (fillfactor = 80, vacuum_truncate = false);

-- Frames between processes. Their senders repeat them if they are lost. A transaction adds one row for each receiver.
-- An identity column would have an unlogged sequence, which can be unreadable on a promoted standby.
CREATE UNLOGGED TABLE "synod".parcels (
  receiver text,
  id bigint DEFAULT txid_current(),
  payload bytea NOT NULL,
  PRIMARY KEY (receiver, id)
) WITH (vacuum_truncate = false);

-- Operations from the application's transactions: either packed, or as JSON.
CREATE TABLE "synod".inbox (
  shard integer,
  id bigint GENERATED ALWAYS AS IDENTITY,
  operation bytea,
  kind text,
  machine text,
  actor text,
  json_text text,
  PRIMARY KEY (shard, id)
) WITH (vacuum_truncate = false);

-- Places an actor as Synod does: by the FNV-1a hash of the code points of "machine/id".
CREATE FUNCTION "synod".shard_of(machine text, id text) RETURNS integer LANGUAGE plpgsql STABLE AS $$
DECLARE
  bytes bytea := convert_to(machine || '/' || id, 'UTF8');
  hash bigint := 2166136261;
  point integer;
  missing integer := 0;
BEGIN
  FOR i IN 0 .. length(bytes) - 1 LOOP
    IF missing > 0 THEN
      point := (point << 6) | (get_byte(bytes, i) & 63);
      missing := missing - 1;
    ELSE
      point := get_byte(bytes, i);
      missing := CASE WHEN point < 128 THEN 0 WHEN point < 224 THEN 1 WHEN point < 240 THEN 2 ELSE 3 END;
      IF missing > 0 THEN point := point & (63 >> missing); END IF;
    END IF;
    IF missing = 0 THEN hash := ((hash # point) * 16777619) & 4294967295; END IF;
  END LOOP;
  RETURN hash % (SELECT shards FROM "synod".settings);
END $$;

CREATE FUNCTION "synod".enqueue(kind text, machine text, id text, json_text text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF coalesce(octet_length(machine), 0) NOT BETWEEN 1 AND 1024 THEN
    RAISE invalid_parameter_value USING MESSAGE = 'machine: expected the name of an exported machine (SYNOD_BAD_OPTION)';
  ELSIF coalesce(octet_length(convert_to(id, 'UTF8')), 0) NOT BETWEEN 1 AND 512 THEN
    RAISE invalid_parameter_value USING MESSAGE = 'id: expected a string of 1 to 512 bytes in UTF-8 (SYNOD_BAD_OPTION)';
  ELSIF octet_length(json_text) > 4194304 THEN
    RAISE program_limit_exceeded USING MESSAGE =
      'the JSON exceeds 4194304 bytes. Store it in a table, and send its key (SYNOD_RECORD_TOO_LARGE)';
  END IF;
  INSERT INTO "synod".inbox (shard, kind, machine, actor, json_text)
  VALUES ("synod".shard_of(machine, id), kind, machine, id, json_text);
END $$;

-- Sends an event to an actor if the current transaction commits.
CREATE FUNCTION "synod".send(machine text, id text, event jsonb) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF jsonb_typeof(event -> 'type') IS DISTINCT FROM 'string' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'event: expected an object with a "type" (SYNOD_BAD_OPTION)';
  END IF;
  PERFORM "synod".enqueue('send', machine, id, event::text);
END $$;

-- Starts an actor, unless it exists, if the current transaction commits.
CREATE FUNCTION "synod".start(machine text, id text, input jsonb DEFAULT NULL) RETURNS void LANGUAGE sql AS $$
  SELECT "synod".enqueue('start', machine, id, input::text)
$$;

-- The remaining routines are for Synod itself.

CREATE FUNCTION "synod".configure(is_durable boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM
    set_config('client_min_messages', 'warning', true),
    set_config('lock_timeout', '2s', true),
    set_config('plan_cache_mode', 'force_generic_plan', true),
    set_config('enable_seqscan', 'off', true),
    set_config('enable_bitmapscan', 'off', true),
    set_config('enable_hashjoin', 'off', true),
    set_config('enable_mergejoin', 'off', true),
    set_config('jit', 'off', true),
    set_config('synchronous_commit', CASE
      WHEN NOT is_durable THEN 'off'
      WHEN current_setting('synchronous_commit') = 'remote_apply' THEN 'remote_apply'
      ELSE 'on'
    END, true);
END $$;

-- Returns the records of each range under its number from 1, and a row with the number -1 - shard for a broken fence.
CREATE FUNCTION "synod".read(
  fence_shards integer[], fence_tokens text[], fence_sequences bigint[],
  range_shards integer[], range_starts bytea[], range_ends bytea[], range_limits integer[]
) RETURNS TABLE (number integer, key bytea, value bytea) LANGUAGE plpgsql STABLE
SET client_min_messages = 'warning' SET lock_timeout = '2s' SET plan_cache_mode = 'force_generic_plan' SET enable_seqscan = 'off' SET enable_bitmapscan = 'off' SET enable_hashjoin = 'off' SET enable_mergejoin = 'off' SET jit = 'off' AS $$
BEGIN
  RETURN QUERY
  SELECT -1 - f.shard, NULL::bytea, NULL::bytea
  FROM unnest(fence_shards, fence_tokens, fence_sequences) f (shard, token, sequence)
  WHERE NOT EXISTS (SELECT FROM "synod".shards s WHERE s.shard = f.shard AND s.token = f.token AND s.sequence = f.sequence)
  UNION ALL
  SELECT q.n::integer, r.key, r.value
  FROM unnest(range_shards, range_starts, range_ends, range_limits) WITH ORDINALITY q (shard, low, high, count_max, n),
  LATERAL (
    SELECT r.key, r.value FROM "synod".records r WHERE r.shard = q.shard AND r.key >= q.low AND r.key < q.high
    ORDER BY r.key LIMIT q.count_max
  ) r;
END $$;

-- Where each member runs, and the keys that it has. The name '' stands for no current key.
CREATE TABLE "synod".member_details (id text PRIMARY KEY, host text, pid integer, verifiers jsonb, current_key text,
  wants_actor_table boolean);

-- For applications: the processes that have a lease. One without a release runs no actors.
CREATE VIEW "synod".processes AS
SELECT m.id, d.host, d.pid, m.release, array(SELECT shard FROM "synod".shards WHERE owner = m.id ORDER BY shard) AS shards,
  m.is_leaving, m.expires_at AS lease_expires_at
FROM "synod".members m LEFT JOIN "synod".member_details d USING (id) WHERE m.expires_at > clock_timestamp();

-- A key is 'active' while it may encrypt, 'retiring' while data still needs it, and then 'retired'.
-- The name '' stands for plain data beside the keys.
CREATE TABLE "synod".keys (name text PRIMARY KEY, verifier text, state text NOT NULL DEFAULT 'active');

-- For applications: a row for each actor, while the option actorTable is on.
CREATE TABLE "synod".actors (
  machine text,
  id text,
  status text NOT NULL,
  value jsonb,
  attributes jsonb,
  entered_at timestamptz NOT NULL,
  PRIMARY KEY (machine, id)
) WITH (fillfactor = 80, vacuum_truncate = false);

-- The epoch is NULL while that option is off.
CREATE TABLE "synod".actor_table (epoch bigint, filled_shards integer[] NOT NULL, is_complete boolean NOT NULL);
INSERT INTO "synod".actor_table VALUES (NULL, '{}', false);
-- A table without a key cannot be updated if it is published for logical replication.
ALTER TABLE "synod".actor_table REPLICA IDENTITY FULL;

CREATE OR REPLACE FUNCTION "synod".check_keys(verifiers jsonb) RETURNS void LANGUAGE plpgsql STABLE AS $$
DECLARE
  needed record;
BEGIN
  FOR needed IN SELECT * FROM "synod".keys WHERE name <> '' AND state <> 'retired' LOOP
    IF verifiers ->> needed.name IS NULL THEN
      RAISE USING ERRCODE = 'P0S01', MESSAGE = format('the data is encrypted with the key "%s", which is missing. Add it to `encryption.keys`, or to SYNOD_ENCRYPTION for a command', needed.name);
    ELSIF verifiers ->> needed.name <> needed.verifier THEN
      RAISE USING ERRCODE = 'P0S01', MESSAGE = format('the key "%s" differs from the one that has encrypted the data. Correct it, and give a new key a new name', needed.name);
    END IF;
  END LOOP;
END $$;

-- Guards the application's inserts into the inbox, whose role may have no privilege on the keys.
CREATE OR REPLACE FUNCTION "synod".assert_active(key_name text) RETURNS void LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  active text;
BEGIN
  IF (SELECT coalesce(bool_or(name = key_name AND state = 'active'), key_name = '') FROM "synod".keys) THEN RETURN; END IF;
  SELECT string_agg(name, '" or "' ORDER BY name) INTO active FROM "synod".keys WHERE name <> '' AND state = 'active';
  IF key_name = '' THEN
    RAISE USING ERRCODE = 'P0S01', MESSAGE = format('the schema accepts only encrypted data. Set `encryption.current`, or `current` in SYNOD_ENCRYPTION for a command, to "%s"', active);
  ELSIF EXISTS (SELECT FROM "synod".keys WHERE name = key_name) THEN
    RAISE USING ERRCODE = 'P0S01', MESSAGE = format('the key "%s" has been retired. Set `encryption.current`, or `current` in SYNOD_ENCRYPTION for a command, to "%s"', key_name, active);
  END IF;
  RAISE USING ERRCODE = 'P0S01', MESSAGE = format('the key "%s" is not in use yet. First start a process that runs actors with it as `encryption.current`, or remove `current` from `encryption` or SYNOD_ENCRYPTION', key_name);
END $$;
GRANT EXECUTE ON FUNCTION "synod".assert_active TO PUBLIC;

-- Checks the keys of a process without changing anything, and returns whether its current key is to be added. A process
-- that may not add its key writes with an active one meanwhile, but never in plain text.
CREATE OR REPLACE FUNCTION "synod".admit_key(verifiers jsonb, key_name text, may_add boolean) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  other text;
BEGIN
  PERFORM "synod".check_keys(verifiers);
  IF key_name = '' OR EXISTS (SELECT FROM "synod".keys WHERE name = key_name)
    OR NOT (may_add OR EXISTS (SELECT FROM "synod".keys)) THEN
    PERFORM "synod".assert_active(key_name);
    RETURN false;
  END IF;
  SELECT
      CASE WHEN d.id IS NULL THEN 'a process with an earlier release' ELSE format('the process %s on %s', d.pid, d.host) END
    INTO other FROM "synod".members m LEFT JOIN "synod".member_details d USING (id)
    WHERE m.expires_at > clock_timestamp() AND d.verifiers ->> key_name IS DISTINCT FROM admit_key.verifiers ->> key_name LIMIT 1;
  IF FOUND AND may_add THEN
    RAISE USING ERRCODE = 'P0S01', MESSAGE = format('the key "%s" cannot be current yet, because %s lacks it or has another key of that name. First deploy the key to every process and client', key_name, other);
  END IF;
  RETURN may_add;
END $$;

-- Prepares for writes with a key. The lock keeps other processes from being admitted until the transaction ends.
CREATE OR REPLACE FUNCTION "synod".use_key(verifiers jsonb, key_name text, may_add boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  LOCK "synod".keys IN EXCLUSIVE MODE;
  IF "synod".admit_key(verifiers, key_name, may_add) THEN
    INSERT INTO "synod".keys SELECT '' WHERE NOT EXISTS (SELECT FROM "synod".keys) AND (
      EXISTS (SELECT FROM "synod".members) OR EXISTS (SELECT FROM "synod".records) OR EXISTS (SELECT FROM "synod".inbox));
    INSERT INTO "synod".keys VALUES (key_name, verifiers ->> key_name);
  END IF;
END $$;

-- Ensures that nothing is written with another key from now on.
CREATE OR REPLACE PROCEDURE "synod".retire_keys(verifiers jsonb, kept text) LANGUAGE plpgsql AS $$
DECLARE
  other text;
BEGIN
  COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  PERFORM "synod".configure(true);
  PERFORM "synod".use_key(verifiers, kept, true);
  SELECT
      CASE WHEN d.id IS NULL THEN 'a process with an earlier release' ELSE format('the process %s on %s', d.pid, d.host) END
    INTO other FROM "synod".members m LEFT JOIN "synod".member_details d USING (id)
    WHERE m.expires_at > clock_timestamp() AND d.current_key IS DISTINCT FROM kept LIMIT 1;
  IF FOUND THEN
    RAISE USING ERRCODE = 'P0S01', MESSAGE = format('the key "%s" is not current in %s. First deploy it as `encryption.current` to every process and client', kept, other);
  END IF;
  UPDATE "synod".keys SET state = 'retiring' WHERE name <> kept AND state = 'active';
  -- A process without a lease may have another key, and could still commit to a shard that no other process has claimed.
  UPDATE "synod".shards s SET owner = NULL, token = NULL
  WHERE owner IS NOT NULL AND NOT EXISTS (SELECT FROM "synod".members WHERE id = s.owner AND expires_at > clock_timestamp());
  COMMIT;
END $$;

-- Replaces the records or inbox rows whose values still have these hashes. A commit of the shard would fail to delete a
-- row that is being replaced, so the two take turns. The caller begins the transaction, to lift the statement timeout.
CREATE OR REPLACE PROCEDURE "synod".rewrite(
  shard_number integer, record_keys bytea[], inbox_ids bigint[], hashes bytea[], replacements bytea[]
) LANGUAGE plpgsql AS $$
DECLARE
  item record;
BEGIN
  PERFORM "synod".configure(true);
  PERFORM FROM "synod".shards WHERE shard = shard_number FOR UPDATE;
  FOR item IN SELECT * FROM unnest(record_keys, inbox_ids, hashes, replacements) i (key, id, hash, value) LOOP
    IF item.id IS NULL THEN
      UPDATE "synod".records SET value = item.value WHERE shard = shard_number AND key = item.key AND sha256(value) = item.hash;
    ELSE
      UPDATE "synod".inbox SET operation = item.value WHERE shard = shard_number AND id = item.id AND sha256(operation) = item.hash;
    END IF;
  END LOOP;
END $$;

-- Each row is JSON in UTF-8, because a parameter of the type text could fail to convert. A row without a status deletes
-- its actor, and one without attributes keeps them. A row that is rejected loses its attributes, which follow a line
-- feed, and then its value, which follows a tab. Unlike a warning, an INFO keeps the row out of the server's log.
CREATE OR REPLACE FUNCTION "synod".put_actors(changes bytea[], attempt integer) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  WITH given AS MATERIALIZED (
    SELECT convert_from(c, 'UTF8')::jsonb AS r FROM unnest(changes) c
  ), deleted AS (
    DELETE FROM "synod".actors WHERE ctid = ANY (array(
      SELECT (SELECT ctid FROM "synod".actors WHERE machine = r ->> 0 AND id = r ->> 1) FROM given WHERE r -> 2 IS NULL))
  )
  INSERT INTO "synod".actors AS a (machine, id, status, value, attributes, entered_at)
  SELECT r ->> 0, r ->> 1, r ->> 2, nullif(r -> 4, 'null'), r -> 5, to_timestamp((r -> 3)::float8 / 1000)
  FROM given WHERE r -> 2 IS NOT NULL
  ON CONFLICT (machine, id) DO UPDATE
  SET status = excluded.status, value = excluded.value, entered_at = excluded.entered_at,
    attributes = coalesce(excluded.attributes, a.attributes)
  WHERE (a.status, a.value, a.entered_at, a.attributes)
    IS DISTINCT FROM (excluded.status, excluded.value, excluded.entered_at, coalesce(excluded.attributes, a.attributes));
EXCEPTION WHEN data_exception OR program_limit_exceeded OR integrity_constraint_violation OR cardinality_violation OR feature_not_supported OR plpgsql_error THEN
  IF cardinality(changes) > 1 THEN
    PERFORM "synod".put_actors(changes[:cardinality(changes) / 2], 0);
    PERFORM "synod".put_actors(changes[cardinality(changes) / 2 + 1:], 0);
  ELSIF attempt = 0 THEN
    RAISE INFO USING ERRCODE = 'P0S90', MESSAGE = SQLERRM, DETAIL = encode(changes[1], 'base64');
    PERFORM "synod".put_actors(ARRAY[substring(changes[1] FOR position(decode('0a', 'hex') IN changes[1])) || ',null]'::bytea], 1);
  ELSIF attempt = 1 THEN
    PERFORM "synod".put_actors(ARRAY[substring(changes[1] FOR position(decode('09', 'hex') IN changes[1])) || ',null,null]'::bytea], 2);
  END IF;
END $$;

-- For applications: sends an event, unless the actor has accepted one with this key. NULL is no key.
CREATE OR REPLACE FUNCTION "synod".send(machine text, id text, event jsonb, idempotency_key text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF idempotency_key IS NULL THEN
    PERFORM "synod".send(machine, id, event);
  ELSIF jsonb_typeof(event -> 'type') IS DISTINCT FROM 'string' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'event: expected an object with a "type" (SYNOD_BAD_OPTION)';
  ELSIF octet_length(convert_to(idempotency_key, 'UTF8')) NOT BETWEEN 1 AND 512 THEN
    RAISE invalid_parameter_value USING MESSAGE =
      'idempotency_key: expected a string of 1 to 512 bytes in UTF-8 (SYNOD_BAD_OPTION)';
  ELSE
    PERFORM "synod".enqueue('keyed', machine, id, jsonb_build_array(idempotency_key, event)::text);
  END IF;
END $$;

-- The argument result holds the details of the member as JSON. An earlier release passes NULL.
CREATE OR REPLACE PROCEDURE "synod".renew(
  shard_count integer, member_id text, release_id text, machine_names text[], is_joining boolean, leaving boolean,
  lease_ms float8,
  surrendered_tokens text[], claimed_shards integer[], claimed_runs bigint[], claimed_tokens text[], INOUT result text
) LANGUAGE plpgsql AS $$
DECLARE
  details jsonb := result;
  has_lease boolean;
BEGIN
  COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  PERFORM "synod".configure(true);
  IF shard_count <> (SELECT count(*) FROM "synod".shards) THEN
    RAISE invalid_schema_definition USING MESSAGE = format('the schema no longer has %s shards', shard_count);
  END IF;
  has_lease := lease_ms = 0 OR EXISTS (SELECT FROM "synod".members WHERE id = member_id AND expires_at > clock_timestamp());
  IF details IS NULL AND NOT has_lease THEN
    PERFORM "synod".use_key('{}', '', false);
    IF release_id IS NOT NULL AND (SELECT epoch FROM "synod".actor_table) IS NOT NULL THEN
      RAISE invalid_schema_definition USING MESSAGE = 'this release of Synod cannot maintain the table of actors. Upgrade it';
    END IF;
  ELSIF details IS NOT NULL AND lease_ms > 0
    AND NOT (has_lease AND EXISTS (SELECT FROM "synod".member_details WHERE id = member_id)) THEN
    PERFORM "synod".use_key(details -> 'verifiers', details ->> 'current', release_id IS NOT NULL);
    INSERT INTO "synod".member_details
    VALUES (member_id, details ->> 'host', (details -> 'pid')::integer, details -> 'verifiers', details ->> 'current',
      (details -> 'actorTable')::boolean)
    ON CONFLICT DO NOTHING;
  END IF;
  IF release_id IS NOT NULL AND NOT EXISTS (SELECT FROM "synod".members WHERE id = member_id) THEN
    INSERT INTO "synod".releases SELECT release_id, coalesce(max(rank), 0) + 1, machine_names FROM "synod".releases
    ON CONFLICT (id) DO UPDATE SET rank = excluded.rank WHERE is_joining;
    DELETE FROM "synod".releases WHERE id IN (
      SELECT id FROM "synod".releases r
      WHERE rank < (SELECT max(rank) - 100 FROM "synod".releases)
        AND id <> release_id AND NOT EXISTS (SELECT FROM "synod".members WHERE release = r.id)
      FOR UPDATE SKIP LOCKED);
  END IF;
  INSERT INTO "synod".members VALUES (member_id, release_id, leaving, clock_timestamp() + lease_ms * interval '1 ms')
  ON CONFLICT (id) DO UPDATE SET is_leaving = excluded.is_leaving, expires_at = excluded.expires_at;

  UPDATE "synod".shards SET owner = NULL, token = NULL
  WHERE token = ANY (surrendered_tokens) OR (lease_ms = 0 AND owner = member_id);
  UPDATE "synod".shards s
  SET owner = member_id, token = c.token, sequence = s.sequence + 1,
    run = greatest(s.run + 1, floor(extract(epoch FROM clock_timestamp()) * 1000))
  FROM (
    SELECT c.shard, c.token FROM unnest(claimed_shards, claimed_runs, claimed_tokens) c (shard, run, token)
    JOIN "synod".shards s USING (shard, run)
    WHERE s.owner = member_id
      OR NOT EXISTS (SELECT FROM "synod".members WHERE id = s.owner AND expires_at > clock_timestamp())
    FOR UPDATE OF s SKIP LOCKED
  ) c
  WHERE s.shard = c.shard;
  -- A process of an earlier release may return after a stall. It would let later starts overtake a deletion.
  IF details IS NULL THEN
    UPDATE "synod".shards s SET owner = NULL, token = NULL
    WHERE owner = member_id AND (SELECT true FROM "synod".inbox i WHERE i.shard = s.shard AND kind = 'delete' LIMIT 1);
  END IF;

  DELETE FROM "synod".members
  WHERE id IN (SELECT id FROM "synod".members WHERE expires_at <= clock_timestamp() FOR UPDATE SKIP LOCKED);
  IF FOUND THEN
    DELETE FROM "synod".parcels WHERE (receiver, id) IN (
      SELECT receiver, id FROM "synod".parcels WHERE receiver NOT IN (SELECT id FROM "synod".members) FOR UPDATE SKIP LOCKED);
    DELETE FROM "synod".member_details WHERE id IN (
      SELECT id FROM "synod".member_details WHERE id NOT IN (SELECT id FROM "synod".members) FOR UPDATE SKIP LOCKED);
  END IF;

  result := json_build_object(
    'isEncrypted', (SELECT bool_and(name <> '' OR state = 'retired') FROM "synod".keys) IS TRUE,
    'keyName', (
      SELECT CASE WHEN details ->> 'current' = '' OR bool_or(name = details ->> 'current') THEN details ->> 'current'
        ELSE coalesce(max(name) FILTER (WHERE state = 'active'), details ->> 'current') END
      FROM "synod".keys),
    'actorTable', (SELECT json_build_object('epoch', epoch, 'filled', filled_shards) FROM "synod".actor_table WHERE epoch IS NOT NULL),
    'members', (
      SELECT coalesce(json_agg(json_build_object(
        'id', m.id, 'release', m.release, 'rank', r.rank, 'isLeaving', m.is_leaving) ORDER BY m.id), '[]')
      FROM "synod".members m LEFT JOIN "synod".releases r ON r.id = m.release
      WHERE m.expires_at > clock_timestamp()),
    'shards', (
      SELECT json_agg(json_build_object('owner', owner, 'token', token, 'run', run, 'sequence', sequence) ORDER BY shard)
      FROM "synod".shards));
  COMMIT;
END $$;

-- A commit that has landed before passes the fence and is written again, so that the call waits for the standbys.
CREATE OR REPLACE PROCEDURE "synod".write(
  fence_shards integer[], fence_tokens text[], sequences_before bigint[], sequences_after bigint[],
  put_shards integer[], put_keys bytea[], put_values bytea[], deleted_shards integer[], deleted_keys bytea[],
  delivered_shards integer[], delivered_ids bigint[],
  table_epoch bigint, row_shards integer[], actor_rows bytea[], done_shards integer[], INOUT accepted integer[]
) LANGUAGE plpgsql AS $$
DECLARE
  without_rows integer[] := '{}';
  filled integer;
BEGIN
  COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  PERFORM "synod".configure(true);
  -- A crash can undo an asynchronous commit of the application after a shard has read its rows.
  IF cardinality(delivered_ids) > 0 THEN
    without_rows := array(
      SELECT DISTINCT d.shard FROM unnest(delivered_shards, delivered_ids) d (shard, id)
      WHERE (SELECT ctid FROM "synod".inbox i WHERE i.shard = d.shard AND i.id = d.id) IS NULL);
  END IF;
  WITH fences AS (
    SELECT * FROM unnest(fence_shards, fence_tokens, sequences_before, sequences_after) f (shard, token, before, after)
  ), advanced AS (
    UPDATE "synod".shards s SET sequence = f.after FROM fences f
    WHERE f.after > f.before AND s.shard = f.shard AND s.token = f.token
      AND (s.sequence = f.after OR (s.sequence = f.before AND f.shard <> ALL (without_rows)))
    RETURNING s.shard
  )
  SELECT array(
    SELECT shard FROM advanced
    UNION ALL
    SELECT s.shard FROM fences f JOIN "synod".shards s USING (shard, token)
    WHERE f.after = f.before AND s.sequence = f.before
  ) INTO accepted;

  IF cardinality(deleted_keys) > 0 THEN
    DELETE FROM "synod".records WHERE ctid = ANY (array(
      SELECT (SELECT ctid FROM "synod".records r WHERE r.shard = d.shard AND r.key = d.key)
      FROM unnest(deleted_shards, deleted_keys) d (shard, key) WHERE d.shard = ANY (accepted)));
  END IF;
  IF cardinality(put_keys) > 0 THEN
    INSERT INTO "synod".records
    SELECT * FROM unnest(put_shards, put_keys, put_values) p (shard, key, value) WHERE p.shard = ANY (accepted)
    ON CONFLICT (shard, key) DO UPDATE SET value = excluded.value;
  END IF;
  IF cardinality(delivered_ids) > 0 THEN
    DELETE FROM "synod".inbox WHERE ctid = ANY (array(
      SELECT (SELECT ctid FROM "synod".inbox i WHERE i.shard = d.shard AND i.id = d.id)
      FROM unnest(delivered_shards, delivered_ids) d (shard, id) WHERE d.shard = ANY (accepted)));
  END IF;
  IF table_epoch IS NOT NULL THEN
    IF table_epoch = (SELECT epoch FROM "synod".actor_table) THEN
      PERFORM "synod".put_actors(array(SELECT r FROM unnest(row_shards, actor_rows) c (shard, r) WHERE shard = ANY (accepted)), 0);
    END IF;
    FOREACH filled IN ARRAY done_shards LOOP
      UPDATE "synod".actor_table
      SET filled_shards = filled_shards || filled, is_complete = cardinality(filled_shards) + 1 = (SELECT shards FROM "synod".settings)
      WHERE epoch = table_epoch AND filled = ANY (accepted) AND filled <> ALL (filled_shards);
    END LOOP;
  END IF;
  COMMIT;
END $$;

-- Each received parcel is preceded by its length. The notification only wakes a receiver. The argument inbox_rows
-- says which kinds of rows the process knows. For an earlier release, each inbox ends before its first keyed row.
-- If such a process meets a deletion, it gets no inboxes, until its next renewal takes that shard away.
CREATE OR REPLACE PROCEDURE "synod".exchange(
  member_id text, receivers text[], payloads bytea[], inbox_shards integer[],
  INOUT received bytea, INOUT has_more boolean, INOUT inbox_rows text
) LANGUAGE plpgsql AS $$
DECLARE
  knows_keys boolean := inbox_rows IS NOT NULL;
  knows_deletions boolean := knows_keys AND inbox_rows <> 'knows keys';
BEGIN
  inbox_rows := NULL;
  COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  PERFORM "synod".configure(false);
  IF cardinality(receivers) > 0 THEN
    INSERT INTO "synod".parcels (receiver, payload)
    SELECT * FROM unnest(receivers, payloads) p (receiver, payload)
    WHERE EXISTS (SELECT FROM "synod".members WHERE id = p.receiver);
    PERFORM pg_notify(receiver, '') FROM unnest(receivers) receiver;
  END IF;

  WITH oldest AS (
    SELECT id, sum(size) OVER (ORDER BY id) - size AS size_before
    FROM (
      SELECT id, length(payload) AS size FROM "synod".parcels WHERE receiver = member_id ORDER BY id LIMIT 64
    ) p
  ), taken AS (
    DELETE FROM "synod".parcels
    WHERE receiver = member_id AND id = ANY (array(SELECT id FROM oldest WHERE size_before < 16777216))
    RETURNING id, payload
  )
  SELECT string_agg(int4send(length(payload)) || payload, '' ORDER BY id),
    count(*) = 64 OR coalesce(sum(length(payload)), 0) >= 16777216
  INTO received, has_more FROM taken;

  IF cardinality(inbox_shards) > 0 THEN
    SELECT coalesce(json_agg(i ORDER BY id), '[]') INTO inbox_rows FROM (
      SELECT id, shard, size, encode(operation, 'base64') AS operation, machine, actor, json_text AS "json", CASE
        WHEN kind = 'delete' AND NOT knows_deletions THEN kind
        WHEN operation IS NOT NULL THEN 'packed'
        WHEN kind = 'start' AND NOT EXISTS (
          SELECT FROM "synod".members m JOIN "synod".releases r ON r.id = m.release WHERE machine = ANY (r.machines)
        ) THEN 'unknown'
        ELSE kind
      END AS kind
      FROM (
        SELECT *, sum(size) OVER earlier - size AS size_before, bool_or(kind = 'keyed' AND NOT knows_keys) OVER earlier AS is_withheld
        FROM unnest(inbox_shards) wanted, LATERAL (
          SELECT *, coalesce(length(operation), octet_length(json_text), 0) AS size
          FROM "synod".inbox WHERE shard = wanted ORDER BY id LIMIT 256
        ) i
        WINDOW earlier AS (PARTITION BY shard ORDER BY id)
      ) i
      WHERE size_before < 1048576 AND is_withheld IS NOT TRUE
    ) i
    -- Once the member's lease has been removed, even its own machines would look unknown.
    HAVING EXISTS (SELECT FROM "synod".members WHERE id = member_id)
      AND (knows_deletions OR bool_or(kind = 'delete') IS NOT TRUE);
  END IF;
  COMMIT;
END $$;

DELETE FROM synod.shards;
INSERT INTO synod.inbox OVERRIDING SYSTEM VALUE VALUES (0, 1, '\x94a57374617274a87265636f72646572a5696e626f78c405c191d40000', NULL, NULL, NULL, NULL);
INSERT INTO synod.inbox OVERRIDING SYSTEM VALUE VALUES (0, 2, NULL, 'send', 'recorder', 'inbox', '{"text": "json", "type": "record"}');
INSERT INTO synod.records VALUES (0, '\x026163746f720002636f6d70616e7900026100', '\xd4724097a8736e617073686f74a674696d657273a96c6173744368696c64a96c61737454696d6572a86368696c6472656ea776657273696f6ea56475654d73d4724197a6737461747573a66f7574707574a56572726f72a576616c7565ac686973746f727956616c7565a7636f6e74657874a86368696c6472656ea6616374697665d40000d40000d472429042d4724394a87061796d656e7473a66563686f6573aa6465706172746d656e74a7737061776e65649000d4540093a7636f6d70616e79a161aa6465706172746d656e74d4540093a7636f6d70616e79a161ac783a362e6978377779333368d4724496aa6465706172746d656e74a56e616d6564ab312e286d616368696e6529a46563686fac783a362e6978377779333368ac783a372e6978377779333368d4724594a8736e617073686f74a3737263a873797374656d4964ac73796e63536e617073686f7441a6616374697665d40000d400004242d4724691a5636f756e7401d4724791ab302e286d616368696e652945d4724894a6737461747573a66f7574707574a56572726f72a5696e707574a6616374697665d40000d40000a66e6573746564a3706179d40000c2aa6465706172746d656e74d40000d400004548a6616374697665d40000d40000a56e616d6564a3706179d40000c24548a6616374697665d40000d40000a7696e766f6b6564a3706179d40000c24548a6616374697665d40000d40000d40000a46563686fd40000c24548a6616374697665d40000d40000a7737061776e2d31a3706179d40000d400004548a6616374697665d40000d40000ac737061776e4368696c642d31a3706179d40000c2900700979291aa6465706172746d656e74019292aa6465706172746d656e74ab302e286d616368696e6529029291a56e616d6564039291ab312e286d616368696e6529049291a46563686f059291ac783a362e6978377779333368069291ac783a372e697837777933336807d4000000');
INSERT INTO synod.records VALUES (0, '\x026163746f7200027265636f726465720002646f6e6500', '\xd4724095a8736e617073686f74a674696d657273a96c6173744368696c64a96c61737454696d6572a776657273696f6ed4724197a6737461747573a576616c7565a7636f6e74657874a66f7574707574a56572726f72a86368696c6472656eac686973746f727956616c7565a4646f6e65a866696e6973686564d4724292a36c6f67a47065657291a86f6e6c79206f6c64d4000091a86f6e6c79206f6c64d40000d472439043900000d40000');
INSERT INTO synod.records VALUES (0, '\x026163746f7200027265636f72646572000272656d696e64656400', '\x93c0a46f70656ed4724092a36c6f67a47065657290d40000');
INSERT INTO synod.records VALUES (0, '\x026163746f7200027265636f726465720002726967687400', '\x93c0a46f70656ed4724092a36c6f67a47065657292b061636b6e6f776c6564676564206f6c64ac7265636569766564206f6c64d4540092a87265636f72646572a46c656674');
INSERT INTO synod.records VALUES (0, '\x026163746f7200027265636f7264657200027761746368656400', '\xd4724096a8736e617073686f74a674696d657273a96c6173744368696c64a96c61737454696d6572a776657273696f6ea9776174636865644279d4724197a6737461747573a576616c7565a7636f6e74657874a66f7574707574a56572726f72a86368696c6472656eac686973746f727956616c7565a6616374697665a46f70656ed4724292a36c6f67a47065657290d40000d40000d40000d472439043900000d4000091d4540092a86f62736572766572a161');
INSERT INTO synod.records VALUES (0, '\x0264756500010000000000000002636f6d70616e7900026100', '\x');
INSERT INTO synod.records VALUES (1, '\x026163746f7200026172636869766500026100', '\x93c0d4724090d4724196a36d6170a464617465a3626967a6627566666572a56572726f72a7746f756368657382a1610102d4730091a162d6ff00015180d84200000000000000400000000000000000c40300ff10d4550096a9547970654572726f72a86261642063617264b3547970654572726f723a206261642063617264d40000d40000d4724291a4636f6465a6455f4341524400');
INSERT INTO synod.records VALUES (1, '\x026163746f720002636f757269657200026200', '\xd4724097a8736e617073686f74a674696d657273a96c6173744368696c64a96c61737454696d6572a86368696c6472656ea776657273696f6ea56475654d73d4724197a6737461747573a66f7574707574a56572726f72a576616c7565ac686973746f727956616c7565a7636f6e74657874a86368696c6472656ea6616374697665d40000d40000d472429042d4724391a7726573756c747390d4724491ab302e286d616368696e6529d4724594a8736e617073686f74a3737263a873797374656d4964ac73796e63536e617073686f74d4724694a6737461747573a66f7574707574a56572726f72a5696e707574a6616374697665d40000d40000d40000a764656c69766572d40000c2900100919291ab302e286d616368696e652901d4000000');
INSERT INTO synod.records VALUES (1, '\x026163746f720002666f726d00026100', '\x93c0d4724090d4724192a7746f7563686573a56572726f7200d4550096a54572726f72a7696e76616c6964ae4572726f723a20696e76616c6964d40000d4724291a5656d61696cab697320726571756972656440');
INSERT INTO synod.records VALUES (1, '\x026163746f7200026f6273657276657200026100', '\x93c0d4724090d4724191a4656e647390');
INSERT INTO synod.records VALUES (1, '\x026163746f7200027265636f7264657200026275737900', '\x93c0a46f70656ed4724092a36c6f67a47065657291a96669727374206f6c64d40000');
INSERT INTO synod.records VALUES (1, '\x026163746f7200027265636f7264657200026661696c656400', '\xd4724093a776657273696f6ea8736e617073686f74a674696d657273d40000d4724197a6737461747573a576616c7565a7636f6e74657874a66f7574707574a56572726f72a86368696c6472656eac686973746f727956616c7565a56572726f72a46f70656ed4724292a36c6f67a47065657290d40000d40000d4550096aa52616e67654572726f72ac6f7574206f662073746f636bb852616e67654572726f723a206f7574206f662073746f636bd40000d40000d4724390434390');
INSERT INTO synod.records VALUES (1, '\x026163746f7200027265636f7264657200026c65667400', '\x93c0a46f70656ed4724092a36c6f67a47065657290d4540092a87265636f72646572a57269676874');
INSERT INTO synod.records VALUES (1, '\x026163746f7200027265636f72646572000273746f7070656400', '\x93c0a46f70656ed4724092a36c6f67a47065657290d40000');
INSERT INTO synod.records VALUES (1, '\x026163746f72000272656d696e64657200026100', '\xd4724096a8736e617073686f74a674696d657273a96c6173744368696c64a96c61737454696d6572a776657273696f6ea56475654d73d4724197a6737461747573a576616c7565a7636f6e74657874a66f7574707574a56572726f72a86368696c6472656eac686973746f727956616c7565a6616374697665d4724290d4724392a470656572a56669726564d4540092a87265636f72646572a872656d696e64656490d40000d40000424292d4724497a6736f75726365a6746172676574a26964a56576656e74a56475654d73a66e756d626572ab6973466f72676f7474656e90d4540092a872656d696e646572a161be7873746174652e61667465722e333630303030302e286d616368696e6529d4724591a474797065be7873746174652e61667465722e333630303030302e286d616368696e6529cb4275941ff5ece00001c24490d4540092a872656d696e646572a161d9247873746174652e61667465722e363330373230303030303030302e286d616368696e652945d9247873746174652e61667465722e363330373230303030303030302e286d616368696e6529cb429c5710cb41380002c20002d40000cb4275941ff5ece000');
INSERT INTO synod.records VALUES (1, '\x0264756500010000000000000002636f757269657200026200', '\x');
INSERT INTO synod.records VALUES (1, '\x02647565000100015941ff5ece0272656d696e64657200026100', '\x');
INSERT INTO synod.records VALUES (0, '\x02666f72776172640002726573746f726564000100000000000001', '\x95a4706f7374a87265636f72646572a57269676874c41dc197fa0002a474797065a474657874a67265636f7264a6756e73656e7490');
INSERT INTO synod.records VALUES (0, '\x027265706f7274656400', '\x00');
INSERT INTO synod.records VALUES (0, '\x02696e646578656400', '\xde0003a372756e00a769734275696c74c2a8706f736974696f6e91a56163746f72');
INSERT INTO synod.records VALUES (1, '\x026d61696c626f78000100000000000001', '\x9396a76f7574636f6d65a7636f7572696572a162c450c199fa0003a474797065a66f7574707574a76163746f724964bd7873746174652e646f6e652e6163746f722e302e286d616368696e6529ac7265736f6c766564206f6c64ab302e286d616368696e65299000d40000a0');
INSERT INTO synod.records VALUES (1, '\x026d61696c626f78000100000000000002', '\x9395a4706f7374a87265636f72646572a462757379c410c195fa0001a474797065a5626c6f636b90d40000a0');
INSERT INTO synod.records VALUES (1, '\x026d61696c626f78000100000000000003', '\x9395a4706f7374a87265636f72646572a462757379c41dc197fa0002a474797065a474657874a67265636f7264a67365636f6e6490d40000a0');
INSERT INTO synod.records VALUES (1, '\x026d61696c626f78000100000000000004', '\x9394a57374617274a87265636f72646572a773746172746564c41ac198fa0001a470656572ed02a87265636f72646572a462757379d40000a0');
INSERT INTO synod.records VALUES (1, '\x026d61696c626f78000100000000000005', '\x9395a4706f7374a87265636f72646572a773746172746564c41cc197fa0002a474797065a474657874a67265636f7264a5666972737490d40000a0');
INSERT INTO synod.records VALUES (1, '\x026d61696c626f78000100000000000006', '\x9393a473746f70a87265636f72646572a773746f70706564d40000a0');
INSERT INTO synod.records VALUES (1, '\x026d61696c626f78000100000000000007', '\x9395a4706f7374a87265636f72646572a462757379c41cc197fa0002a474797065a474657874a67265636f7264a5746869726490d40000a0');
INSERT INTO synod.records VALUES (1, '\x02666f72776172640002726573746f726564000100000000000001', '\x95a4706f7374a87265636f72646572a46c656674c41cc197fa0002a474797065a474657874a67265636f7264a57265706c7990');
INSERT INTO synod.records VALUES (1, '\x027265706f7274656400', '\x00');
INSERT INTO synod.records VALUES (1, '\x02696e646578656400', '\xde0003a372756e00a769734275696c74c2a8706f736974696f6e91a56163746f72');
INSERT INTO synod.shards VALUES (0, NULL, NULL, 0, 0);
INSERT INTO synod.shards VALUES (1, NULL, NULL, 0, 0);
SELECT pg_catalog.setval('synod.inbox_id_seq', 2, true);
