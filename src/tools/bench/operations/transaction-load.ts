import type { TransactionClient } from '../../../client/transactions/transaction-client.ts';
import type { Workload } from '../workload.ts';
import type { KeyPool } from './key-pool.ts';
import type { OperationLoad } from './load.ts';

/** The number of keys that a transaction reads and then writes. */
export const TRANSACTION_KEYS = 4;

/**
 * Runs transactions that do not conflict. Each one in flight needs its own client, because a client has only one open
 * transaction.
 */
export function transactionLoad(
  clients: readonly TransactionClient[],
  { key, value }: Workload,
  pool: KeyPool,
): OperationLoad {
  const idle = [...clients];
  return {
    inFlight: clients.length,
    async start() {
      const client = idle.pop()!;
      const indexes = Array.from({ length: TRANSACTION_KEYS }, () => pool.borrow());
      const transaction = client.begin();
      await Promise.all(indexes.map((index) => transaction.get(key(index))));
      for (const index of indexes) transaction.put(key(index), value(pool.valueNumberOf(index) + 1));
      await transaction.commit();
      for (const index of indexes) pool.returnWritten(index);
      idle.push(client);
    },
    async close() {
      await Promise.all(clients.map((client) => client.close()));
    },
  };
}
