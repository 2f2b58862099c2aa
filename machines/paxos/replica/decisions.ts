import { type Batch, bytesOf } from '../../replication/sessions/batch.ts';
import type { ReadBatch } from '../acceptor/acceptor-records.ts';
import { type Ballot, compareBallots, highestBallot, type Pvalue, type Slot } from '../ballot.ts';
import type { Decisions, Unloading } from '../messages.ts';
import { holdsDecidedValue } from '../rules/decided-value.ts';
import { type DecidedRange, type Recalled, rangeAfter } from './decided-range.ts';

/**
 * `unload` copies the `decided` map only up to this size, because a larger map rarely outgrows its hash
 * table.
 */
const RENEWED_SLOTS_MAX = 1024;

/** A replica's knowledge of the slots before and after the next slot to apply. */
export interface DecisionLog {
  /** Decided batches that are waiting for an earlier slot or were applied recently. */
  decided: Map<Slot, Batch>;
  decidedBytes: number;
  /**
   * Applied slots whose batch is only in the journal, each with the ballot under which it is stored there.
   */
  readonly unloaded: Map<Slot, Ballot>;
  /**
   * Pvalues that the local acceptor has accepted for slots that are not yet applied. Most of them will be
   * decided.
   */
  accepted: Map<Slot, Pvalue>;
  /** Slots that are decided but whose batch is not known yet, each with the deciding ballot. */
  readonly announced: Map<Slot, Ballot>;
  /** The highest slot that is known to be decided. */
  highest: Slot;
  readonly range: DecidedRange;
  /** After a kill, `range` and the local acceptor's pvalues may not yield the decisions up to this slot. */
  unprovenSlot: Slot;
}

export function emptyDecisionLog(highest: Slot): DecisionLog {
  return {
    decided: new Map(),
    decidedBytes: 0,
    unloaded: new Map(),
    accepted: new Map(),
    announced: new Map(),
    highest,
    range: rangeAfter(highest),
    unprovenSlot: 0,
  };
}

/** Returns the decision log of a replica at startup, filled with the recovered decisions. It updates `range` in place. */
export function recalledDecisionLog(
  applied: Slot,
  { range, decided }: Recalled,
  bytesMax: number,
): DecisionLog {
  const log = { ...emptyDecisionLog(applied), range };
  for (const { slot, batch } of decided) addDecided(log, slot, batch);
  prune(log, applied, bytesMax);
  return log;
}

/** Records a pvalue that the local acceptor has accepted. */
export function noteAccepted(log: DecisionLog, pvalue: Pvalue, applied: Slot): void {
  // Ignore a pvalue for a decided slot, because nothing would ever delete it.
  if (pvalue.slot <= applied || log.decided.has(pvalue.slot)) return;
  log.accepted.set(pvalue.slot, pvalue);
  const ballot = log.announced.get(pvalue.slot);
  if (ballot !== undefined) noteDecided(log, ballot, pvalue.slot, undefined, applied);
}

/**
 * Records that a slot is decided. Without `batch`, the value is the batch accepted in `ballot` or a later
 * ballot (PMMC, invariant C2).
 */
export function noteDecided(
  log: DecisionLog,
  ballot: Ballot,
  slot: Slot,
  batch: Batch | undefined,
  applied: Slot,
): void {
  log.highest = Math.max(log.highest, slot);
  if (slot <= applied || log.decided.has(slot)) return;
  const accepted = log.accepted.get(slot);
  const known =
    batch ?? (accepted !== undefined && holdsDecidedValue(accepted, ballot) ? accepted.batch : undefined);
  if (known === undefined) {
    log.announced.set(slot, ballot);
    return;
  }
  if (compareBallots(ballot, log.range.ballot) > 0) {
    // The pvalues of the earlier ballots no longer count as decided.
    log.unprovenSlot = Math.max(log.unprovenSlot, slot - 1, applied);
    log.range.ballot = ballot;
  }
  addDecided(log, slot, known);
}

