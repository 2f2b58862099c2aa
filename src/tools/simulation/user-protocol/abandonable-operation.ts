/**
 * One operation of a workload under `crashStop` or `slowWorld`, which may wait for a node that does not return. Once it is
 * abandoned, its requests never settle. So its code stops, and its call stays open, which a history reads as `info`.
 */
export class AbandonableOperation {
  /** Resolves when the operation is abandoned. */
  readonly abandoned: Promise<void>;
  readonly #open = new Set<{ readonly node: string; readonly hasTimeout: boolean }>();
  #resolve = (): void => {};
  #isAbandoned = false;
  #wasHopeless = false;

  constructor() {
    this.abandoned = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  /** Returns a promise that settles like the response to a request, unless the operation is abandoned first. */
  waitFor<Response>(response: Promise<Response>, node: string, hasTimeout: boolean): Promise<Response> {
    const request = { node, hasTimeout };
    this.#open.add(request);
    this.#wasHopeless = false;
    return response.finally(() => {
      this.#open.delete(request);
      return this.#isAbandoned ? new Promise(() => {}) : undefined;
    });
  }

  /**
   * Abandons the operation if it has waited only for crashed nodes since the previous call. That leaves time for a
   * response that was on its way. A workload handles its own timeouts.
   */
  abandonIfHopeless(running: readonly string[]): void {
    const open = [...this.#open];
    const isHopeless =
      open.length > 0 && open.every(({ node, hasTimeout }) => !hasTimeout && !running.includes(node));
    if (isHopeless && this.#wasHopeless) this.abandon();
    this.#wasHopeless = isHopeless;
  }

  abandon(): void {
    this.#isAbandoned = true;
    this.#resolve();
  }
}
