import type { ReplicatedState } from './replicated-state.ts';
import type { Batch } from './sessions/batch.ts';
import type { ReplicaSettings } from './settings.ts';

/**
 * Returns the slot up to which a starting node passes no log to a lagging node, or 0. An older log may hold operations that
 * were rejected for lack of their application. Another node would defer or apply them, so it must get a snapshot instead.
 *
 * The same holds for the operations of a user's application after a normal stop, when a deploy may have changed its code.
 * After a kill under load, the stores end at different slots, and a snapshot for each node would be too costly. An empty node
 * gets one even then: it may lack the code of the oldest operations, and would apply them with the code that it has.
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
  const { known } = state;
  if (known.deployed.length > 0 && log.length > 0) last = Math.max(last, 1);
  let lastDeployed = 0;
  for (const { slot, batch } of log)
    if (slot > lastDeployed && batch.some((chunk) => known.hasAny(chunk, known.deployed)))
      lastDeployed = slot;
  return lastDeployed <= state.applied ? Math.max(last, lastDeployed) : last;
}