/** Records the decisions that another replica has sent. */
export function noteDecisions(
  log: DecisionLog,
  { firstSlot, batches, ballot }: Decisions,
  applied: Slot,
): void {
  const { range } = log;
  for (let slot = Math.max(firstSlot, applied + 1); slot < firstSlot + batches.length; slot++) {
    if (ballot === undefined) range.fromSlot = Math.max(range.fromSlot, slot + 1);
    else range.ballot = highestBallot(range.ballot, ballot);
    log.unprovenSlot = Math.max(log.unprovenSlot, slot);
    addDecided(log, slot, batches[slot - firstSlot]!);
  }
}

export function addDecided(log: DecisionLog, slot: Slot, batch: Batch): void {
  log.highest = Math.max(log.highest, slot);
  log.announced.delete(slot);
  log.accepted.delete(slot);
  if (log.decided.has(slot)) return;
  log.decided.set(slot, batch);
  log.decidedBytes += bytesOf(batch);
}

/** Drops applied batches from memory if the journal holds them. */
export function unload(log: DecisionLog, { pvalues, keptFrom }: Unloading): void {
  for (const { ballot, slot, batch } of pvalues) {
    // The batch that the local acceptor accepted is not necessarily the decided batch.
    if (log.decided.get(slot) !== batch) continue;
    log.decided.delete(slot);
    log.decidedBytes -= bytesOf(batch);
    log.unloaded.set(slot, ballot);
  }
  // Copy the maps to help the garbage collector. A hash table that a Map has outgrown still references its
  // entries and the next table. Once such a table reaches the old generation, every later batch would be
  // promoted there too.
  log.accepted = new Map(log.accepted);
  if (log.decided.size <= RENEWED_SLOTS_MAX) log.decided = new Map(log.decided);
  let lost = 0;
  for (const slot of log.unloaded.keys()) {
    if (slot >= keptFrom) break;
    log.unloaded.delete(slot);
    lost = slot;
  }
  // Drop the earlier slots too, because a replica that lacks the lost slot needs a snapshot anyway.
  if (lost > 0) skipTo(log, lost);
}

/** Deletes the oldest applied batches until the log fits in `bytesMax`. */
export function prune(log: DecisionLog, applied: Slot, bytesMax: number): void {
  if (log.decidedBytes <= bytesMax) return;
  for (const [slot, batch] of log.decided) {
    if (log.decidedBytes <= bytesMax) return;
    if (slot > applied) continue;
    log.decided.delete(slot);
    log.decidedBytes -= bytesOf(batch);
  }
}

/** Deletes the slots that an installed snapshot covers. */
export function skipTo(log: DecisionLog, applied: Slot): void {
  log.highest = Math.max(log.highest, applied);
  log.range.fromSlot = Math.max(log.range.fromSlot, applied + 1);
  for (const [slot, batch] of log.decided) {
    if (slot > applied) continue;
    log.decided.delete(slot);
    log.decidedBytes -= bytesOf(batch);
  }
  for (const slots of [log.accepted, log.announced]) {
    for (const slot of slots.keys()) if (slot <= applied) slots.delete(slot);
  }
}

/**
 * Returns consecutive decided batches from `first` to at most `last`, limited to about `bytesMax` bytes.
 * Returns none if the first was deleted.
 */
export function decisionsFrom(
  log: DecisionLog,
  first: Slot,
  last: Slot,
  bytesMax: number,
  read?: ReadBatch,
): Batch[] {
  const batches: Batch[] = [];
  let bytes = 0;
  for (let slot = first; slot <= last; slot++) {
    const ballot = log.unloaded.get(slot);
    const batch = ballot === undefined ? log.decided.get(slot) : read?.(slot, ballot);
    if (batch === undefined) break;
    bytes += bytesOf(batch);
    if (batches.length > 0 && bytes > bytesMax) break;
    batches.push(batch);
  }
  return batches;
}
