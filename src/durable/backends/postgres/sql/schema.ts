import { OLDEST_PEER, STORED_LEVEL } from '../../../messages/features.ts';
import { actorRoutines, actorTables, writeActors } from '../actor-table/schema.ts';
import { keyRoutines, keyTables } from '../encryption/schema.ts';
import { OLD_RELEASE_CAUSE, OLD_RELEASE_REMEDY } from '../errors.ts';
import { inboxAdditions, readEmptyInboxesSql, readInboxesSql } from './read-inboxes.ts';

/*
 * The tables and routines of the schema. They are stored data: a change needs a new version or a new revision.
 * Version 2 has those of version 1, and only says that the records may have data format 8. Version 3 adds idempotency
 * keys. Version 4 adds encryption, the table of actors and the view of processes. No version changes a table or drops a
 * routine, so a migration keeps all privileges, blocks no transaction, and lets running processes continue.
 *
 * A release rejects a later version, but ignores a later revision. So a change that only adds is a revision, and must
 * keep the routines' signatures and their results for earlier callers. Processes must also run without it, because their
 * role may not own the schema. Revision 1 adds the time of each inbox row, makes `write` check its deletions, and makes
 * `renew` check the version. Revision 2 adds the version of Synod to the view of processes. Revision 3 makes `exchange`
 * return its time even if the inboxes are empty. Revision 4 makes `renew` check the version for clients too, and drops
 * the branches for releases that can no longer join. Revision 5 lets `exchange` read the machines of an inbox in turn, and
 * gives each row a place that never decreases. Revision 6 adds the id by which backups recognize the schema.
 *
 * A version above 4 has the tables of version 4, and is the feature level that the data needs. A future incompatible schema
 * must therefore also take its version from the feature levels.
 *
 * Every write is a call of a procedure that commits by itself. The server therefore never waits for a client while it
 * holds a lock, not even for the last message of the extended protocol. Nothing relies on the state of a session, which
 * a pooler would not keep.
 */

export const SCHEMA_VERSION: number = STORED_LEVEL;
export const SCHEMA_REVISION = 6;
/** The last version that has added tables. */
export const TABLES_VERSION = 4;

/** The SQLSTATE with which a migration fails while an old process has a lease, and afterwards the renewal of that lease. */
export const OLD_RELEASE_ERROR = 'P0S02';

/** While a revision waits for the lock on a table, all other users of that table wait behind it. */
const REVISION_LOCK_TIMEOUT = '500ms';

/** The size limit of the JSON that `send` and `start` accept. Its packed form then fits into a record. */
const JSON_BYTES_MAX = 4 * 1024 * 1024;
/** The most parcels that one exchange returns. The first may exceed the size. */
const PARCELS = { countMax: 64, bytesMax: 16 * 1024 * 1024 };

/**
 * A request that waits for a lock gives up, because its sender would repeat it on a new connection, and the waiting
 * ones would use up all connections. Plans are cached, and must still be good when a small table has grown.
 * Only a warning reveals that a commit has stopped waiting for the synchronous standbys.
 */
const SETTINGS = Object.entries({
  client_min_messages: 'warning',
  lock_timeout: '2s',
  plan_cache_mode: 'force_generic_plan',
  enable_seqscan: 'off',
  enable_bitmapscan: 'off',
  enable_hashjoin: 'off',
  enable_mergejoin: 'off',
  jit: 'off',
});

/** Returns the schema's name as an SQL identifier. The name has been validated. */
export function quoted(schema: string): string {
  return `"${schema}"`;
}

/** Returns an SQL expression for the feature level of a member. See `levelOf`. */
function levelSql(release: string, member: string): string {
  return `('0' || split_part(coalesce(${release}, ${member}), '.', 2))::integer`;
}

/**
 * Returns a query for the `id`, `name` and `expires_at` of the members that have a lease, and are too old for this release.
 * @param hasDetails False for a schema before version 4. Before revision 2, the details lack the version.
 */
