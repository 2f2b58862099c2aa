import { pack } from '../../../../../actors/encoding/codec.ts';
import { freshId } from '../../../../../actors/platform/real-time.ts';
import { keyOf } from '../../../../../machines/actor-system/messages/addresses.ts';
import { OPERATION } from '../../../../../machines/actor-system/messages/operations.ts';
import { placeAmong } from '../../../../../machines/actor-system/messages/placement.ts';
import { poolError } from '../../../client/call-limits.ts';
import type { SqlTransaction, WriteInTransaction } from '../../../client/types.ts';
import { PostgresError } from '../errors.ts';
import { explain, hasRemedy, sqlStateOf } from './explain.ts';
import { quoted } from './schema.ts';

const NOT_NULL_VIOLATION = '23502';
const INVALID_TEXT_REPRESENTATION = '22P02';

const SET_MARK = `SELECT set_config('synod.mark', $1, $2 = 'transaction')`;
/** Zero if the connection has the mark, and otherwise an error. Wrappers return rows in any form, but pass errors on. */
const CHECK_MARK = `(CASE WHEN current_setting('synod.mark', true) = $3 THEN '0' ELSE 'Synod: no open transaction' END)::integer`;

/** Returns the function that adds an operation to the inbox of its shard, through a client of the application. */
export function inboxWriter(schema: string): WriteInTransaction {
  // A restore may have changed the number of shards since this process has started.
  const plainText = (offset: string): string => `INSERT INTO ${quoted(schema)}.inbox (shard, operation)
    VALUES (${offset} + $1::bigint % (SELECT shards FROM ${quoted(schema)}.settings), decode($2, 'base64'))`;
  // Before version 3, the shards would drop the operation. The row then gets no shard, which is an error.
  const keyedText = (offset: string): string => `INSERT INTO ${quoted(schema)}.inbox (shard, operation, kind)
    VALUES (${offset} + $1::bigint % (SELECT shards FROM ${quoted(schema)}.settings WHERE version >= 3), decode($2, 'base64'), 'keyed')`;
  return async (transaction, operation) => {
    const isKeyed = operation.kind === 'keyed';
    const textOf = isKeyed ? keyedText : plainText;
    // Every client can pass a number and a string.
    const packed = Buffer.from(pack(OPERATION.encode(operation)).buffer).toString('base64');
    const values = [placeAmong(keyOf(operation), 2 ** 32), packed];
    try {
      if (isClientOfPg(transaction)) await transaction.query(textOf('0'), values);
      else await insertOnOneConnection(transaction, textOf(CHECK_MARK), values);
    } catch (error) {
      if (isKeyed && sqlStateOf(error) === NOT_NULL_VIOLATION)
        throw new PostgresError(
          'SYNOD_POSTGRES_SCHEMA',
          `an idempotency key needs version 3 of the schema ${schema}. Upgrade Synod in the processes that run the actors`,
        );
      // The application may repeat its transaction after other errors, such as a serialization failure.
      throw hasRemedy(error) ? explain(error, 'the transaction') : error;
    }
  };
}

function isClientOfPg(transaction: SqlTransaction): boolean {
  return 'connectionParameters' in transaction;
}

/**
 * Inserts through an object that may wrap a pool. One statement marks its connection, and the insert fails without that
 * mark. Both are issued together, so that a pool gives them different connections, and so that the application's
 * `ROLLBACK` cannot come between them.
 *
 * A mark for the transaction leaves no state in the session, which would matter to a pooler. The mark for the session is
 * for a single connection outside a transaction, where the first error has aborted nothing.
 */
async function insertOnOneConnection(
  transaction: SqlTransaction,
  text: string,
  values: unknown[],
): Promise<void> {
  for (const scope of ['transaction', 'session']) {
    // `pg` reports an error before its connection is ready, and warns if two statements then wait.
    if (scope === 'session') await transaction.query('SELECT 1', []);
    const mark = scope === 'session' ? freshId() : scope;
    const [, inserted] = await Promise.allSettled([
      transaction.query(SET_MARK, [mark, scope]),
      transaction.query(text, [...values, mark]),
    ]);
    if (inserted.status === 'fulfilled') return;
    const { reason } = inserted;
    if (![reason, reason?.cause].map(sqlStateOf).includes(INVALID_TEXT_REPRESENTATION)) throw reason;
  }
  throw poolError();
}
