/** A caller may wait for more than the reply, such as the output of a short function that it has started. */
const CALLED_MS = 1000;

/** Where an operation comes from. An `operator` resumes or retries an actor, which releases stored work. */
export type Source = 'caller' | 'actor' | 'inbox' | 'operator';

/** How recently an actor was needed, which decides its rank and its eviction. Times are by the monotonic clock. */
export class Usage {
  /** Whether the actor has been used since the last eviction sweep. */
  isUsed = true;
  /** Whether an operation has arrived since the actor entered memory. Otherwise, only stored work has woken it. */
  wasAddressed = false;
  /** When a caller, and when another actor last addressed the actor. */
  #calledMs = Number.NEGATIVE_INFINITY;
  #signalledMs = Number.NEGATIVE_INFINITY;

  /** Protects the actor from the next sweep, and from an eviction that has already selected it. */
  markUsed(): void {
    this.isUsed = true;
  }

  markUnused(): void {
    this.isUsed = false;
  }

  noteAddressed(source: Source, nowMs: number): void {
    this.wasAddressed = true;
    if (source === 'caller') this.#calledMs = nowMs;
    else if (source === 'actor') this.#signalledMs = nowMs;
    else if (source === 'operator') this.#calledMs = this.#signalledMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns whether the work of the actor yields to that of the actors that have just been called. */
  isBackgroundAt(nowMs: number): boolean {
    return nowMs - this.#calledMs >= CALLED_MS;
  }

  /** Returns whether another actor has just addressed the actor. */
  isSignalledAt(nowMs: number): boolean {
    return nowMs - this.#signalledMs < CALLED_MS;
  }
}
