import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import type { Applications } from '../application/applications.ts';
import type { DigestTotals } from '../state-records.ts';
import { ReplayDiffersError } from './errors.ts';

/** In the node's journal, which is flushed long before the store. */
const CHECKSUMS: JournalKey = ['checksums'];

type Totals = DigestTotals['totals'];
/** The running checksums after a slot. See {@link DigestTotals} for `since`. */
type Checksums = readonly [slot: number, since: number, totals: Totals];

const NO_WRITES: readonly JournalWrite[] = [];

/**
 * Protects the applications that have no version in force. After a kill, a node applies the unsaved operations again,
 * perhaps with other code. So the node journals its running checksums, and the replay must reproduce them. The operations
 * after the last journal write are not protected.
 *
 * The replay must come from the node's own journal, before the node takes part in the protocol. Otherwise a node that has missed
 * the operations, and so has no checksums, would apply them with the other code, and its snapshot would end the check.
 */
export class ReplayCheck {
  readonly #applications: Applications;
  #expected: Checksums | undefined;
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
    const checksums = unpack(record) as Checksums;
    const [slot, since] = checksums;
    if (slot > this.#applied && since === this.#applications.digests.totals.since) this.#expected = checksums;
  }

  /** Whether the replay has not reached the checksums yet. Until then, its results may be wrong, and must not be saved. */
  get isPending(): boolean {
    return this.#expected !== undefined;
  }

  /** The slot that the replay has to reach, or 0. The node has applied it before, so it is committed. */
  get pendingSlot(): number {
    return this.#expected?.[0] ?? 0;
  }

  /** Returns whether a checksum will verify the application's results in the next slot. */
  covers(application: string): boolean {
    return this.#expected?.[2].some(([name]) => name === application) ?? false;
  }

  /** Continues from a loaded state. A snapshot replaces the results of the replay, and so ends the check. */
  skipTo(applied: number): void {
    this.#applied = applied;
    this.#expected = undefined;
  }

  /** @throws ReplayDiffersError */
  endSlot(slot: number): void {
    this.#applied = slot;
    if (this.#expected?.[0] !== slot) return;
    const { known, code, digests } = this.#applications;
    for (const [application, total] of this.#expected[2]) {
      if (!known.has(application) || code.isOverridden(application)) continue;
      if (digests.of(application).totalAt(slot) !== total) throw new ReplayDiffersError(application, slot);
    }
    this.#expected = undefined;
  }

  /** Returns the write of the checksums, if they have changed. */
  takeWrites(): readonly JournalWrite[] {
    const { known, digests, isReplaying } = this.#applications;
    if (known.deployed.length === 0 || this.isPending || isReplaying) return NO_WRITES;
    const totals = this.#totals();
    if (totals.every(([, total], index) => total === this.#journaled[index]?.[1])) return NO_WRITES;
    this.#journaled = totals;
    const value = pack([this.#applied, digests.totals.since, totals] satisfies Checksums);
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

  #totals(): Totals {
    const { known, code, digests } = this.#applications;
    return known.deployed
      .filter((application) => code.inForce(application) === null)
      .map((application) => [application, digests.of(application).totalAt(this.#applied)]);
  }
}
