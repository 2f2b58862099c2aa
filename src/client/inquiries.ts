/**
 * Numbers a session's inquiries about its operations in flight, and determines which replies are still meaningful. A reply
 * says nothing about operations that were sent, or sent again, after its inquiry.
 */
export class Inquiries {
  #last = 0;
  /** The replies to all inquiries up to this one are ignored. */
  #outdated = 0;
  /** The first operation that was unsent when the oldest later inquiry left. */
  #firstUnsent = 0;

  /** Returns the id of a new inquiry. */
  begin(firstUnsent: number): number {
    if (this.#last === this.#outdated) this.#firstUnsent = firstUnsent;
    return ++this.#last;
  }

  /**
   * Accepts the first reply to any current inquiry.
   * @returns The first operation that the reply does not cover, or undefined if the reply is outdated.
   */
  accept(id: number): number | undefined {
    if (id <= this.#outdated || id > this.#last) return undefined;
    this.outdate();
    return this.#firstUnsent;
  }

  outdate(): void {
    this.#outdated = this.#last;
  }
}
