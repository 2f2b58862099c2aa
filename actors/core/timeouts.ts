import type { Timer } from './timers.ts';
import type { Clock } from './world.ts';

/** Data of at least this size counts as large. */
export const LARGE_BYTES_MIN = 1024 * 1024;

/** The time that a busy machine may need to copy, send and flush one MiB. */
const EXTENSION_MS_PER_MIB = 100;
/** Limits how much later a node detects a real failure. */
const EXTENSION_MS_MAX = 2000;

/**
 * Announces that the sender is about to process this many bytes, and may be silent meanwhile. The receiving node
 * consumes the message.
 */
export type PeerBusy = { readonly type: 'peerBusy'; readonly bytes: number };

export interface TimeoutsOptions {
  readonly clock: Pick<Clock, 'now'>;
  /** The names of the delays that are timeouts, by the id of their statechart. */
  readonly delays: Readonly<Record<string, readonly string[]>>;
  /** Returns the nodes that wait for messages from this node. The list may include this node. */
  readonly peers: () => readonly string[];
}

/**
 * The timers from which a node concludes that a peer has failed or a message is lost.
 *
 * A large message blocks each thread and link on its path, and heartbeats and acknowledgements wait behind it.
 * A timeout would then cause an election, or a retransmission that adds to the load. A node therefore announces
 * large data before it processes the data, and all nodes extend their timeouts in proportion to the size. This
 * cannot affect safety, because any timer may fire late.
 */
export class Timeouts {
  readonly peers: TimeoutsOptions['peers'];
  readonly #clock: Pick<Clock, 'now'>;
  readonly #eventPrefixes: readonly string[];
  /** The length and the end of the latest extension. */
  #extensionMs = 0;
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor({ clock, delays, peers }: TimeoutsOptions) {
    this.peers = peers;
    this.#clock = clock;
    this.#eventPrefixes = Object.entries(delays).flatMap(([chart, names]) =>
      names.map((name) => `xstate.after.${name}.${chart}.`),
    );
  }

  /** The current extension, for a role that measures a timeout without a timer. */
  get extensionMs(): number {
    return this.#clock.now() < this.#untilMs ? this.#extensionMs : 0;
  }

  /** Allows time for processing this many bytes, starting now. */
  extend(bytes: number): void {
    const extensionMs = Math.min((bytes / 2 ** 20) * EXTENSION_MS_PER_MIB, EXTENSION_MS_MAX);
    const untilMs = this.#clock.now() + extensionMs;
    if (untilMs > this.#untilMs) {
      this.#extensionMs = extensionMs;
      this.#untilMs = untilMs;
    }
  }

  /**
   * Returns when a timer fires. Extensions do not add up, so a steady stream of large messages cannot hide a
   * failure.
   */
  dueMsOf({ dueMs, event }: Timer): number {
    if (dueMs >= this.#untilMs || !this.#eventPrefixes.some((prefix) => event.type.startsWith(prefix)))
      return dueMs;
    return Math.min(dueMs + this.#extensionMs, this.#untilMs);
  }
}