export function oldMembersSql(s: string, hasDetails: boolean): string {
  const described = `(SELECT format('with the pid %s on %s (%s)', d.pid, d.host, coalesce(to_jsonb(d) ->> 'version', 'unknown version'))
    FROM ${s}.member_details d WHERE d.id = m.id)`;
  return `SELECT id, expires_at, CASE WHEN release IS NULL THEN 'the client ' ELSE 'the worker ' END
    || coalesce(${hasDetails ? described : 'NULL'}, 'with the id ' || id) AS name
  FROM ${s}.members m WHERE expires_at > clock_timestamp() AND ${levelSql('release', 'id')} < ${OLDEST_PEER.level}`;
}

/** Returns the SQL that creates the schema. Run it in one transaction. */
export function schemaSql(schema: string, shards: number): string {
  const name = quoted(schema);
  return `-- Synod's schema, version ${SCHEMA_VERSION}. Run it in one transaction.

-- Unlike IF NOT EXISTS, this needs no privilege on the database if the schema exists.
DO $$ BEGIN IF to_regnamespace('${name}') IS NULL THEN CREATE SCHEMA ${name}; END IF; END $$;

${[tables(name, shards), forApplications(name), forMembers(name), additions(name), revisions(name)].join('\n')}`;
}

/** Returns the SQL that brings a schema to the current version and revision. It does nothing to a later one. */
export function migrationSql(schema: string): string {
  return `-- This is one statement, so that a failure changes nothing.
DO $upgrade$ BEGIN
${versionSql(schema)}
${revisionSql(schema)}END $upgrade$;
`;
}

/**
 * Returns the SQL that migrates a schema of an earlier version. It does nothing otherwise, and fails without an effect while an
 * old process has a lease.
 * @param check A statement that needs the new tables, and can make the migration fail too.
 */
export function versionSql(schema: string, check = ''): string {
  const name = quoted(schema);
  return `-- Migrates Synod's schema to version ${SCHEMA_VERSION}.
DO $migration$ DECLARE command text; stored integer; old_members text; lease_s integer; BEGIN
SELECT version INTO stored FROM ${name}.settings WHERE version < ${SCHEMA_VERSION} FOR UPDATE;
IF NOT FOUND THEN RETURN; END IF;
IF stored < ${TABLES_VERSION} THEN

${additions(name)}
${inheritPrivileges(name)}
END IF;
${check && `EXECUTE $check$ ${check} $check$;`}
-- A renewal either precedes this lock, or sees the new version. It takes its other locks first too.
LOCK ${name}.members IN SHARE MODE;
SELECT string_agg(name, ', ' ORDER BY name), ceil(extract(epoch FROM max(expires_at) - clock_timestamp()))
INTO old_members, lease_s FROM (${oldMembersSql(name, true)}) listed;
IF old_members IS NOT NULL THEN
  RAISE USING ERRCODE = '${OLD_RELEASE_ERROR}', MESSAGE = '${OLD_RELEASE_CAUSE}: ' || old_members,
    HINT = '${OLD_RELEASE_REMEDY}',
    DETAIL = format('A process that was killed counts until its lease ends, so wait %s s.', lease_s);
END IF;
UPDATE ${name}.settings SET version = ${SCHEMA_VERSION};
END $migration$;
`;
}

/** Returns the SQL that applies the missing revisions. If a table stays in use, it only warns, and changes nothing. */
export function revisionSql(schema: string): string {
  const name = quoted(schema);
  return `-- Adds revision ${SCHEMA_REVISION} to Synod's schema.
DO $revision$ DECLARE usual_timeout text := current_setting('lock_timeout'); BEGIN
PERFORM set_config('lock_timeout', '${REVISION_LOCK_TIMEOUT}', true);
-- This mode excludes another migration, but no reader or writer.
LOCK ${name}.settings IN SHARE UPDATE EXCLUSIVE MODE;
IF ${lacksRevision(schema)} THEN

${revisions(name)}
${replaceable(name)}
END IF;
PERFORM set_config('lock_timeout', usual_timeout, true);
EXCEPTION WHEN lock_not_available THEN
  RAISE WARNING 'revision ${SCHEMA_REVISION} was not added, because an open transaction uses the schema ${schema}. Run this again';
END $revision$;
`;
}

