-- Synod's schema, version 3. Run it in one transaction.

-- Unlike IF NOT EXISTS, this needs no privilege on the database if the schema exists.
DO $$ BEGIN IF to_regnamespace('"synod"') IS NULL THEN CREATE SCHEMA "synod"; END IF; END $$;

CREATE TABLE "synod".settings (version integer PRIMARY KEY, shards integer NOT NULL);
INSERT INTO "synod".settings VALUES (3, 2);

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

CREATE PROCEDURE "synod".renew(
  shard_count integer, member_id text, release_id text, machine_names text[], is_joining boolean, leaving boolean,
  lease_ms float8,
  surrendered_tokens text[], claimed_shards integer[], claimed_runs bigint[], claimed_tokens text[], INOUT result text
) LANGUAGE plpgsql AS $$
BEGIN
  COMMIT;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  PERFORM "synod".configure(true);
  IF shard_count <> (SELECT count(*) FROM "synod".shards) THEN
    RAISE invalid_schema_definition USING MESSAGE = format('the schema no longer has %s shards', shard_count);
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

  DELETE FROM "synod".members
  WHERE id IN (SELECT id FROM "synod".members WHERE expires_at <= clock_timestamp() FOR UPDATE SKIP LOCKED);
  IF FOUND THEN
    DELETE FROM "synod".parcels WHERE (receiver, id) IN (
      SELECT receiver, id FROM "synod".parcels WHERE receiver NOT IN (SELECT id FROM "synod".members) FOR UPDATE SKIP LOCKED);
  END IF;

  result := json_build_object(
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
CREATE PROCEDURE "synod".write(
  fence_shards integer[], fence_tokens text[], sequences_before bigint[], sequences_after bigint[],
  put_shards integer[], put_keys bytea[], put_values bytea[], deleted_shards integer[], deleted_keys bytea[],
  delivered_shards integer[], delivered_ids bigint[], INOUT accepted integer[]
) LANGUAGE plpgsql AS $$
DECLARE
  without_rows integer[] := '{}';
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
  COMMIT;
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

-- For applications: sends an event, unless the actor has accepted one with this key. NULL is no key.
CREATE FUNCTION "synod".send(machine text, id text, event jsonb, idempotency_key text) RETURNS void LANGUAGE plpgsql AS $$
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

-- Each received parcel is preceded by its length. The notification only wakes a receiver. A process that knows
-- idempotency keys passes any text as inbox_rows. For an earlier one, each inbox ends before its first row with a key.
CREATE OR REPLACE PROCEDURE "synod".exchange(
  member_id text, receivers text[], payloads bytea[], inbox_shards integer[],
  INOUT received bytea, INOUT has_more boolean, INOUT inbox_rows text
) LANGUAGE plpgsql AS $$
DECLARE
  knows_keys boolean := inbox_rows IS NOT NULL;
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
        WHEN operation IS NOT NULL THEN 'packed'
        WHEN kind = 'start' AND NOT EXISTS (
          SELECT FROM "synod".members m JOIN "synod".releases r ON r.id = m.release WHERE machine = ANY (r.machines)
        ) THEN 'unknown'
        ELSE kind
      END AS kind
      FROM (
        SELECT *, sum(size) OVER earlier - size AS size_before, bool_or(kind = 'keyed') OVER earlier AS needs_keys
        FROM unnest(inbox_shards) wanted, LATERAL (
          SELECT *, coalesce(length(operation), octet_length(json_text), 0) AS size
          FROM "synod".inbox WHERE shard = wanted ORDER BY id LIMIT 256
        ) i
        WINDOW earlier AS (PARTITION BY shard ORDER BY id)
      ) i
      WHERE size_before < 1048576 AND (knows_keys OR needs_keys IS NOT TRUE)
    ) i
    -- Once the member's lease has been removed, even its own machines would look unknown.
    HAVING EXISTS (SELECT FROM "synod".members WHERE id = member_id);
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
