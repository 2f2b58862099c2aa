import { boundsBelow, keyOf } from '../../../../../actors/encoding/key-bytes.ts';
import type { JournalKey } from '../../../../../actors/storage/journal.ts';
import { PAGE, type StoredRecord } from '../../../../../machines/actor-system/data/backup-pages.ts';
import type { InboxRow } from '../../fleet/database.ts';
import type { PostgresSettings } from '../options.ts';
import { findSchema, noSchemaError } from '../sql/open-schema.ts';
import { Transaction, type TransactionLimits } from './transaction.ts';

/** Reads a schema as it was at one moment, page by page. It blocks no member, and also works on a standby. */
export class Snapshot implements AsyncDisposable {
  readonly shards: number;
  readonly #transaction: Transaction;

  private constructor(transaction: Transaction, shards: number) {
    this.#transaction = transaction;
    this.shards = shards;
  }

  /** @throws PostgresError if the database cannot be read, or the schema holds no actor system. */
  static async open(settings: PostgresSettings, limits: TransactionLimits): Promise<Snapshot> {
    const transaction = new Transaction(settings, 'ISOLATION LEVEL REPEATABLE READ, READ ONLY', limits);
    try {
      const shards = await findSchema(transaction, settings);
      if (shards === undefined) throw noSchemaError(settings);
      await transaction.configure();
      return new Snapshot(transaction, shards);
    } catch (error) {
      await transaction[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Yields the records of a shard in key order: all of them, or those whose keys extend a prefix. */
  async *records(shard: number, ...prefix: JournalKey): AsyncGenerator<StoredRecord[]> {
    const { start, end } = boundsBelow(prefix);
    const select = `SELECT key AS position, value, length(value) AS size FROM ${this.#transaction.schema}.records
      WHERE key > $1 AND key < $2 AND shard = $3`;
    for await (const rows of this.#pages<{ position: Buffer; value: Buffer }>(select, start, end, shard))
      yield rows.map(({ position, value }) => [keyOf(position), value]);
  }

  /** Yields the inbox of a shard, oldest first. The system may be stopped, so any release can know a machine. */
  async *inbox(shard: number): AsyncGenerator<InboxRow[]> {
    const { schema } = this.#transaction;
    const select = `SELECT id AS position, id::float8, shard, operation, machine, actor, json_text AS "json",
        coalesce(length(operation), octet_length(json_text), 0) AS size,
        CASE
          WHEN operation IS NOT NULL THEN 'packed'
          WHEN kind = 'start' AND NOT (SELECT bool_or(machine = ANY (machines)) FROM ${schema}.releases) THEN 'unknown'
          ELSE kind
        END AS kind
      FROM ${schema}.inbox WHERE id > $1 AND shard = $2`;
    yield* this.#pages<InboxRow & { position: unknown }>(select, 0, shard);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#transaction[Symbol.asyncDispose]();
  }

  /** @param select Returns the rows whose `position` follows `$1`, each with its `size`. */
  async *#pages<Row extends { readonly position: unknown }>(
    select: string,
    start: unknown,
    ...values: unknown[]
  ): AsyncGenerator<Row[]> {
    const text = `SELECT * FROM (
        SELECT *, sum(size) OVER (ORDER BY position) - size AS size_before
        FROM (${select} ORDER BY position LIMIT ${PAGE.countMax}) candidates
      ) candidates WHERE size_before < ${PAGE.bytesMax} ORDER BY position`;
    for (let after = start; ; ) {
      const rows = await this.#transaction.query<Row>(text, [after, ...values]);
      if (rows.length === 0) return;
      after = rows.at(-1)!.position;
      yield rows;
    }
  }
}
