import { pack } from '../../../../actors/encoding/codec.ts';
import type { InboxRow } from '../../../durable/backends/fleet/database.ts';
import type { SqlTransaction, WriteInTransaction } from '../../../durable/client/types.ts';
import { type ActorKey, keyOf } from '../../../durable/messages/addresses.ts';
import { OPERATION } from '../../../durable/messages/operations.ts';
import { placeAmong } from '../../../durable/messages/placement.ts';
import type { SimulatedServer } from './simulated-server.ts';

/** An open transaction of the application. Its rows get their ids when they are written, not when it commits. */
export class SimulatedTransaction implements SqlTransaction {
  readonly #server: SimulatedServer;
  readonly #isLabelled: boolean;
  readonly #rows: InboxRow[] = [];

  /** @param isLabelled False for packed rows that do not name their actors, as in an older inbox. */
  constructor(server: SimulatedServer, isLabelled = true) {
    this.#server = server;
    this.#isLabelled = isLabelled;
  }

  get ids(): number[] {
    return this.#rows.map(({ id }) => id);
  }

  /** Adds a packed operation to the inbox of an actor's shard. */
  async query(_text: string, [key, operation]: unknown[]): Promise<void> {
    const [machine, actor] = key as ActorKey;
    this.#rows.push({
      ...this.#placeOf([machine, actor]),
      ...(this.#isLabelled && { machine, actor }),
      kind: 'packed',
      operation: operation as Uint8Array,
    });
  }

  /** Does what the SQL function `send` or `start` does. */
  call(kind: 'send' | 'start', key: ActorKey, value: unknown): void {
    const [machine, actor] = key;
    this.#rows.push({ ...this.#placeOf(key), kind, machine, actor, json: JSON.stringify(value) });
  }

  /** Returns whether the transaction has committed. */
  commit(): boolean {
    return this.#server.transact((tables) => tables.insert(this.#rows));
  }

  #placeOf(key: ActorKey): Pick<InboxRow, 'id' | 'shard' | 'writtenMs'> {
    const server = this.#server;
    return {
      id: server.nextInboxId(),
      shard: placeAmong(key, server.tables.shards.length),
      writtenMs: server.clockTimestamps.nextMs(),
    };
  }
}

export const writeInTransaction: WriteInTransaction = async (transaction, operations) => {
  for (const operation of operations)
    await (transaction as SqlTransaction).query('INSERT', [
      keyOf(operation),
      pack(OPERATION.encode(operation)),
    ]);
};