/** Returns an SQL condition. */
export function lacksRevision(schema: string): string {
  return `${revisionOf(schema)} < ${SCHEMA_REVISION}`;
}

/** Returns an SQL expression. The revision is in a comment, which any role can read, and whose change blocks no query. */
export function revisionOf(schema: string): string {
  const comment = `obj_description('${quoted(schema)}.settings'::regclass, 'pg_class')`;
  return `coalesce(substring(${comment} FROM '^revision ([0-9]+)$')::integer, 0)`;
}

/**
 * Returns the SQL that stores the id by which the schema's backups are recognized. It does nothing if the role does not own
 * the tables. The id is in a comment, for the same reasons as the revision.
 * @param id Defaults to the stored id, or else to a random one.
 */
export function systemIdSql(s: string, id?: string): string {
  const value =
    id === undefined
      ? `coalesce(${systemIdOf(s)}, gen_random_uuid()::text)`
      : `convert_from(decode('${Buffer.from(id).toString('hex')}', 'hex'), 'UTF8')`;
  return `DO $system$ BEGIN
IF (SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = '${s}.releases'::regclass) THEN
  EXECUTE format('COMMENT ON TABLE ${s}.releases IS %L', 'system ' || ${value});
END IF;
END $system$;
`;
}

/** Returns an SQL expression, which is null if the schema has no id. */
export function systemIdOf(s: string): string {
  return `substring(obj_description('${s}.releases'::regclass, 'pg_class') FROM '^system (.+)$')`;
}

/** Returns the changes of all revisions, other than those to routines. Each can be repeated. */
function revisions(s: string): string {
  return `-- A default in the first statement would rewrite the table, and give its rows a wrong time.
ALTER TABLE ${s}.inbox ADD COLUMN IF NOT EXISTS written_at timestamptz;
ALTER TABLE ${s}.inbox ALTER COLUMN written_at SET DEFAULT clock_timestamp();
ALTER TABLE ${s}.member_details ADD COLUMN IF NOT EXISTS version text;
${keepingOptions(`${s}.processes`, processesView(s))}
${inboxAdditions(s)}
${systemIdSql(s)}COMMENT ON TABLE ${s}.settings IS 'revision ${SCHEMA_REVISION}';
`;
}

/** `CREATE OR REPLACE VIEW` keeps the privileges of a view, but resets options such as `security_invoker`. */
function keepingOptions(view: string, replacement: string): string {
  return `DO $view$ DECLARE options text[] := (SELECT reloptions FROM pg_class WHERE oid = to_regclass('${view}')); BEGIN
${replacement}IF options IS NOT NULL THEN EXECUTE 'ALTER VIEW ${view} SET (' || array_to_string(options, ', ') || ')'; END IF;
END $view$;
`;
}

/** Returns what the first version lacks, or has in another form. */
function additions(s: string): string {
  return [
    memberDetails(s),
    keyTables(s),
    actorTables(s),
    keyRoutines(s, begin(s, true)),
    actorRoutines(s),
    replaceable(s),
  ].join('\n');
}

/** Gives the objects that a migration has created the owner and the privileges of the existing ones. */
function inheritPrivileges(s: string): string {
  return `FOR command IN
  WITH objects AS (
    SELECT 'TABLE ' || o.oid::regclass AS name, m.relowner AS owner, m.relacl AS acl FROM pg_class o, pg_class m
    WHERE m.oid = '${s}.records'::regclass AND o.relnamespace = m.relnamespace
      AND o.relname IN ('member_details', 'processes', 'keys', 'actors', 'actor_table')
    UNION ALL
    SELECT 'ROUTINE ' || o.oid::regprocedure, m.proowner, m.proacl FROM pg_proc o, pg_proc m
    WHERE m.oid = '${s}.configure'::regproc AND o.pronamespace = m.pronamespace
      AND o.proname IN ('check_keys', 'assert_active', 'admit_key', 'use_key', 'retire_keys', 'rewrite', 'put_actors', 'write')
  )
  SELECT format('ALTER %s OWNER TO %s', name, owner::regrole) FROM objects WHERE owner <> quote_ident(current_user)::regrole
  UNION ALL
  SELECT format('GRANT %s ON %s TO %s', privilege_type, name, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
  FROM objects, aclexplode(acl) WHERE grantee <> owner
LOOP
  EXECUTE command;
END LOOP;`;
}

