const BYTES = { min: 256 * 1024, max: 16 * 1024 * 1024 };
/** The time that operations may spend in the queues of the cluster, beyond twice the fastest response. */
const QUEUED_MS_MAX = 1500;

/**
 * Limits the bytes of a session's operations that are in the cluster.
 *
 * An operation that the leader has accepted uses its links even after the call has timed out. So the excess waits in the
 * client, which can still drop it. The window doubles with each round trip while it is in use and responses are quick.
 */
export class SendWindow {
  #bytes = BYTES.min;
  #fastestMs = Number.POSITIVE_INFINITY;

  /** The current limit. A larger operation is sent alone. */
  get bytes(): number {
    return this.#bytes;
  }

  /** @param isFull Whether other operations are waiting for room. */
  noteAnswered(bytes: number, responseMs: number, isFull: boolean): void {
    this.#fastestMs = Math.min(this.#fastestMs, responseMs);
    if (responseMs > QUEUED_MS_MAX + 2 * this.#fastestMs)
      this.#bytes = Math.max(BYTES.min, this.#bytes - bytes / 2);
    else if (isFull) this.#bytes = Math.min(BYTES.max, this.#bytes + bytes);
  }
}
