import type { Effect } from '../../actors/core/effects.ts';
import { WORK } from '../../actors/core/timeouts.ts';
import { addToTail, limitTail, trimTail } from '../replication/snapshots/snapshot-tail.ts';
import { nodeOfMember } from './configuration.ts';
import { entriesFrom, termAt } from './log.ts';
import { firstUnacknowledged, type Progress } from './progress.ts';
import type { ServerContext } from './server-context.ts';

// A leader moves compacted entries to its tail while a follower that has received a snapshot still needs them.

/** The limit of the tail, as a share of `logBytesMax`. */
const TAIL_SHARE = 3 / 8;

/** Like `termAt`, but includes the tail. */
export function retainedTermAt({ log, tail }: ServerContext, index: number): number | undefined {
  return termAt(log, index) ?? tail.entries[index + 1 - tail.first]?.previousTerm;
}

/** Adds the needed entries up to `last` to the tail. Call this before they are compacted. */
export function retainUpTo(context: ServerContext, last: number): Effect[] {
  const { log, tail, settings } = context;
  const receivers = receiversOf(context);
  const first = Math.max(log.base.index + 1, Math.min(...receivers.values()));
  if (first > last) {
    releaseTail(context);
    return [];
  }
  const entries = entriesFrom(log, first, last, Number.POSITIVE_INFINITY, context.readEntry);
  entries.forEach((entry, offset) => {
    addToTail(tail, first + offset, { ...entry, previousTerm: termAt(log, first + offset - 1)! });
  });
  const lagging = [...receivers].filter(([, needed]) => needed <= last).map(([node]) => node);
  return limitTail(tail, lagging, settings.logBytesMax * TAIL_SHARE, 'logBytesMax');
}

/** Removes the entries that no follower needs any more. */
export function releaseTail(context: ServerContext): void {
  if (context.tail.entries.length > 0) trimTail(context.tail, Math.min(...receiversOf(context).values()));
}

/** Returns the first index that each follower needs, if it was offered a snapshot and can continue from this leader's entries. */
function receiversOf(context: ServerContext): Map<string, number> {
  const { settings, timeouts } = context;
  const receivers = new Map<string, number>();
  for (const [member, progress] of context.progress) {
    if (progress.snapshotIndex === 0) continue;
    const node = nodeOfMember(member);
    const needed = firstNeeded(progress);
    const isGone = timeouts.hasExpired(WORK, settings.snapshotIdleMs, progress.lastActiveMs, node);
    if (!isGone && retainedTermAt(context, needed - 1) !== undefined) receivers.set(node, needed);
  }
  return receivers;
}

function firstNeeded(progress: Progress): number {
  return progress.matchIndex < progress.snapshotIndex
    ? progress.snapshotIndex + 1
    : firstUnacknowledged(progress);
}
