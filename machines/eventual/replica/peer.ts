import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import type { Receipt } from '../messages.ts';
import type { Origin } from '../versions/origin.ts';
import { digestOf, WriteSet } from '../versions/write-set.ts';

/** Tracks another server: which writes it holds, and which local writes were sent to it. */
export class Peer {
  readonly #localOrigin: Origin;
  /** The origin of the peer's writes. Undefined until its first receipt. */
  #origin: Origin | undefined;
  /** The writes that the peer has acknowledged as durable. */
  held = new WriteSet();
  /** Whether the peer has sent a receipt since it last became reachable. */
  hasAnswered = false;
  /** For how long the peer has been unreachable, counted in gossip rounds. */
  absentMs = 0;
  /** The number of transfers to the peer that were given up since the last one that it ended. */
  abandoned = 0;
  /** Whether the peer is fetching missing writes. */
  isSyncing = false;
  /**
   * The counter of the first local write sent to the peer since it became reachable. Undefined if none was
   * sent.
   */
  sentFrom: number | undefined;
  /** The number of the last probe. `#probedCounter` is the counter of the last local write at that time. */
  probe = 0;
  #probedCounter = 0;
  #backOffMs = 0;
  #waitedMs = 0;

  constructor(localOrigin: Origin) {
    this.#localOrigin = localOrigin;
  }

  get [PRIVATE_STATE](): unknown {
    return [this.#origin, this.#probedCounter, this.#backOffMs, this.#waitedMs];
  }

  handleReceipt({ origin, held, isSyncing }: Pick<Receipt, 'origin' | 'held' | 'isSyncing'>): void {
    if (origin !== this.#origin) {
      // The peer has a new incarnation, so its earlier acknowledgements no longer count.
      this.#origin = origin;
      this.held = new WriteSet();
    }
    this.hasAnswered = true;
    const before = this.acknowledged;
    this.held.addRanges(held);
    this.isSyncing = isSyncing;
    if (this.acknowledged > before) this.resetRetry();
  }

  get isKnown(): boolean {
    return this.#origin !== undefined;
  }

  /** The counter up to which the peer holds all local writes. */
  get acknowledged(): number {
    return this.held.upTo(this.#localOrigin);
  }

  get digest(): number {
    return digestOf(this.held.ranges);
  }

  /**
   * Marks the peer as unreachable. Recently sent writes may be lost, and the peer will fetch them by
   * anti-entropy.
   */
  disconnect(): void {
    this.sentFrom = undefined;
    this.hasAnswered = false;
    this.isSyncing = false;
    this.resetRetry();
  }

  /** Resets the back-off of probes. */
  resetRetry(): void {
    this.#backOffMs = 0;
    this.#waitedMs = 0;
  }

  /**
   * Advances the back-off timer by `ms`. Returns whether a probe is due because the peer has not acknowledged
   * writes that were sent to it. `counter` is the counter of the last local write.
   */
  isDue(ms: number, counter: number, maxMs: number): boolean {
    if (this.sentFrom === undefined || this.acknowledged >= counter) {
      this.resetRetry();
      return false;
    }
    this.#waitedMs += ms;
    // Recent writes may still be in flight.
    const backOffMs = Math.max(this.#backOffMs, 2 * ms);
    if (this.#waitedMs < backOffMs || this.unacknowledged(counter).isEmpty) return false;
    this.#waitedMs = 0;
    this.#backOffMs = Math.min(maxMs, 2 * backOffMs);
    this.#probedCounter = counter;
    this.probe += 1;
    return true;
  }

  /** Returns the local writes up to `counter` that were sent to the peer but not acknowledged. */
  unacknowledged(counter: number): WriteSet {
    const sent = new WriteSet();
    if (this.sentFrom !== undefined && this.sentFrom <= counter)
      sent.add(this.#localOrigin, this.sentFrom, counter);
    return sent.minus(this.held);
  }

  /** The writes that were sent before the last probe and are missing from the peer's response. */
  get lost(): WriteSet {
    return this.unacknowledged(this.#probedCounter);
  }
}