function tables(s: string, shards: number): string {
  return `CREATE TABLE ${s}.settings (version integer PRIMARY KEY, shards integer NOT NULL);
INSERT INTO ${s}.settings VALUES (${SCHEMA_VERSION}, ${shards});

-- The versions of the application's code. The one that has joined last has the highest rank.
CREATE TABLE ${s}.releases (id text PRIMARY KEY, rank integer NOT NULL, machines text[] NOT NULL);

-- The processes and their leases. A process without a release runs no actors.
CREATE TABLE ${s}.members (
  id text PRIMARY KEY,
  release text,
  is_leaving boolean NOT NULL,
  expires_at timestamptz NOT NULL
) WITH (fillfactor = 50, vacuum_truncate = false);

CREATE TABLE ${s}.shards (
  shard integer PRIMARY KEY,
  owner text,
  token text,
  run bigint NOT NULL DEFAULT 0,
  sequence bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 10, vacuum_truncate = false);
INSERT INTO ${s}.shards (shard) SELECT generate_series(0, ${shards - 1});

-- The journals of the shards.
CREATE TABLE ${s}.records (
  shard integer,
  key bytea,
  value bytea NOT NULL,
  PRIMARY KEY (shard, key)
) WITH (fillfactor = 80, vacuum_truncate = false);

-- Frames between processes. Their senders repeat them if they are lost. A transaction adds one row for each receiver.
-- An identity column would have an unlogged sequence, which can be unreadable on a promoted standby.
CREATE UNLOGGED TABLE ${s}.parcels (
  receiver text,
  id bigint DEFAULT txid_current(),
  payload bytea NOT NULL,
  PRIMARY KEY (receiver, id)
) WITH (vacuum_truncate = false);

-- Operations from the application's transactions: either packed, or as JSON.
CREATE TABLE ${s}.inbox (
  shard integer,
  id bigint GENERATED ALWAYS AS IDENTITY,
  operation bytea,
  kind text,
  machine text,
  actor text,
  json_text text,
  PRIMARY KEY (shard, id)
) WITH (vacuum_truncate = false);
`;
}

function memberDetails(s: string): string {
  return `-- Where each member runs, and the keys that it has. The name '' stands for no current key.
CREATE TABLE ${s}.member_details (id text PRIMARY KEY, host text, pid integer, verifiers jsonb, current_key text,
  wants_actor_table boolean, version text);

${processesView(s)}`;
}

function processesView(s: string): string {
  return `-- For applications: the processes that have a lease. One without a release runs no actors.
CREATE OR REPLACE VIEW ${s}.processes AS
SELECT m.id, d.host, d.pid, m.release, array(SELECT shard FROM ${s}.shards WHERE owner = m.id ORDER BY shard) AS shards,
  m.is_leaving, m.expires_at AS lease_expires_at, d.version
FROM ${s}.members m LEFT JOIN ${s}.member_details d USING (id) WHERE m.expires_at > clock_timestamp();
`;
}

