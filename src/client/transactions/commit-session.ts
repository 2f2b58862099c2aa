import { RetransmissionWindow } from '../../../machines/shared/retransmission-window.ts';
import type { AbortReason, Outcome } from '../../../machines/two-phase-commit/client-messages.ts';
import { UnknownOutcomeError } from '../../errors.ts';
import type { Call } from '../call.ts';

/** The outcome of a commit. */
export type Committed =
  { readonly outcome: 'committed' } | { readonly outcome: 'aborted'; readonly reason: AbortReason };

/** A transaction submitted for commit. */
export interface PendingCommit {
  /** The output of `encodeTransaction`. */
  readonly transaction: Uint8Array;
  readonly call: Call<Committed>;
  /** The latest slot known when the transaction was first sent. */
  fromSlot: number | undefined;
  /** When the first copy was sent. */
  firstSentMs: number;
  sentMs: number;
  /** The number of inquiries that the client had sent before the latest copy. Undefined if a copy is due. */
  inquiriesBefore: number | undefined;
}

/** The transactions sent within one session with a leader, indexed by sequence number. */
export class CommitSession {
  /** The id that the cluster assigned to the session. */
  readonly number: number;
  /** When the unanswered commits fail with an unknown outcome. Set once the leader is known to have exited. */
  endsMs = Number.POSITIVE_INFINITY;
  /** The unanswered commits, including those whose calls have timed out. */
  readonly commits = new RetransmissionWindow<PendingCommit>();

  /** The size of their transactions. */
  bytes = 0;

  readonly latestSlot: LatestSlot;

  constructor(number: number, latestSlot: LatestSlot) {
    this.latestSlot = latestSlot;
    this.number = number;
  }

  add(commit: PendingCommit): void {
    commit.fromSlot = this.latestSlot.next;
    this.commits.push(commit);
    this.bytes += commit.transaction.length;
  }

  /** Settles commits with the outcomes that the leader reported. Returns the commits whose outcomes were new. */
  settle(outcomes: readonly Outcome[]): PendingCommit[] {
    const settled: PendingCommit[] = [];
    for (const outcome of outcomes) {
      const commit = this.commits.acknowledge(outcome[0]);
      if (commit === undefined) continue;
      this.bytes -= commit.transaction.length;
      settled.push(commit);
      settleWith(commit.call, outcome);
    }
    return settled;
  }
}

function settleWith(call: Call<Committed>, outcome: Outcome): void {
  if (outcome[1] === 'committed') call.resolve({ outcome: 'committed' });
  else if (outcome[1] === 'aborted') call.resolve({ outcome: 'aborted', reason: outcome[2] });
  else call.reject(new UnknownOutcomeError(call.what, 'the leader has restarted or dropped the session'));
}

/**
 * The latest slot that a Paxos Commit leader has reported. A transaction submitted afterwards gets a later slot.
 * So if a new leader knows all slots from this one on and does not find the transaction, the transaction never
 * started.
 */
export class LatestSlot {
  #next: number | undefined;

  /** Undefined if the protocol has no slots. */
  get next(): number | undefined {
    return this.#next;
  }

  note(nextSlot: number | undefined): void {
    if (nextSlot !== undefined) this.#next = Math.max(nextSlot, this.#next ?? 0);
  }
}

/**
 * Lets the sessions of one leadership share their latest slot, so that an idle client also knows a recent one.
 * Other leaderships do not share it, because slots go back when a cluster is restored from a copy.
 */
export class LatestSlots {
  #leadership: number | undefined;
  #slot = new LatestSlot();

  of(leadership: number | undefined): LatestSlot {
    if (leadership !== this.#leadership) this.#slot = new LatestSlot();
    this.#leadership = leadership;
    return this.#slot;
  }
}
