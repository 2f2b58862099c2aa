import type { Effect } from '../../../actors/core/effects.ts';
import { WORK } from '../../../actors/core/timeouts.ts';
import type { Batch } from '../../replication/sessions/batch.ts';
import { addToTail, limitTail, trimTail } from '../../replication/snapshots/snapshot-tail.ts';
import type { Slot } from '../ballot.ts';
import type { Progress } from '../messages.ts';
import { decisionsFrom } from './decisions.ts';
import type { PaxosReplicaContext } from './replica-context.ts';

// While a replica installs a snapshot, the others keep the later decisions in their tails, because it may ask any of them.

/** Notes which decisions another replica needs. Call this before its progress is stored in `peers`. */
export function noteReceiver(context: PaxosReplicaContext, node: string, progress: Progress): void {
  const { receivers, peers, floor } = context;
  const { installing, applied } = progress;
  const isNew = installing !== undefined && installing !== peers.get(node)?.installing;
  if (!isNew && !receivers.has(node)) return;
  const needed = (installing ?? applied) + 1;
  if (isNew) fillTail(context, needed);
  const hasCaughtUp = installing === undefined && needed >= floor;
  if (hasCaughtUp || !canSupply(context, needed)) receivers.delete(node);
  else receivers.set(node, { needed, silentRounds: 0 });
}

/** Keeps the decision that the replica has just applied, if a receiver needs it. */
export function retainApplied(
  { receivers, tail, state, settings }: PaxosReplicaContext,
  batch: Batch,
): Effect[] {
  addToTail(tail, state.applied, { batch });
  const warnings = limitTail(tail, [...receivers.keys()], settings.decisionBytesMax, 'decisionBytesMax');
  if (warnings.length > 0) receivers.clear();
  return warnings;
}

/** Counts a round, and removes the decisions that no replica needs any more. */
export function releaseTail({ receivers, tail, settings, timeouts }: PaxosReplicaContext): void {
  for (const [node, receiver] of receivers) {
    receiver.silentRounds += 1;
    const limitMs = timeouts.limitMs(WORK, settings.snapshotIdleMs, node);
    if ((receiver.silentRounds - 1) * settings.progressMs > limitMs) receivers.delete(node);
  }
  trimTail(tail, Math.min(...Array.from(receivers.values(), ({ needed }) => needed)));
}

/** Makes the tail begin at `first`, if this replica still has all decisions from there on. */
function fillTail(context: PaxosReplicaContext, first: Slot): void {
  if (canSupply(context, first)) return;
  const { log, state, tail, readBatch } = context;
  const batches = decisionsFrom(log, first, state.applied, Number.POSITIVE_INFINITY, readBatch);
  if (first + batches.length <= state.applied) return;
  trimTail(tail, Number.POSITIVE_INFINITY);
  batches.forEach((batch, offset) => {
    addToTail(tail, first + offset, { batch });
  });
}

function canSupply({ tail, state }: PaxosReplicaContext, first: Slot): boolean {
  const isComplete = tail.first + tail.entries.length > state.applied;
  return first > state.applied || (isComplete && first >= tail.first);
}
