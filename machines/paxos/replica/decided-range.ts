import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { partsOf, toBallot, toCount } from '../acceptor/acceptor-records.ts';
import { type Ballot, highestBallot, LOWEST_BALLOT, type Pvalue, type Slot } from '../ballot.ts';
import { holdsDecidedValue } from '../rules/decided-value.ts';

/*
 * If all nodes stop under load, their stores end at different slots. The acceptors still have the slots in
 * between, but an accepted value is not necessarily the decided value. Each replica therefore stores a range
 * that identifies which pvalues are decisions. Without it, a replica that is one second behind would need a
 * snapshot of the whole state.
 */

/**
 * Every slot at or above `fromSlot` that the replica has learned was decided in `ballot` or in a lower
 * ballot.
 */
export interface DecidedRange {
  ballot: Ballot;
  fromSlot: Slot;
}

/** The decisions that a replica recovers at startup for slots that it has applied before. */
export interface Recalled {
  readonly range: DecidedRange;
  readonly decided: readonly Pvalue[];
}

/**
 * Stored in the store but not part of the replicated state, because replicas may learn the same slot in
 * different ballots. The journal has a record of its own, which goes with the checksums of `ReplayCheck`.
 */
const RANGE: JournalKey = ['decided'];

/** Returns a range that makes no claim about the slots up to `slot`. */
export function rangeAfter(slot: Slot): DecidedRange {
  return { ballot: LOWEST_BALLOT, fromSlot: slot + 1 };
}

export function rangeRecord({ ballot, fromSlot }: DecidedRange, applied: Slot): JournalWrite {
  return { key: RANGE, value: pack([fromSlot, applied, ...partsOf(ballot)]) };
}

/**
 * Recovers decisions from the local acceptor's pvalues. A pvalue holds the decided batch if its ballot is at
 * least the ballot in which the slot was decided (PMMC, invariant C2).
 */
export function recall(store: JournalView, applied: Slot, accepted: readonly Pvalue[]): Recalled {
  const range = loadRange(store, applied) ?? rangeAfter(applied);
  const decided = accepted.filter(
    (pvalue) =>
      pvalue.slot >= range.fromSlot && pvalue.slot <= applied && holdsDecidedValue(pvalue, range.ballot),
  );
  return { range, decided };
}

/** Adds the decisions of the slots after `applied` and up to `last`, which the replica has applied but not saved. */
export function recallUnsaved(
  recalled: Recalled,
  journal: JournalView,
  { applied, last }: { readonly applied: Slot; readonly last: Slot },
  accepted: readonly Pvalue[],
): Recalled {
  if (last <= applied) return recalled;
  const unsaved = recall(journal, last, accepted);
  return {
    range: { ...recalled.range, ballot: highestBallot(recalled.range.ballot, unsaved.range.ballot) },
    decided: [...recalled.decided, ...unsaved.decided.filter(({ slot }) => slot > applied)],
  };
}

function loadRange(store: JournalView, applied: Slot): DecidedRange | undefined {
  const record = store.get(RANGE);
  if (record === undefined) return undefined;
  const [fromSlot, toSlot, ...ballot] = unpack(record) as unknown[];
  // The record is stale if the state has advanced without it, as by a snapshot or in older data.
  return toCount(toSlot) < applied ? undefined : { ballot: toBallot(ballot), fromSlot: toCount(fromSlot) };
}
