import type { JournalView } from '../../../actors/storage/journal.ts';
import { readValue, TABLES } from '../data/records.ts';
import type { Exchange } from '../messages/backup-messages.ts';
import { peerSessionOf, Sessions } from '../shard/delivery/sessions.ts';

/** Returns a shard's exchange with each of `nodes`. */
export function exchangesOf(journal: JournalView, nodes: readonly string[]): Exchange[] {
  const sessions = new Sessions('shard', journal);
  return nodes.map((node, index) => {
    const acknowledged = readValue<number>(journal.get([TABLES.forwarded, node])) ?? 0;
    let sent = acknowledged;
    for (const [key] of journal.range([TABLES.forward, node])) sent = Number(key[2]);
    return { acknowledged, sent, applied: sessions.lastOf(peerSessionOf(index)) };
  });
}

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
