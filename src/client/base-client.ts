import { ClosedError } from '../errors.ts';
import { type ClientOptions, TIMEOUT_MS } from './client-options.ts';
import type { Gateway } from './gateway.ts';

/** What the cluster of any protocol provides to a client. */
export interface BaseClientDependencies {
  /** Called when the client is closed. */
  readonly closed: () => void;
}

const IN_FLIGHT_MAX = 65_536;

/** The name, limits and lifecycle that the clients of all protocols share. */
export abstract class BaseClient implements AsyncDisposable {
  readonly name: string;
  protected readonly timeoutMs: number;
  protected readonly inFlightMax: number;
  readonly #gateway: Gateway;
  readonly #onClosed: () => void;
  #isClosed = false;

  protected constructor(name: string, gateway: Gateway, options: ClientOptions & BaseClientDependencies) {
    this.name = name;
    this.#gateway = gateway;
    this.timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
    this.inFlightMax = options.inFlightMax ?? IN_FLIGHT_MAX;
    this.#onClosed = options.closed;
  }

  /** Whether the client or its cluster has been closed. If so, every call fails with `ClosedError`. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Closes the client. Pending calls fail with `ClosedError`; operations already sent may still apply. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#gateway.leave(this.name);
    this.#onClosed();
    this.endCalls();
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Settles all pending calls. Called once, after the client has left the gateway. */
  protected abstract endCalls(): void;

  protected assertOpen(what: string): void {
    if (this.#isClosed) throw new ClosedError(what);
  }
}
