import type { ReplicatedState } from './replicated-state.ts';
import type { Batch } from './sessions/batch.ts';
import type { ReplicaSettings } from './settings.ts';

/**
 * Returns the slot up to which a starting node passes no log to a lagging node, or 0. An older log may hold operations that
 * were rejected for lack of their application. Another node would defer or apply them, so it must get a snapshot instead.
 * @param log The slots that the node has kept.
 */
export function lastUnretainedSlot(
  log: readonly { readonly slot: number; readonly batch: Batch }[],
  state: ReplicatedState,
  { discardDeferredUntil = {} }: ReplicaSettings,
): number {
  // A node that starts empty receives the slots to discard only later.
  let last = Math.max(0, ...Object.values(discardDeferredUntil));
  for (const { slot, batch } of log)
    if (slot > last && slot <= state.applied && batch.some((chunk) => state.known.hasOthers(chunk)))
      last = slot;
  return last;
}
