import {
  type Batch,
  bytesOf,
  NO_OP,
  nothingPending,
  type Pending,
  type StampBatch,
  takeBatch,
} from '../../replication/sessions/batch.ts';
import { ACCEPTED_SLOTS_MAX } from '../acceptor/acceptor-records.ts';
import type { Pvalue, Slot } from '../ballot.ts';
import type { PaxosSettings } from '../settings.ts';

/** Approximate limit on the bytes in flight while the leader re-proposes pvalues of earlier ballots. */
export const BACKLOG_WINDOW_BYTES = 512 * 1024;

/** The commands that an active leader has yet to propose, and the slots that it has proposed. */
export interface Proposals {
  /** The next slot to open. */
  nextSlot: Slot;
  /** Slots to open first: pvalues of earlier ballots, with no-ops in the gaps. */
  readonly adopted: { readonly slot: Slot; readonly batch: Batch }[];
  readonly pending: Pending;
  /** The size in bytes of each slot that is proposed but not yet decided. */
  readonly open: Map<Slot, number>;
  openBytes: number;
  /** The size in bytes of each slot that acceptors still keep, starting at `floor`. */
  readonly kept: Map<Slot, number>;
  keptBytes: number;
  floor: Slot;
}

/**
 * Returns the initial proposals of a newly adopted ballot (PMMC, figure 7). The leader must re-propose each
 * value in `accepted`, which is the result of pmax. Gaps between those slots are filled with no-ops.
 */
export function proposalsAfter(accepted: ReadonlyMap<Slot, Pvalue>, floor: Slot): Proposals {
  let last = floor - 1;
  for (const slot of accepted.keys()) last = Math.max(last, slot);
  const adopted: { slot: Slot; batch: Batch }[] = [];
  for (let slot = floor; slot <= last; slot++)
    adopted.push({ slot, batch: accepted.get(slot)?.batch ?? NO_OP });
  return {
    nextSlot: last + 1,
    adopted,
    pending: nothingPending(),
    open: new Map(),
    openBytes: 0,
    kept: new Map(),
    keptBytes: 0,
    floor,
  };
}

/** Opens and returns the next slot. Returns undefined if nothing is waiting or a limit is reached. */
export function openSlot(
  proposals: Proposals,
  settings: PaxosSettings,
  stamp?: StampBatch,
): { slot: Slot; batch: Batch } | undefined {
  if (!hasRoom(proposals, settings)) return undefined;
  const next = proposals.adopted.shift() ?? takePending(proposals, settings, stamp);
  if (next === undefined) return undefined;
  const bytes = bytesOf(next.batch);
  proposals.open.set(next.slot, bytes);
  proposals.openBytes += bytes;
  // The floor can pass an adopted slot before it is opened. Nothing would free its bytes until the floor rises again.
  if (next.slot < proposals.floor) return next;
  proposals.kept.set(next.slot, bytes);
  proposals.keptBytes += bytes;
  return next;
}

/** Removes a decided slot from the window. */
export function closeSlot(proposals: Proposals, slot: Slot): void {
  proposals.openBytes -= proposals.open.get(slot) ?? 0;
  proposals.open.delete(slot);
}

/** Records that the acceptors no longer keep the slots below `floor`. */
export function collectSlots(proposals: Proposals, floor: Slot): void {
  if (floor <= proposals.floor) return;
  proposals.floor = floor;
  for (const [slot, bytes] of proposals.kept) {
    if (slot >= floor) continue;
    proposals.kept.delete(slot);
    proposals.keptBytes -= bytes;
  }
}

/**
 * Returns whether the leader may open a slot. It uses only half of an acceptor's capacity, so that an
 * acceptor that learns the floor late still has room.
 */
function hasRoom(proposals: Proposals, settings: PaxosSettings): boolean {
  const next = proposals.adopted[0]?.slot ?? proposals.nextSlot;
  // Slots that are decided together are applied in one turn. A full window of backlog would take so long that
  // other nodes would suspect the leader.
  if (proposals.adopted.length > 0 && proposals.openBytes >= BACKLOG_WINDOW_BYTES) return false;
  return (
    proposals.open.size < settings.windowSlots &&
    proposals.openBytes < settings.windowBytesMax &&
    next < proposals.floor + ACCEPTED_SLOTS_MAX / 2 &&
    proposals.keptBytes < settings.acceptedBytesMax / 2
  );
}

function takePending(
  proposals: Proposals,
  settings: PaxosSettings,
  stamp?: StampBatch,
): { slot: Slot; batch: Batch } | undefined {
  const batch = takeBatch(proposals.pending, settings, stamp);
  return batch === undefined ? undefined : { slot: proposals.nextSlot++, batch };
}
