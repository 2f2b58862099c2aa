import type { ShardClock } from '../clock.ts';
import type { Entry, MailboxEntries } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { STEADY_MS } from './timing.ts';

/** Calls that arrive this soon are suspect too, because callers repeat those that were not stored. */
const ARRIVALS_MS = 2000;
/** The most arrivals that are suspect, and the most entries of a backlog that are tried together. */
export const ENTRIES_MAX = 64;

/** One period of probation. It decides which work may have caused the last death, apart from that of known suspects. */
export class Period {
  readonly startMs: number;
  lastTrialMs: number;
  readonly #entries: MailboxEntries;
  readonly #clock: ShardClock;
  readonly #lastDueMs: number;
  #lastSequence: number;

  constructor(entries: MailboxEntries, clock: ShardClock) {
    this.#entries = entries;
    this.#clock = clock;
    this.startMs = clock.now();
    this.lastTrialMs = this.startMs;
    this.#lastDueMs = clock.timeMs() + ARRIVALS_MS;
    this.#lastSequence = entries.last + ENTRIES_MAX;
  }

  /** Whether the last trial was so long ago that no more suspect work is expected. */
  get isCalm(): boolean {
    return this.#clock.now() - this.lastTrialMs >= ARRIVALS_MS;
  }

  /** Background work stores its progress, so it soon reaches the actor at which the last run has died. */
  get coversBackground(): boolean {
    return this.#clock.now() - this.startMs < STEADY_MS;
  }

  tick(): void {
    if (this.#clock.now() - this.startMs >= ARRIVALS_MS)
      this.#lastSequence = Math.min(this.#lastSequence, this.#entries.last);
  }

  coversEntry({ sequence }: Entry): boolean {
    return sequence <= this.#lastSequence;
  }

  coversLoad({ dueMs = Number.POSITIVE_INFINITY, mailbox }: ManagedActor): boolean {
    if (dueMs <= this.#lastDueMs) return true;
    const head = mailbox.at(0);
    // Without mail or a due timer, a deploy has caused the load, and every run would repeat it.
    return head === undefined
      ? dueMs > this.#clock.timeMs() && this.coversBackground
      : this.coversEntry(head);
  }
}
