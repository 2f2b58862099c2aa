import { createHash } from 'node:crypto';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { prefixOf } from '../../../../support/keyring.ts';
import { transitMs } from '../../../messages/client-messages.ts';
import type { PostgresSettings } from '../options.ts';
import { SELECT_TIMEOUT_LIFT } from '../sql/connection.ts';
import { connectionFor } from '../sql/connections.ts';
import { awaitSnapshots, awaitWriters, pagesOf } from '../sql/maintenance.ts';
import { openSchema } from '../sql/open-schema.ts';
import { quoted } from '../sql/schema.ts';
import { Transaction } from '../stored/transaction.ts';
import { SchemaCipher } from './schema-cipher.ts';

/** The transactions of a running system end within this time. */
const USUAL_WAIT_MS = 1000;

/** The tables with encrypted values that last, each with the columns of its position and its value. */
const TABLES = [
  { table: 'records', position: 'key', value: 'value', start: Buffer.of() },
  { table: 'inbox', position: 'id', value: 'operation', start: 0 },
] as const;

/** A row whose `value` is null needs no work. */
type Row = { readonly position: Buffer | string; readonly value: Buffer | null };

/**
 * Encrypts all data of a schema with the current key, while its system keeps running. Returns the number of values
 * that it has rewritten. It can be repeated at any time.
 * @param settings Must have a current key.
 * @param report Called with the fraction that is done, the current activity, and whether another transaction is
 *   holding it up. It may throw to stop the work.
 * @param signal Ends the wait for the leases of old processes.
 * @throws PostgresError if a process still writes with another key.
 * @throws EncryptionError if a record cannot be decrypted.
 */
export async function reencryptSchema(
  settings: PostgresSettings,
  report: (part: number, activity: string, isBlocked?: boolean) => void,
  signal?: AbortSignal,
): Promise<number> {
  const cipher = new SchemaCipher(settings.encryption);
  const { current, verifiers } = cipher.keyring;
  const shards = await openSchema(settings, false, { mayAddKey: true, signal });
  const s = quoted(settings.schema);
  const prefix = prefixOf(current!);
  const hasOtherKey = (value: string): string =>
    `substring(${value} FOR ${prefix.length}) <> '\\x${prefix.toString('hex')}'`;
  await using connection = connectionFor(settings);
  await connection.query(`CALL ${s}.retire_keys($1, $2)`, [JSON.stringify(verifiers), current]);
  // Otherwise, a plain record that someone else has inserted would become authentic.
  cipher.acceptsPlain =
    (await connection.query(`SELECT FROM ${s}.keys WHERE name = '' AND state <> 'retired'`)).length > 0;
  const blockedAtMs = realClock.now() + USUAL_WAIT_MS;
  const waiting = (pids: readonly number[]): void =>
    report(
      0,
      `waiting for open transactions to end (PostgreSQL backend pid ${pids.join(', ')})`,
      realClock.now() > blockedAtMs,
    );
  // At REPEATABLE READ, an earlier transaction would still see its key as active.
  await awaitSnapshots(connection, waiting);
  for (const table of ['inbox', 'records']) await awaitWriters(connection, `${s}.${table}`, waiting);
  const [lift] = await connection.query<{ commands: string }>(SELECT_TIMEOUT_LIFT);
  // A page of large records may exceed the server's timeout at every attempt. Each write is a single message, so the
  // server never waits for this process while it locks a shard.
  const write = (text: string): Promise<unknown> =>
    connection.query(
      `SET TRANSACTION ISOLATION LEVEL READ COMMITTED; ${lift!.commands}; ${text}`,
      undefined,
      transitMs(text.length),
    );
  await using reader = new Transaction(settings, 'ISOLATION LEVEL READ COMMITTED, READ ONLY', {});
  let count = 0;
  for (let shard = 0; shard < shards; shard++)
    for (const { table, position, value, start } of TABLES) {
      const select = `SELECT ${position} AS position, CASE WHEN ${hasOtherKey(value)} THEN ${value} END AS value,
          coalesce(length(${value}), 0) AS size
        FROM ${s}.${table} WHERE ${position} > $1 AND shard = $2`;
      for await (const page of pagesOf<Row>(reader, select, start, shard)) {
        report(shard / shards, `re-encrypting (${count} values so far)`);
        const rows = page.filter((row) => row.value !== null);
        if (rows.length === 0) continue;
        const positions = rows.map((row) => row.position);
        const replacements = arrayOf(rows.map((row) => replacementOf(cipher, shard, row)));
        const hashes = arrayOf(rows.map((row) => createHash('sha256').update(row.value!).digest()));
        const keys =
          table === 'records' ? `${arrayOf(positions as Buffer[])}, NULL` : `NULL, '{${positions}}'`;
        await write(`CALL ${s}.rewrite(${shard}, ${keys}, ${hashes}, ${replacements})`);
        count += rows.length;
      }
    }
  // The senders of parcels repeat them.
  await write(`DELETE FROM ${s}.parcels WHERE ${hasOtherKey('payload')}`);
  await write(`UPDATE ${s}.keys SET state = 'retired' WHERE state = 'retiring'`);
  return count;
}

function arrayOf(values: readonly Uint8Array[]): string {
  return `ARRAY[${values.map((value) => `decode('${Buffer.from(value).toString('base64')}', 'base64')`)}]`;
}

function replacementOf(cipher: SchemaCipher, shard: number, { position, value }: Row): Uint8Array {
  if (typeof position === 'string') {
    const { operation, problem } = cipher.decryptRow({
      id: 0,
      shard,
      kind: 'packed',
      operation: value!,
      problem: undefined,
    });
    return problem === undefined ? cipher.encryptOperation(operation) : operation;
  }
  const key = position.toString('latin1');
  return cipher.encryptRecord(shard, key, cipher.decryptRecord(shard, key, value!));
}
