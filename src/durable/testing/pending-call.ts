/** A promise that reports when something starts to wait for it, with `await`, `then` or `Promise.all`. */
export class PendingCall<Result> extends Promise<Result> {
  /** Promises that are derived from this one are ordinary promises. */
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  #onAwaited: (() => void) | undefined;

  /** Sets the function to call when something waits for the promise. */
  whenAwaited(listener: () => void): this {
    this.#onAwaited = listener;
    return this;
  }

  /** Prevents an unhandled rejection, without waiting for the promise. */
  markHandled(): void {
    void super.then(undefined, () => {});
  }

  // biome-ignore lint/suspicious/noThenProperty: this class is a promise.
  override then<Fulfilled = Result, Rejected = never>(
    onFulfilled?: ((value: Result) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.#onAwaited?.();
    return super.then(onFulfilled, onRejected);
  }
}
