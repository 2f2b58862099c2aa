import { pack } from '../../../../../actors/encoding/codec.ts';
import { keyOf, OPERATION } from '../../../../../machines/actor-system/messages/operations.ts';
import { placeAmong } from '../../../../../machines/actor-system/messages/placement.ts';
import type { WriteInTransaction } from '../../../client/types.ts';
import { PostgresError } from '../errors.ts';
import { explain, hasRemedy, sqlStateOf } from './explain.ts';
import { quoted } from './schema.ts';

const NOT_NULL_VIOLATION = '23502';

/** Returns the function that adds an operation to the inbox of its shard, through a client of the application. */
export function inboxWriter(schema: string): WriteInTransaction {
  // A restore may have changed the number of shards since this process has started.
  const text = `INSERT INTO ${quoted(schema)}.inbox (shard, operation)
    VALUES ($1::bigint % (SELECT shards FROM ${quoted(schema)}.settings), decode($2, 'base64'))`;
  // Before version 3, the shards would drop the operation. The row then gets no shard, which is an error.
  const keyedText = `INSERT INTO ${quoted(schema)}.inbox (shard, operation, kind)
    VALUES ($1::bigint % (SELECT shards FROM ${quoted(schema)}.settings WHERE version >= 3), decode($2, 'base64'), 'keyed')`;
  return async (transaction, operation) => {
    const isKeyed = operation.kind === 'keyed';
    // Every client can pass a number and a string.
    const packed = Buffer.from(pack(OPERATION.encode(operation)).buffer).toString('base64');
    try {
      await transaction.query(isKeyed ? keyedText : text, [placeAmong(keyOf(operation), 2 ** 32), packed]);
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