function forApplications(s: string): string {
  return `-- Places an actor as Synod does: by the FNV-1a hash of the code points of "machine/id".
CREATE FUNCTION ${s}.shard_of(machine text, id text) RETURNS integer LANGUAGE plpgsql STABLE AS $$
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
  RETURN hash % (SELECT shards FROM ${s}.settings);
END $$;

CREATE FUNCTION ${s}.enqueue(kind text, machine text, id text, json_text text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF coalesce(octet_length(machine), 0) NOT BETWEEN 1 AND 1024 THEN
    RAISE invalid_parameter_value USING MESSAGE = 'machine: expected the name of an exported machine (SYNOD_BAD_OPTION)';
  ELSIF coalesce(octet_length(convert_to(id, 'UTF8')), 0) NOT BETWEEN 1 AND 512 THEN
    RAISE invalid_parameter_value USING MESSAGE = 'id: expected a string of 1 to 512 bytes in UTF-8 (SYNOD_BAD_OPTION)';
  ELSIF octet_length(json_text) > ${JSON_BYTES_MAX} THEN
    RAISE program_limit_exceeded USING MESSAGE =
      'the JSON exceeds ${JSON_BYTES_MAX} bytes. Store it in a table, and send its key (SYNOD_RECORD_TOO_LARGE)';
  END IF;
  INSERT INTO ${s}.inbox (shard, kind, machine, actor, json_text)
  VALUES (${s}.shard_of(machine, id), kind, machine, id, json_text);
END $$;

-- Sends an event to an actor if the current transaction commits.
CREATE FUNCTION ${s}.send(machine text, id text, event jsonb) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF jsonb_typeof(event -> 'type') IS DISTINCT FROM 'string' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'event: expected an object with a "type" (SYNOD_BAD_OPTION)';
  END IF;
  PERFORM ${s}.enqueue('send', machine, id, event::text);
END $$;

-- Starts an actor, unless it exists, if the current transaction commits.
CREATE FUNCTION ${s}.start(machine text, id text, input jsonb DEFAULT NULL) RETURNS void LANGUAGE sql AS $$
  SELECT ${s}.enqueue('start', machine, id, input::text)
$$;
`;
}

function begin(s: string, isDurable: boolean): string {
  return `COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  PERFORM ${s}.configure(${isDurable});`;
}

function forMembers(s: string): string {
  return `-- The remaining routines are for Synod itself.

CREATE FUNCTION ${s}.configure(is_durable boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM
    ${SETTINGS.map(([name, value]) => `set_config('${name}', '${value}', true),`).join('\n    ')}
    set_config('synchronous_commit', CASE
      WHEN NOT is_durable THEN 'off'
      WHEN current_setting('synchronous_commit') = 'remote_apply' THEN 'remote_apply'
      ELSE 'on'
    END, true);
END $$;

-- Returns the records of each range under its number from 1, and a row with the number -1 - shard for a broken fence.
CREATE FUNCTION ${s}.read(
  fence_shards integer[], fence_tokens text[], fence_sequences bigint[],
  range_shards integer[], range_starts bytea[], range_ends bytea[], range_limits integer[]
) RETURNS TABLE (number integer, key bytea, value bytea) LANGUAGE plpgsql STABLE
${SETTINGS.map(([name, value]) => `SET ${name} = '${value}'`).join(' ')} AS $$
BEGIN
  RETURN QUERY
  SELECT -1 - f.shard, NULL::bytea, NULL::bytea
  FROM unnest(fence_shards, fence_tokens, fence_sequences) f (shard, token, sequence)
  WHERE NOT EXISTS (SELECT FROM ${s}.shards s WHERE s.shard = f.shard AND s.token = f.token AND s.sequence = f.sequence)
  UNION ALL
  SELECT q.n::integer, r.key, r.value
  FROM unnest(range_shards, range_starts, range_ends, range_limits) WITH ORDINALITY q (shard, low, high, count_max, n),
  LATERAL (
    SELECT r.key, r.value FROM ${s}.records r WHERE r.shard = q.shard AND r.key >= q.low AND r.key < q.high
    ORDER BY r.key LIMIT q.count_max
  ) r;
END $$;
`;
}

