import type { Message } from '../../actors/core/address.ts';
import { awaitDurable, type Effect, persist, send, sendLazily } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { bytesOf } from '../replication/sessions/batch.ts';
import { emptyTail } from '../replication/snapshots/snapshot-tail.ts';
import { sizeMark } from '../shared/limits.ts';
import {
  commitTo,
  compact,
  configurationAt,
  entriesFrom,
  lastIndex,
  logAfter,
  termAt,
  unload,
} from './log.ts';
import type { CaughtUp, Committed } from './messages.ts';
import { baseRecords, LOG_ENTRIES_MAX, resetRecords, toAnchor } from './records.ts';
import { adoptTerm } from './rules/term.ts';
import type { Arguments, ServerContext } from './server-context.ts';
import { retainUpTo } from './snapshot-receivers.ts';

/**
 * Delivers committed entries to the local replica, which applies them, and compacts the log once the replica
 * has applied them durably (thesis, chapter 5).
 */
export const actions = {
  /**
   * Delivers the entries that follow the replica's state. The replica requests them when it starts or
   * abandons a snapshot.
   */
  redeliverCommitted({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'handOver');
    context.deliveredIndex = event.index;
    return [...deliverCommitted(context), ...notifyCaughtUp(context)];
  },

  /** Drops delivered batches from memory once they are on disk. The event's token is the last such index. */
  unloadDelivered({ context, event }: Arguments): void {
    assertEvent(event, 'persisted');
    unload(context.log, event.token);
  },

  /** Compacts the log. No snapshot is written, because the replica's state on disk serves as the snapshot. */
  compactLog({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'durable');
    const { log } = context;
    context.durableIndex = event.index;
    let index = log.base.index;
    let bytes = log.bytes;
    const unretainedIndex = Math.max(context.unretainedIndex, context.agreement?.unretainedSlot ?? 0);
    while (index < event.index && (index < unretainedIndex || exceedsRetention(context, index, bytes))) {
      bytes -= bytesOf(log.entries[index - log.base.index]!.batch);
      index += 1;
    }
    if (index === log.base.index) return [];
    const mayRetain = log.base.index >= unretainedIndex;
    if (!mayRetain) context.tail = emptyTail();
    const warnings = mayRetain ? retainUpTo(context, index) : [];
    const dropped = compact(log, index);
    return [persist(...baseRecords(log.base, configurationAt(log, index), dropped)), ...warnings];
  },

  /**
   * InstallSnapshot RPC, steps 6 and 7 (figure 5.3). Discards the entries up to the snapshot's index. Later
   * entries are kept only if the log matches the snapshot at that index. The server also adopts the
   * snapshot's term, because its log must not end in a term newer than its current term.
   */
  continueFromSnapshot({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'installed');
    const { index } = event;
    const { term, configuration } = toAnchor(event.anchor);
    const { log } = context;
    const adopted = adoptTerm(context, term);
    const effects: Effect[] = adopted === undefined ? [] : [adopted];
    if (index > log.base.index) {
      if (termAt(log, index) === term) {
        commitTo(log, index);
        const dropped = compact(log, index);
        effects.push(persist(...baseRecords(log.base, configuration, dropped)));
      } else {
        context.log = logAfter({ index, term }, configuration);
        context.matched = index;
        effects.push(persist(...resetRecords(context.log.base, configuration)));
      }
    }
    context.matched = Math.max(context.matched, index);
    context.deliveredIndex = index;
    return [...effects, ...deliverCommitted(context), ...notifyCaughtUp(context)];
  },
};

export const guards = {
  replacesLog: ({ context, event }: Arguments) =>
    (event.type === 'fetched' && event.entries.length > 0) ||
    (event.type === 'installed' && event.index > context.log.commitIndex),
  isSnapshotOfNewerTerm: ({ context, event }: Arguments) =>
    event.type === 'installed' && toAnchor(event.anchor).term > context.term,
};

/** Raises the commit index to `index` and delivers the newly committed entries to the replica. */
export function commitUpTo(context: ServerContext, index: number): Effect[] {
  const isFirst = !context.caughtUp && context.leaderCommit > 0 && index >= context.leaderCommit;
  if (isFirst) context.caughtUp = true;
  commitTo(context.log, index);
  return [...deliverCommitted(context), ...(isFirst ? notifyCaughtUp(context) : [])];
}

/**
 * Sends the replica the committed entries that it lacks. If they are already compacted, it needs a snapshot
 * instead.
 */
function deliverCommitted(context: ServerContext): Effect[] {
  const { log, deliveredIndex } = context;
  const { commitIndex } = log;
  if (deliveredIndex >= commitIndex || deliveredIndex < log.base.index) return [];
  const entries = entriesFrom(
    log,
    deliveredIndex + 1,
    commitIndex,
    Number.POSITIVE_INFINITY,
    context.readEntry,
  );
  context.deliveredIndex = deliveredIndex + entries.length;
  const bytes = entries.reduce((sum, { batch }) => sum + bytesOf(batch), 0);
  const delivery = toReplica<Committed>(context, {
    type: 'committed',
    first: deliveredIndex + 1,
    entries,
    ...sizeMark(bytes),
  });
  const { logCacheBytes } = context.settings;
  if (context.readEntry === undefined || logCacheBytes === undefined) return [delivery];
  context.cachedBytes += bytes;
  if (context.cachedBytes <= logCacheBytes) return [delivery];
  context.cachedBytes = 0;
  // Wait for the flush before unloading: other servers may have committed entries that this node is still
  // writing.
  return [delivery, awaitDurable(context.deliveredIndex)];
}

/**
 * Sends a message to the local replica. The leader sends immediately, because clients are waiting for the
 * results. A follower sends lazily, because replying to the leader is more urgent.
 */
function toReplica<M extends Message>({ leader, node, replica }: ServerContext, message: M): Effect {
  return leader === node ? send(replica, message) : sendLazily(replica, message);
}

export function notifyCaughtUp(context: ServerContext): Effect[] {
  const { caughtUp, deliveredIndex, log } = context;
  return caughtUp && deliveredIndex >= log.commitIndex
    ? [toReplica<CaughtUp>(context, { type: 'caughtUp' })]
    : [];
}

/**
 * Returns whether the entries after `base` exceed the amount retained for slow followers. That amount is at
 * most an eighth of the log's capacity, because the leader stops appending when the log is half full.
 */
function exceedsRetention({ log, settings }: ServerContext, base: number, bytes: number): boolean {
  const { logKeptBytes, logBytesMax } = settings;
  return bytes > Math.min(logKeptBytes, logBytesMax / 8) || lastIndex(log) - base > LOG_ENTRIES_MAX / 8;
}
