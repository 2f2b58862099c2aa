/*
 * The part of the schema that knows which keys its data needs. The database receives only their names and verifiers.
 * A process is admitted only if it has all these keys, and a key is added only if all processes have it, so no process
 * meets a value that it cannot decrypt. Plain data counts as encrypted with the key ''.
 */

/** The SQLSTATE of the errors of these routines. */
export const KEY_ERROR = 'P0S01';

export function keyTables(s: string): string {
  return `-- A key is 'active' while it may encrypt, 'retiring' while data still needs it, and then 'retired'.
-- The name '' stands for plain data beside the keys.
CREATE TABLE ${s}.keys (name text PRIMARY KEY, verifier text, state text NOT NULL DEFAULT 'active');
`;
}

export function keyRoutines(s: string, begin: string): string {
  const raise = (message: string, ...values: string[]): string =>
    `RAISE USING ERRCODE = '${KEY_ERROR}', MESSAGE = format(${[`'${message}'`, ...values].join(', ')});`;
  // A member may have no row in `member_details`.
  const other = (condition: string): string => `SELECT
      CASE WHEN d.id IS NULL THEN 'a process with an earlier release' ELSE format('the process %s on %s', d.pid, d.host) END
    INTO other FROM ${s}.members m LEFT JOIN ${s}.member_details d USING (id)
    WHERE m.expires_at > clock_timestamp() AND ${condition} LIMIT 1;`;
  return `CREATE OR REPLACE FUNCTION ${s}.check_keys(verifiers jsonb) RETURNS void LANGUAGE plpgsql STABLE AS $$
DECLARE
  needed record;
BEGIN
  FOR needed IN SELECT * FROM ${s}.keys WHERE name <> '' AND state <> 'retired' LOOP
    IF verifiers ->> needed.name IS NULL THEN
      ${raise('the data is encrypted with the key "%s", which is missing. Add it to `encryption.keys`, or to SYNOD_ENCRYPTION for a command', 'needed.name')}
    ELSIF verifiers ->> needed.name <> needed.verifier THEN
      ${raise('the key "%s" differs from the one that has encrypted the data. Correct it, and give a new key a new name', 'needed.name')}
    END IF;
  END LOOP;
END $$;

-- Guards the application's inserts into the inbox, whose role may have no privilege on the keys.
CREATE OR REPLACE FUNCTION ${s}.assert_active(key_name text) RETURNS void LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  active text;
BEGIN
  IF (SELECT coalesce(bool_or(name = key_name AND state = 'active'), key_name = '') FROM ${s}.keys) THEN RETURN; END IF;
  SELECT string_agg(name, '" or "' ORDER BY name) INTO active FROM ${s}.keys WHERE name <> '' AND state = 'active';
  IF key_name = '' THEN
    ${raise('the schema accepts only encrypted data. Set `encryption.current`, or `current` in SYNOD_ENCRYPTION for a command, to "%s"', 'active')}
  ELSIF EXISTS (SELECT FROM ${s}.keys WHERE name = key_name) THEN
    ${raise('the key "%s" has been retired. Set `encryption.current`, or `current` in SYNOD_ENCRYPTION for a command, to "%s"', 'key_name', 'active')}
  END IF;
  ${raise('the key "%s" is not in use yet. First start a process that runs actors with it as `encryption.current`, or remove `current` from `encryption` or SYNOD_ENCRYPTION', 'key_name')}
END $$;
GRANT EXECUTE ON FUNCTION ${s}.assert_active TO PUBLIC;

-- Checks the keys of a process without changing anything, and returns whether its current key is to be added. A process
-- that may not add its key writes with an active one meanwhile, but never in plain text.
CREATE OR REPLACE FUNCTION ${s}.admit_key(verifiers jsonb, key_name text, may_add boolean) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  other text;
BEGIN
  PERFORM ${s}.check_keys(verifiers);
  IF key_name = '' OR EXISTS (SELECT FROM ${s}.keys WHERE name = key_name)
    OR NOT (may_add OR EXISTS (SELECT FROM ${s}.keys)) THEN
    PERFORM ${s}.assert_active(key_name);
    RETURN false;
  END IF;
  ${other('d.verifiers ->> key_name IS DISTINCT FROM admit_key.verifiers ->> key_name')}
  IF FOUND AND may_add THEN
    ${raise('the key "%s" cannot be current yet, because %s lacks it or has another key of that name. First deploy the key to every process and client', 'key_name', 'other')}
  END IF;
  RETURN may_add;
END $$;

-- Prepares for writes with a key. The lock keeps other processes from being admitted until the transaction ends.
CREATE OR REPLACE FUNCTION ${s}.use_key(verifiers jsonb, key_name text, may_add boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  LOCK ${s}.keys IN EXCLUSIVE MODE;
  IF ${s}.admit_key(verifiers, key_name, may_add) THEN
    INSERT INTO ${s}.keys SELECT '' WHERE NOT EXISTS (SELECT FROM ${s}.keys) AND (
      EXISTS (SELECT FROM ${s}.members) OR EXISTS (SELECT FROM ${s}.records) OR EXISTS (SELECT FROM ${s}.inbox));
    INSERT INTO ${s}.keys VALUES (key_name, verifiers ->> key_name);
  END IF;
END $$;

-- Ensures that nothing is written with another key from now on.
CREATE OR REPLACE PROCEDURE ${s}.retire_keys(verifiers jsonb, kept text) LANGUAGE plpgsql AS $$
DECLARE
  other text;
BEGIN
  ${begin}
  PERFORM ${s}.use_key(verifiers, kept, true);
  ${other('d.current_key IS DISTINCT FROM kept')}
  IF FOUND THEN
    ${raise('the key "%s" is not current in %s. First deploy it as `encryption.current` to every process and client', 'kept', 'other')}
  END IF;
  UPDATE ${s}.keys SET state = 'retiring' WHERE name <> kept AND state = 'active';
  -- A process without a lease may have another key, and could still commit to a shard that no other process has claimed.
  UPDATE ${s}.shards s SET owner = NULL, token = NULL
  WHERE owner IS NOT NULL AND NOT EXISTS (SELECT FROM ${s}.members WHERE id = s.owner AND expires_at > clock_timestamp());
  COMMIT;
END $$;

-- Replaces the records or inbox rows whose values still have these hashes. A commit of the shard would fail to delete a
-- row that is being replaced, so the two take turns. The caller begins the transaction, to lift the statement timeout.
CREATE OR REPLACE PROCEDURE ${s}.rewrite(
  shard_number integer, record_keys bytea[], inbox_ids bigint[], hashes bytea[], replacements bytea[]
) LANGUAGE plpgsql AS $$
DECLARE
  item record;
BEGIN
  PERFORM ${s}.configure(true);
  PERFORM FROM ${s}.shards WHERE shard = shard_number FOR UPDATE;
  FOR item IN SELECT * FROM unnest(record_keys, inbox_ids, hashes, replacements) i (key, id, hash, value) LOOP
    IF item.id IS NULL THEN
      UPDATE ${s}.records SET value = item.value WHERE shard = shard_number AND key = item.key AND sha256(value) = item.hash;
    ELSE
      UPDATE ${s}.inbox SET operation = item.value WHERE shard = shard_number AND id = item.id AND sha256(operation) = item.hash;
    END IF;
  END LOOP;
END $$;
`;
}
