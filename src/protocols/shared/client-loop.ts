/** Base class of the clients and administrators of an experiment, which repeat a round of random calls. */
export abstract class ClientLoop {
  protected isStopped = false;
  #held: Promise<unknown> | undefined;

  /** Runs rounds until {@link stop} is called. Resolves when the last round has ended. */
  async run(): Promise<void> {
    while (!this.isStopped) {
      const held = this.#held;
      this.#held = undefined;
      await (held ?? this.round());
    }
  }

  /** Begins no further round until the promise has settled. */
  holdUntil(promise: Promise<unknown>): void {
    this.#held = Promise.allSettled([promise]);
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Makes some calls and pauses. Resolves when the calls have settled and the pause is over. */
  protected abstract round(): Promise<void>;
}
