/** Tracks how far the shard's journal is durable, and how far the tasks of an executor need it to be. */
export class JournalProgress {
  /** The highest sequence number that is on disk, according to the shard's last frame. */
  durable = 0;
  /** The highest sequence number that a task has waited for. */
  #needed = 0;
  /** The highest sequence number that the shard was asked to make durable. */
  #requested = 0;

  /**
   * Returns whether the journal is durable up to `sequence`. If not, {@link takeRequest} asks the shard to notify the
   * executor when it is.
   */
  isDurableUpTo(sequence: number): boolean {
    if (sequence <= this.durable) return true;
    this.#needed = Math.max(this.#needed, sequence);
    return false;
  }

  /** Returns the sequence number that tasks wait for, unless an earlier call has returned it. */
  takeRequest(): number | undefined {
    if (this.#needed <= this.#requested) return undefined;
    this.#requested = this.#needed;
    return this.#needed;
  }

  /** Forgets the requests of the previous epoch. */
  beginEpoch(): void {
    this.#needed = 0;
    this.#requested = 0;
  }
}
