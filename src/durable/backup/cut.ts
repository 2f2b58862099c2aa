import type { Exchange } from '../messages/backup-messages.ts';

/**
 * Returns whether snapshots of all shards form a consistent cut: every operation that a shard has applied was
 * sent, and every operation that has left an outbox was applied.
 */
export function isConsistent(shards: readonly (readonly Exchange[])[]): boolean {
  return shards.every((exchanges, sender) =>
    exchanges.every(({ acknowledged, sent }, receiver) => {
      const { applied } = shards[receiver]![sender]!;
      return acknowledged <= applied && applied <= sent;
    }),
  );
}