function replaceable(s: string): string {
  // Rows are found with subqueries. A join would scan a whole table that was nearly empty when it was last analyzed.
  const inboxRow = `(SELECT ctid FROM ${s}.inbox i WHERE i.shard = d.shard AND i.id = d.id)`;
  // A policy, a trigger or a rule can keep a row without an error. Its event would be repeated, or its data not erased.
  const deleteTargets = (table: string): string => `DELETE FROM ${s}.${table} WHERE ctid = ANY (targets);
    GET DIAGNOSTICS deleted = ROW_COUNT;
    IF deleted < cardinality(array_remove(targets, NULL)) THEN
      RAISE insufficient_privilege USING MESSAGE = 'a row-level security policy, a trigger or a rule prevents deletions from ${s}.${table}';
    END IF;`;
  return `-- For applications: sends an event, unless the actor has accepted one with this key. NULL is no key.
CREATE OR REPLACE FUNCTION ${s}.send(machine text, id text, event jsonb, idempotency_key text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF idempotency_key IS NULL THEN
    PERFORM ${s}.send(machine, id, event);
  ELSIF jsonb_typeof(event -> 'type') IS DISTINCT FROM 'string' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'event: expected an object with a "type" (SYNOD_BAD_OPTION)';
  ELSIF octet_length(convert_to(idempotency_key, 'UTF8')) NOT BETWEEN 1 AND 512 THEN
    RAISE invalid_parameter_value USING MESSAGE =
      'idempotency_key: expected a string of 1 to 512 bytes in UTF-8 (SYNOD_BAD_OPTION)';
  ELSE
    PERFORM ${s}.enqueue('keyed', machine, id, jsonb_build_array(idempotency_key, event)::text);
  END IF;
END $$;

-- The argument result holds the details of the member as JSON.
CREATE OR REPLACE PROCEDURE ${s}.renew(
  shard_count integer, member_id text, release_id text, machine_names text[], is_joining boolean, leaving boolean,
  lease_ms float8,
  surrendered_tokens text[], claimed_shards integer[], claimed_runs bigint[], claimed_tokens text[], INOUT result text
) LANGUAGE plpgsql AS $$
DECLARE
  details jsonb := result;
  has_lease boolean;
BEGIN
  ${begin(s, true)}
  IF shard_count <> (SELECT count(*) FROM ${s}.shards) THEN
    RAISE invalid_schema_definition USING MESSAGE = format('the schema no longer has %s shards', shard_count);
  END IF;
  has_lease := lease_ms = 0 OR EXISTS (SELECT FROM ${s}.members WHERE id = member_id AND expires_at > clock_timestamp());
  IF details IS NOT NULL AND lease_ms > 0
    AND NOT (has_lease AND EXISTS (SELECT FROM ${s}.member_details WHERE id = member_id)) THEN
    PERFORM ${s}.use_key(details -> 'verifiers', details ->> 'current', release_id IS NOT NULL);
    INSERT INTO ${s}.member_details
    VALUES (member_id, details ->> 'host', (details -> 'pid')::integer, details -> 'verifiers', details ->> 'current',
      (details -> 'actorTable')::boolean)
    ON CONFLICT DO NOTHING;
  END IF;
  -- A member may have joined before the revision that added this column.
  UPDATE ${s}.member_details SET version = details ->> 'version' WHERE id = member_id AND version IS NULL AND details ->> 'version' IS NOT NULL;
  IF release_id IS NOT NULL AND NOT EXISTS (SELECT FROM ${s}.members WHERE id = member_id) THEN
    INSERT INTO ${s}.releases SELECT release_id, coalesce(max(rank), 0) + 1, machine_names FROM ${s}.releases
    ON CONFLICT (id) DO UPDATE SET rank = excluded.rank WHERE is_joining;
    DELETE FROM ${s}.releases WHERE id IN (
      SELECT id FROM ${s}.releases r
      WHERE rank < (SELECT max(rank) - 100 FROM ${s}.releases)
        AND id <> release_id AND NOT EXISTS (SELECT FROM ${s}.members WHERE release = r.id)
      FOR UPDATE SKIP LOCKED);
  END IF;
  INSERT INTO ${s}.members VALUES (member_id, release_id, leaving, clock_timestamp() + lease_ms * interval '1 ms')
  ON CONFLICT (id) DO UPDATE SET is_leaving = excluded.is_leaving, expires_at = excluded.expires_at;

  UPDATE ${s}.shards SET owner = NULL, token = NULL
  WHERE token = ANY (surrendered_tokens) OR (lease_ms = 0 AND owner = member_id);
  UPDATE ${s}.shards s
  SET owner = member_id, token = c.token, sequence = s.sequence + 1,
    run = greatest(s.run + 1, floor(extract(epoch FROM clock_timestamp()) * 1000))
  FROM (
    SELECT c.shard, c.token FROM unnest(claimed_shards, claimed_runs, claimed_tokens) c (shard, run, token)
    JOIN ${s}.shards s USING (shard, run)
    WHERE s.owner = member_id
      OR NOT EXISTS (SELECT FROM ${s}.members WHERE id = s.owner AND expires_at > clock_timestamp())
    FOR UPDATE OF s SKIP LOCKED
  ) c
  WHERE s.shard = c.shard;
  -- An old process may return after a stall. This check follows the insert, which waits for a migration.
  IF lease_ms > 0 AND EXISTS (SELECT FROM ${s}.settings WHERE version > ${levelSql('release_id', 'member_id')}) THEN
    RAISE USING ERRCODE = '${OLD_RELEASE_ERROR}', MESSAGE = 'this release of Synod would misread data that a later one has stored. Upgrade it';
  END IF;

  DELETE FROM ${s}.members
  WHERE id IN (SELECT id FROM ${s}.members WHERE expires_at <= clock_timestamp() FOR UPDATE SKIP LOCKED);
  IF FOUND THEN
    DELETE FROM ${s}.parcels WHERE (receiver, id) IN (
      SELECT receiver, id FROM ${s}.parcels WHERE receiver NOT IN (SELECT id FROM ${s}.members) FOR UPDATE SKIP LOCKED);
    DELETE FROM ${s}.member_details WHERE id IN (
      SELECT id FROM ${s}.member_details WHERE id NOT IN (SELECT id FROM ${s}.members) FOR UPDATE SKIP LOCKED);
  END IF;

  result := json_build_object(
    'isEncrypted', (SELECT bool_and(name <> '' OR state = 'retired') FROM ${s}.keys) IS TRUE,
    'keyName', (
      SELECT CASE WHEN details ->> 'current' = '' OR bool_or(name = details ->> 'current') THEN details ->> 'current'
        ELSE coalesce(max(name) FILTER (WHERE state = 'active'), details ->> 'current') END
      FROM ${s}.keys),
    'actorTable', (SELECT json_build_object('epoch', epoch, 'filled', filled_shards) FROM ${s}.actor_table WHERE epoch IS NOT NULL),
    'members', (
      SELECT coalesce(json_agg(json_build_object(
        'id', m.id, 'release', m.release, 'rank', r.rank, 'isLeaving', m.is_leaving,
        -- Release 0.4.0 reads the level of a client only if this is false.
        'lacksVersion', false) ORDER BY m.id), '[]')
      FROM ${s}.members m LEFT JOIN ${s}.releases r ON r.id = m.release
      WHERE m.expires_at > clock_timestamp()),
    'shards', (
      SELECT json_agg(json_build_object('owner', owner, 'token', token, 'run', run, 'sequence', sequence) ORDER BY shard)
      FROM ${s}.shards));
  COMMIT;
END $$;

-- A commit that has landed before passes the fence and is written again, so that the call waits for the standbys.
CREATE OR REPLACE PROCEDURE ${s}.write(
  fence_shards integer[], fence_tokens text[], sequences_before bigint[], sequences_after bigint[],
  put_shards integer[], put_keys bytea[], put_values bytea[], deleted_shards integer[], deleted_keys bytea[],
  delivered_shards integer[], delivered_ids bigint[],
  table_epoch bigint, row_shards integer[], actor_rows bytea[], done_shards integer[], INOUT accepted integer[]
) LANGUAGE plpgsql AS $$
DECLARE
  without_rows integer[] := '{}';
  filled integer;
  targets tid[];
  deleted integer;
BEGIN
  ${begin(s, true)}
  -- A crash can undo an asynchronous commit of the application after a shard has read its rows.
  IF cardinality(delivered_ids) > 0 THEN
    without_rows := array(
      SELECT DISTINCT d.shard FROM unnest(delivered_shards, delivered_ids) d (shard, id)
      WHERE ${inboxRow} IS NULL);
  END IF;
  WITH fences AS (
    SELECT * FROM unnest(fence_shards, fence_tokens, sequences_before, sequences_after) f (shard, token, before, after)
  ), advanced AS (
    UPDATE ${s}.shards s SET sequence = f.after FROM fences f
    WHERE f.after > f.before AND s.shard = f.shard AND s.token = f.token
      AND (s.sequence = f.after OR (s.sequence = f.before AND f.shard <> ALL (without_rows)))
    RETURNING s.shard
  )
  SELECT array(
    SELECT shard FROM advanced
    UNION ALL
    SELECT s.shard FROM fences f JOIN ${s}.shards s USING (shard, token)
    WHERE f.after = f.before AND s.sequence = f.before
  ) INTO accepted;

  IF cardinality(deleted_keys) > 0 THEN
    targets := array(
      SELECT (SELECT ctid FROM ${s}.records r WHERE r.shard = d.shard AND r.key = d.key)
      FROM unnest(deleted_shards, deleted_keys) d (shard, key) WHERE d.shard = ANY (accepted));
    ${deleteTargets('records')}
  END IF;
  IF cardinality(put_keys) > 0 THEN
    INSERT INTO ${s}.records
    SELECT * FROM unnest(put_shards, put_keys, put_values) p (shard, key, value) WHERE p.shard = ANY (accepted)
    ON CONFLICT (shard, key) DO UPDATE SET value = excluded.value;
  END IF;
  IF cardinality(delivered_ids) > 0 THEN
    targets := array(
      SELECT DISTINCT ${inboxRow}
      FROM unnest(delivered_shards, delivered_ids) d (shard, id) WHERE d.shard = ANY (accepted));
    ${deleteTargets('inbox')}
  END IF;
  ${writeActors(s)}
  COMMIT;
END $$;

-- Each received parcel is preceded by its length. The notification only wakes a receiver. The argument inbox_rows may hold
-- the requests for the inboxes as JSON.
CREATE OR REPLACE PROCEDURE ${s}.exchange(
  member_id text, receivers text[], payloads bytea[], inbox_shards integer[],
  INOUT received bytea, INOUT has_more boolean, INOUT inbox_rows text
) LANGUAGE plpgsql AS $$
DECLARE
  read_at timestamptz := clock_timestamp();
  requests jsonb := CASE WHEN left(inbox_rows, 1) = '{' THEN inbox_rows END;
  read_place bigint;
BEGIN
  inbox_rows := NULL;
  ${begin(s, false)}
  IF cardinality(receivers) > 0 THEN
    INSERT INTO ${s}.parcels (receiver, payload)
    SELECT * FROM unnest(receivers, payloads) p (receiver, payload)
    WHERE EXISTS (SELECT FROM ${s}.members WHERE id = p.receiver);
    PERFORM pg_notify(receiver, '') FROM unnest(receivers) receiver;
  END IF;

  WITH oldest AS (
    SELECT id, sum(size) OVER (ORDER BY id) - size AS size_before
    FROM (
      SELECT id, length(payload) AS size FROM ${s}.parcels WHERE receiver = member_id ORDER BY id LIMIT ${PARCELS.countMax}
    ) p
  ), taken AS (
    DELETE FROM ${s}.parcels
    WHERE receiver = member_id AND id = ANY (array(SELECT id FROM oldest WHERE size_before < ${PARCELS.bytesMax}))
    RETURNING id, payload
  )
  SELECT string_agg(int4send(length(payload)) || payload, '' ORDER BY id),
    count(*) = ${PARCELS.countMax} OR coalesce(sum(length(payload)), 0) >= ${PARCELS.bytesMax}
  INTO received, has_more FROM taken;

  IF cardinality(inbox_shards) > 0 THEN
    IF (requests -> 'needsPlace')::boolean THEN read_place := ${s}.next_place(true); END IF;
    -- The inboxes are usually empty, and the first query is slow to start even then.
    IF EXISTS (
      SELECT FROM unnest(inbox_shards) wanted, LATERAL (SELECT FROM ${s}.inbox WHERE shard = wanted ORDER BY id LIMIT 1) i
    ) THEN
      ${readInboxesSql(s)}
      -- Once the member's lease has been removed, even its own machines would look unknown.
      INTO inbox_rows WHERE EXISTS (SELECT FROM ${s}.members WHERE id = member_id);
    ELSE
      ${readEmptyInboxesSql()}
      INTO inbox_rows WHERE EXISTS (SELECT FROM ${s}.members WHERE id = member_id);
    END IF;
  END IF;
  COMMIT;
END $$;
`;
}
