import type { ReplicatedState } from './replicated-state.ts';
import type { Batch } from './sessions/batch.ts';
import type { ReplicaSettings } from './settings.ts';

/** The slots that a starting node has kept. */
type KeptLog = readonly { readonly slot: number; readonly batch: Batch }[];

/**
 * Returns the slot up to which a starting node passes no log to a lagging node, or 0. An older log may hold operations that
 * were rejected for lack of their application. Another node would defer or apply them, so it must get a snapshot instead.
 *
 * With a user's application, an empty node always gets a snapshot: it may lack the code of the oldest operations, and would
 * apply them with the code that it has.
 */
export function lastUnretainedSlot(
  log: KeptLog,
  state: ReplicatedState,
  { discardDeferredUntil = {} }: ReplicaSettings,
): number {
  // A node that starts empty receives the slots to discard only later.
  let last = Math.max(0, ...Object.values(discardDeferredUntil));
  for (const { slot, batch } of log)
    if (slot > last && slot <= state.applied && batch.some((chunk) => state.known.hasOthers(chunk)))
      last = slot;
  return state.known.deployed.length > 0 && log.length > 0 ? Math.max(last, 1) : last;
}

/**
 * Returns the last slot with an operation of a user's application after a normal stop, or 0. A deploy may have changed the
 * code, so a node that lacks this slot should get a snapshot. After a kill under load, the stores end at different slots,
 * and a snapshot for each node would be too costly.
 *
 * An outvoted node supplies no snapshot, so it passes on these slots as a last resort, as it would after a kill. Otherwise
 * the lagging node could wait forever. That node stops if it lacks the version of an operation.
 */
export function lastDeployedSlot(log: KeptLog, { known, applied }: ReplicatedState): number {
  let last = 0;
  for (const { slot, batch } of log)
    if (slot > last && batch.some((chunk) => known.hasAny(chunk, known.deployed))) last = slot;
  return last <= applied ? last : 0;
}
