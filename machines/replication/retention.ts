import type { ReplicatedState } from './replicated-state.ts';
import type { Batch } from './sessions/batch.ts';
import type { ReplicaSettings } from './settings.ts';

/**
 * Returns the slot up to which a starting node passes no log to a lagging node, or 0. Release 0.4.0 left the operations
 * that it rejected in the log. A new node would defer or apply such an operation, so it must get a snapshot instead.
 * @param log The slots that the node has kept.
 */
export function lastUnretainedSlot(
  log: readonly { readonly slot: number; readonly batch: Batch }[],
  state: ReplicatedState,
  { discardDeferredUntil = {} }: ReplicaSettings,
): number {
  // A node that starts empty receives the slots to discard only later.
  let last = Math.max(0, ...Object.values(discardDeferredUntil));
  // A node with release 0.4.0 cannot install a snapshot with deferred operations.
  if (state.deferred.length > 0 && !state.isReplaying) return last;
  for (const { slot, batch } of log)
    if (slot > last && slot <= state.applied && batch.some((chunk) => state.known.hasOthers(chunk)))
      last = slot;
  return last;
}
