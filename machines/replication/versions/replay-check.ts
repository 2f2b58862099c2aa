import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { Applications } from '../application/applications.ts';
import type { DigestTotals } from '../state-records.ts';
import { ReplayDiffersError } from './errors.ts';

/** In the node's journal, which is flushed long before the store. */
const CHECKSUMS: JournalKey = ['checksums'];

type Totals = DigestTotals['totals'];
/** An application that the node lacks keeps the checksum of an earlier slot. */
type Checksum = readonly [application: string, total: number, slot?: number];
/** The running checksums after a slot. See {@link DigestTotals} for `since`. */
type Checksums = readonly [slot: number, since: number, totals: readonly Checksum[]];

const NO_WRITES: readonly JournalWrite[] = [];

/**
 * Protects the acknowledged results of applications. After a kill, a node applies the unsaved operations again,
 * perhaps with other code. So the node journals its running checksums, and the replay must reproduce them. `CodeCheck`
 * protects the operations after the last journal write.
 *
 * The replay must come from the node's own journal, before the node takes part in the protocol. Otherwise a node that has missed
 * the operations, and so has no checksums, would apply them with the other code, and its snapshot would end the check.
 *
 * A node that starts without an application defers its operations. The checksum then waits for their replay.
 */
export class ReplayCheck {
  readonly #applications: Applications;
  /** The checksums that the node has not reproduced yet, by application. */
  readonly #expected = new Map<string, { readonly slot: number; readonly total: number }>();
  #pendingSlot = 0;
  #journaled: Totals = [];
  #applied = 0;
  #appliedAtLastTick = 0;
  #proofOf: ((slot: number) => JournalWrite) | undefined;

  constructor(applications: Applications) {
    this.#applications = applications;
  }

  /**
   * Reads the checksums of the node's last run, which the slots that follow the loaded state must reproduce.
   * @param proofOf Returns a record to journal with the checksums, by which the protocol recognizes the slots as decided.
   */
  begin(journal: JournalView, proofOf?: (slot: number) => JournalWrite): void {
    this.#proofOf = proofOf;
    this.#journaled = this.#totals();
    const record = journal.get(CHECKSUMS);
    if (record === undefined) return;
    const [last, since, totals] = unpack(record) as Checksums;
    if (since !== this.#applications.digests.totals.since) return;
    if (last > this.#applied) this.#pendingSlot = last;
    for (const [application, total, slot = last] of totals)
      if (slot > this.#applied || this.#applications.hasDeferred(application, slot))
        this.#expected.set(application, { slot, total });
  }

  /** Whether the node has an application that the checksums protect. */
  get isNeeded(): boolean {
    return this.#applications.known.deployed.length > 0;
  }

  /** Whether the replay has not reached the checksums yet. Until then, its results may be wrong, and must not be saved. */
  get isPending(): boolean {
    return this.#pendingSlot > 0;
  }

  /** Like {@link isPending}, for the deferred operations that are being replayed. */
  get isCheckingDeferred(): boolean {
    const { replaying } = this.#applications;
    return replaying !== undefined && this.covers(replaying);
  }

  /** The slot that the replay has to reach, or 0. The node has applied it before, so it is committed. */
  get pendingSlot(): number {
    return this.#pendingSlot;
  }

  /** Returns whether a checksum will verify the application's next results. */
  covers(application: string): boolean {
    return this.#expected.has(application);
  }

  /** Continues from a loaded state. A snapshot replaces the results of the replay, and so ends the check. */
  skipTo(applied: number): void {
    this.#applied = applied;
    this.#pendingSlot = 0;
    this.#expected.clear();
  }

  /** @throws ReplayDiffersError */
  endSlot(slot: number): void {
    this.#applied = slot;
    if (!this.isPending) return;
    for (const [application, expected] of this.#expected)
      if (expected.slot === slot) this.#verify(application);
    if (slot === this.#pendingSlot) this.#pendingSlot = 0;
  }

  /** Notes that the deferred operations of one slot were replayed. @throws ReplayDiffersError */
  endDeferredSlot(application: string): void {
    const slot = this.#expected.get(application)?.slot;
    if (slot === undefined || slot > this.#applied) return;
    if (!this.#applications.hasDeferred(application, slot)) this.#verify(application);
  }

  /** Returns the write of the checksums, if they have changed. */
  takeWrites(): readonly JournalWrite[] {
    const { known, digests, isReplaying } = this.#applications;
    if (known.deployed.length === 0 || this.isPending || isReplaying) return NO_WRITES;
    const totals = this.#totals();
    if (totals.every(([, total], index) => total === this.#journaled[index]?.[1])) return NO_WRITES;
    this.#journaled = totals;
    const waiting = Array.from(this.#expected, ([name, { total, slot }]): Checksum => [name, total, slot]);
    const value = pack([this.#applied, digests.totals.since, [...totals, ...waiting]] satisfies Checksums);
    return [
      { key: CHECKSUMS, value },
      ...(this.#proofOf === undefined ? [] : [this.#proofOf(this.#applied)]),
    ];
  }

  /** Like {@link takeWrites}, but only if no slot was applied since the last call, so that no other write is likely. */
  takeWritesIfIdle(): readonly JournalWrite[] {
    const isIdle = this.#applied === this.#appliedAtLastTick;
    this.#appliedAtLastTick = this.#applied;
    return isIdle ? this.takeWrites() : NO_WRITES;
  }

  #verify(application: string): void {
    const { known, code, digests } = this.#applications;
    if (!known.has(application)) return;
    const { slot, total } = this.#expected.get(application)!;
    const isEqual = digests.of(application).totalAt(this.#applied) === total;
    if (!isEqual && !code.isOverridden(application)) throw new ReplayDiffersError(application, slot);
    this.#expected.delete(application);
  }

  #totals(): Totals {
    const { known, digests } = this.#applications;
    return known.deployed.map((application) => [application, digests.of(application).totalAt(this.#applied)]);
  }
}
