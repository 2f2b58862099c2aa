import { pack } from '../../../../../actors/encoding/codec.ts';
import { keyOf, OPERATION } from '../../../../../machines/actor-system/messages/operations.ts';
import { placeAmong } from '../../../../../machines/actor-system/messages/placement.ts';
import type { WriteInTransaction } from '../../../client/types.ts';
import { explain, hasRemedy } from './explain.ts';
import { quoted } from './schema.ts';

/** Returns the function that adds an operation to the inbox of its shard, through a client of the application. */
export function inboxWriter(schema: string): WriteInTransaction {
  // A restore may have changed the number of shards since this process has started.
  const text = `INSERT INTO ${quoted(schema)}.inbox (shard, operation)
    VALUES ($1::bigint % (SELECT shards FROM ${quoted(schema)}.settings), decode($2, 'base64'))`;
  return async (transaction, operation) => {
    // Every client can pass a number and a string.
    const packed = Buffer.from(pack(OPERATION.encode(operation)).buffer).toString('base64');
    try {
      await transaction.query(text, [placeAmong(keyOf(operation), 2 ** 32), packed]);
    } catch (error) {
      // The application may repeat its transaction after other errors, such as a serialization failure.
      throw hasRemedy(error) ? explain(error, 'the transaction') : error;
    }
  };
}
