import { boundsBelow, keyOf } from '../../../../../actors/encoding/key-bytes.ts';
import type { JournalKey } from '../../../../../actors/storage/journal.ts';
import type { StoredRecord } from '../../../data/backup-pages.ts';
import type { InboxRow } from '../../fleet/database.ts';
import { neededKeys } from '../encryption/needed-keys.ts';
import { SchemaCipher } from '../encryption/schema-cipher.ts';
import type { PostgresSettings } from '../options.ts';
import { pagesOf } from '../sql/maintenance.ts';
import { findSchema, noSchemaError } from '../sql/open-schema.ts';
import { inboxRows } from '../sql/read-inboxes.ts';
import { systemIdOf } from '../sql/schema.ts';
import { decodable, findUndecodable, IS_UNDECODABLE } from '../sql/undecodable-rows.ts';
import { Transaction, type TransactionLimits } from './transaction.ts';

/** Reads a schema as it was at one moment, page by page. It blocks no member, and also works on a standby. */
export class Snapshot implements AsyncDisposable {
  readonly shards: number;
  /** A key that the data needs, if any. */
  readonly keyName: string | undefined;
  readonly #transaction: Transaction;
  readonly #cipher: SchemaCipher;

  private constructor(
    transaction: Transaction,
    shards: number,
    cipher: SchemaCipher,
    keys: readonly string[],
  ) {
    this.#cipher = cipher;
    cipher.acceptsPlain = keys.includes('');
    this.keyName = keys.find((name) => name !== '');
    this.#transaction = transaction;
    this.shards = shards;
  }

  /** @throws PostgresError if the database cannot be read, a key is missing, or the schema holds no actor system. */
  static async open(settings: PostgresSettings, limits: TransactionLimits): Promise<Snapshot> {
    const transaction = new Transaction(settings, 'ISOLATION LEVEL REPEATABLE READ, READ ONLY', limits);
    try {
      const shards = await findSchema(transaction, settings);
      if (shards === undefined) throw noSchemaError(settings);
      await transaction.configure();
      const keys = await neededKeys(transaction, settings);
      return new Snapshot(transaction, shards, new SchemaCipher(settings.encryption), keys);
    } catch (error) {
      await transaction[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Returns whether the server is a standby, which may lack the latest commits. */
  async isOfStandby(): Promise<boolean> {
    return (await this.#transaction.query('SELECT WHERE pg_is_in_recovery()')).length > 0;
  }

  async systemIds(): Promise<string[]> {
    const select = `SELECT ${systemIdOf(this.#transaction.schema)} AS id`;
    return (await this.#transaction.query<{ id: string | null }>(select)).flatMap(({ id }) => id ?? []);
  }

  /** Yields the records of a shard in key order: all of them, or those whose keys extend a prefix. */
  async *records(shard: number, ...prefix: JournalKey): AsyncGenerator<StoredRecord[]> {
    const { start, end } = boundsBelow(prefix);
    const select = `SELECT key AS position, value, length(value) AS size FROM ${this.#transaction.schema}.records
      WHERE key > $1 AND key < $2 AND shard = $3`;
    for await (const rows of pagesOf<{ position: Buffer; value: Buffer }>(
      this.#transaction,
      select,
      start,
      end,
      shard,
    ))
      yield rows.map(({ position, value }) => [
        keyOf(position),
        this.#cipher.decryptRecord(shard, position.toString('latin1'), value),
      ]);
  }

  /** Yields the inbox of a shard, oldest first. The system may be stopped, so any release can know a machine. */
  async *inbox(shard: number): AsyncGenerator<InboxRow[]> {
    const { schema } = this.#transaction;
    await this.#transaction.query(findUndecodable(`SELECT * FROM ${schema}.inbox WHERE shard = ${shard}`));
    const select = `SELECT id AS position, id::float8, shard, operation, written_ms AS "writtenMs", place_ms AS "placeMs",
        ${decodable('machine')} AS machine, ${decodable('actor')} AS actor, ${decodable('json_text')} AS "json",
        coalesce(length(operation), octet_length(json_text), 0) AS size,
        CASE
          WHEN operation IS NOT NULL THEN 'packed'
          WHEN ${IS_UNDECODABLE} THEN 'undecodable'
          WHEN kind = 'start' AND NOT (SELECT bool_or(machine = ANY (machines)) FROM ${schema}.releases) THEN 'unknown'
          ELSE kind
        END AS kind
      FROM ${inboxRows(schema)} WHERE id > $1 AND shard = $2`;
    for await (const rows of pagesOf<InboxRow & { position: unknown }>(this.#transaction, select, 0, shard))
      yield rows.map((row) => this.#cipher.decryptRow(row));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#transaction[Symbol.asyncDispose]();
  }
}
