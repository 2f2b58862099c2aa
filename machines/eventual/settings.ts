import { countMax, milliseconds, number, optionsOf } from '../../actors/support/options.ts';
import type { PaceSettings } from '../shared/write-pace.ts';

/** Limits and timing of the eventually consistent store. */
export interface EventualSettings extends PaceSettings {
  /** Interval between the hello messages that a server sends to all other servers, in ms. */
  readonly helloMs: number;
  /**
   * A server stops being a neighbour after it has been silent for this long, in ms. It waits for at least three hello
   * intervals.
   */
  readonly neighbourTimeoutMs: number;
  /** Interval at which a router advertises its link state again, in ms. */
  readonly linkStateRefreshMs: number;
  /** A link state expires if it is not refreshed for this long, in ms. */
  readonly linkStateTimeoutMs: number;
  /** Maximum number of hops that a message may travel. Writes reach more distant servers by anti-entropy. */
  readonly hopsMax: number;
  /**
   * Interval between gossip rounds, in ms. A server fetches writes that it lacks in two consecutive rounds.
   */
  readonly gossipMs: number;
  /**
   * Initial delay before a server that has not acknowledged writes is probed, in ms. The delay grows
   * exponentially up to `retryMsMax`.
   */
  readonly retryMsMin: number;
  /** Longest delay between probes of a server that has not acknowledged writes. Defaults to 2,000 ms. */
  readonly retryMsMax: number;
  /**
   * Batching interval, in ms. New writes within one interval are sent together, and writes from other servers
   * wait up to this long for a shared flush. Periodic work is aligned to multiples of this interval, so all
   * servers on a machine do it at the same time.
   */
  readonly exchangeMs: number;
  /** Pending writes are sent immediately when they reach this size in bytes. */
  readonly sendBytes: number;
  /**
   * Maximum time that a server without data waits to learn from another server which writes its own writes
   * must be ordered after, in ms.
   */
  readonly learnMs: number;
  /**
   * Maximum size of the writes kept for reachable servers that have not acknowledged them, in bytes. Servers fetch
   * older writes by anti-entropy.
   */
  readonly writeLogBytesMax: number;
  /**
   * Size limit for one anti-entropy message, page of entries or response to reads, in bytes. A single entry
   * may exceed it.
   */
  readonly pieceBytesMax: number;
  /**
   * Initial delay before an anti-entropy request is retried, in ms. Further retries back off exponentially.
   */
  readonly syncRetryMs: number;
  /**
   * Maximum time for which a server keeps an anti-entropy transfer while the other server is unreachable, in ms. On a slow
   * link, it must exceed the time that one piece takes.
   */
  readonly syncIdleMs: number;
  /** Interval at which tombstones are collected, in ms. */
  readonly collectMs: number;
  /** A server stops keeping tombstones for another server that has been unreachable for this long, in ms. */
  readonly absenceMs: number;
  /**
   * Beyond this number of tombstones, a server removes them without waiting for any other server. If it cannot, it
   * rejects the writes of sessions that are ahead of it.
   */
  readonly tombstonesMax: number;
  /**
   * Maximum number of clients for which one server can detect duplicate writes. Beyond it, the server forgets the client
   * that has not written for the longest time.
   */
  readonly attachmentsMax: number;
}

/** The limits and timeouts that the eventually consistent store uses unless `settings` overrides them. */
export const EVENTUAL_DEFAULTS: EventualSettings = {
  helloMs: 100,
  neighbourTimeoutMs: 400,
  linkStateRefreshMs: 1000,
  linkStateTimeoutMs: 4000,
  hopsMax: 32,
  gossipMs: 200,
  retryMsMin: 50,
  retryMsMax: 2000,
  exchangeMs: 50,
  sendBytes: 64 * 1024,
  learnMs: 1000,
  writeLogBytesMax: 16 * 1024 * 1024,
  pieceBytesMax: 256 * 1024,
  syncRetryMs: 250,
  syncIdleMs: 30_000,
  writeBehindMs: 250,
  writeBehindMsMax: 8000,
  writeBehindBytes: 32 * 1024 * 1024,
  collectMs: 500,
  absenceMs: 1500,
  tombstonesMax: 16_384,
  attachmentsMax: 16_384,
};

export const EVENTUAL_RULE = optionsOf<EventualSettings>(
  {
    helloMs: milliseconds(1),
    neighbourTimeoutMs: milliseconds(1),
    linkStateRefreshMs: milliseconds(1),
    linkStateTimeoutMs: milliseconds(1),
    hopsMax: countMax(1),
    gossipMs: milliseconds(1),
    retryMsMin: milliseconds(1),
    retryMsMax: milliseconds(1),
    exchangeMs: milliseconds(0),
    sendBytes: number(0),
    learnMs: milliseconds(0),
    writeLogBytesMax: number(0),
    pieceBytesMax: number(1),
    syncRetryMs: milliseconds(1),
    syncIdleMs: milliseconds(1),
    writeBehindMs: milliseconds(0, Number.POSITIVE_INFINITY),
    writeBehindMsMax: milliseconds(0, Number.POSITIVE_INFINITY),
    writeBehindBytes: number(0),
    collectMs: milliseconds(1),
    absenceMs: milliseconds(0),
    tombstonesMax: countMax(0),
    attachmentsMax: countMax(1),
  },
  {
    defaults: EVENTUAL_DEFAULTS,
    orders: [
      // Otherwise neighbours and link states would expire between two refreshes.
      { less: 'helloMs', than: 'neighbourTimeoutMs' },
      { less: 'linkStateRefreshMs', than: 'linkStateTimeoutMs' },
      { less: 'retryMsMin', than: 'retryMsMax', mayBeEqual: true, isOfGiven: true },
    ],
  },
);
