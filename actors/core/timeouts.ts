import { doubledMs } from '../support/back-off.ts';
import { ResponseTimes } from './response-times.ts';
import { SlowDisk } from './slow-disk.ts';
import type { Timer } from './timers.ts';
import type { Clock } from './world.ts';

/** Data of at least this size counts as large. */
export const LARGE_BYTES_MIN = 1024 * 1024;

/** The time that a busy machine may need to copy, send and flush one MiB. */
const EXTENSION_MS_PER_MIB = 100;
/** Limits how much later a node detects a real failure. */
const EXTENSION_MS_MAX = 2000;

/** A time limit allows for this many times the measured duration. */
const MARGIN = 2;
/** No measurement stretches a time limit further. */
const LIMIT_MS_MAX = 30_000;
/** Failed attempts raise a time limit up to this value, or to what the slowest peer needs. */
const GROWN_MS_MAX = 1000;
/** No measurement stretches the random delay before an election further. */
const SPREAD_MS_MAX = 3000;

/** A leader is remote if its round trip takes at least this long, and this many times as long as another node's response. */
const REMOTE = { roundTripMs: 2000, factor: 4 };

/** While a frame is arriving slowly, its host reports that at this interval. */
export const ARRIVAL_REPORT_MS = 50;
/** A transfer counts as stalled after this long without such a report, in addition to the peer's response time. */
export const STALLED_MS = 5 * ARRIVAL_REPORT_MS;
/** Limits how long a transfer can hide a failure. */
export const TRANSFER_MS_MAX = 60_000;

/**
 * Announces that the sender is about to process this many bytes, and may be silent meanwhile. The receiving node
 * consumes the message.
 */
export type PeerBusy = { readonly type: 'peerBusy'; readonly bytes: number };
/** Reports that a frame of the receiver is arriving slowly. The receiving node or gateway consumes the message. */
export type Receiving = { readonly type: 'synod.receiving' };

/** Describes how a time limit follows the measured times. It is never shorter than its setting. */
export interface TimeLimit {
  /** The peers whose responses the limit must allow for. See {@link Timeouts.follow} for `leader`. */
  readonly awaits: 'leader' | 'majority' | 'all';
  /**
   * Whether the limit also lasts while a frame is crossing a slow link to or from these peers. With `ofMajority`, that
   * holds only while a majority is in contact.
   */
  readonly awaitsTransfers?: true | 'ofMajority';
  /**
   * For a role that exchanges no messages while it is idle: the response time to assume until the node has measured
   * one. Estimates then do not expire either.
   */
  readonly unmeasuredMs?: number;
  /** Whether the limit doubles each time it expires, until there is a leader. */
  readonly grows?: true;
  /** For a delay that is derived from a setting, such as a random one: the value of that setting. */
  readonly settingMs?: number;
  readonly maxMs?: number;
}

/** The silence after which a node suspects its leader. The maximum covers the first heartbeat after a vote. */
export const SILENCE: TimeLimit = { awaits: 'leader', awaitsTransfers: true, maxMs: 4000 };
/** The silence of a majority after which a leader steps down. A slow minority does not stretch it. */
export const QUORUM: TimeLimit = { awaits: 'majority', awaitsTransfers: 'ofMajority' };
/** The wait before a role repeats a small message or sends a probe. Doing so too early costs little. */
export const RESEND: TimeLimit = { awaits: 'majority', maxMs: 1000 };
/** The time in which a majority responds. */
export const RESPONSE: TimeLimit = { awaits: 'majority' };
/** The time after which a role gives up on work that other nodes must do. */
export const WORK: TimeLimit = { awaits: 'all', awaitsTransfers: true };
/** The time for one attempt to become the leader. */
export const ATTEMPT: TimeLimit = { awaits: 'majority', grows: true };

/** The random delay before an election. It separates two candidates if it spans one response time. */
export function spreadOf(electionSpreadMs: number): TimeLimit {
  return {
    awaits: 'majority',
    settingMs: MARGIN * Math.max(1, electionSpreadMs),
    maxMs: MARGIN * SPREAD_MS_MAX,
  };
}

/**
 * The delays that are time limits, by the id of a state and then by name. An id such as `server.candidate` includes the
 * nested states that have no id of their own. The first match applies.
 */
export type TimeLimits = Readonly<Record<string, Readonly<Record<string, TimeLimit>>>>;

export interface TimeoutsOptions {
  readonly clock: Pick<Clock, 'now' | 'busyMs'>;
  readonly delays?: TimeLimits;
  /** Returns the nodes that exchange messages with this node, and this node itself. */
  readonly peers?: () => readonly string[];
  /** Returns those of the nodes that count towards a majority. Defaults to `peers`. */
  readonly voters?: () => readonly string[];
}

/**
 * The time limits from which a node concludes that a peer has failed or a message is lost.
 *
 * The settings of a protocol are lower bounds. A limit is longer if the measured round trips and flushes need that, while
 * a large frame is crossing a slow link, and after failed attempts. None of this can affect safety, because any timer may
 * fire late.
 *
 * A large message also blocks each thread on its path, which no measurement predicts. A node therefore announces large
 * data before it processes the data, and all nodes extend their limits in proportion to the size.
 */
export class Timeouts {
  readonly peers: () => readonly string[];
  readonly times: ResponseTimes;
  readonly slowDisk: SlowDisk;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #voters: () => readonly string[];
  readonly #limits: readonly (readonly [eventPrefix: string, limit: TimeLimit])[];
  readonly #limitsByEvent = new Map<string, TimeLimit | undefined>();
  #leader = '';
  /** How often each limit that grows has expired since there was a leader. */
  readonly #failures = new Map<TimeLimit, number>();
  /** When a transfer to or from each peer last made progress. */
  readonly #transferredMs = new Map<string, number>();
  /** Like `#transferredMs`, but only for the transfers from each peer. Only those delay a leader's heartbeats. */
  readonly #arrivedMs = new Map<string, number>();
  /** The length and the end of the latest extension. */
  #extensionMs = 0;
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor({ clock, delays = {}, peers = () => [], voters = peers }: TimeoutsOptions) {
    this.peers = peers;
    this.times = new ResponseTimes(clock);
    this.slowDisk = new SlowDisk(clock, this.times, voters);
    this.#clock = clock;
    this.#voters = voters;
    this.#limits = Object.entries(delays).flatMap(([chart, limits]) =>
      // Each delay gets its own copy, under which its failures are counted.
      Object.entries(limits).map(([name, limit]) => [`xstate.after.${name}.${chart}`, { ...limit }] as const),
    );
  }

  /** Returns limits that keep the lengths of their settings, for a role that runs without a node. */
  static fixed(clock: Pick<Clock, 'now'> = { now: () => 0 }): Timeouts {
    return new Timeouts({ clock });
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

  /** Notes the start of a transaction of the journal. Transactions end in the same order. */
  beginFlush(): void {
    this.times.beginFlush();
  }

  endFlush(): void {
    this.slowDisk.endFlush();
    this.times.endFlush();
  }

  /** Names the node that leads, or that this node has voted for. Resets the limits that have grown. */
  follow(leader: string): void {
    this.#leader = leader;
    if (this.#failures.size > 0) this.#failures.clear();
  }

  /** Returns whether a peer responds much faster than the leader, whose messages may therefore be old when they arrive. */
  isCloserThanLeader(peer: string): boolean {
    const leaderMs = this.times.roundTripMsOf(this.#leader);
    if (leaderMs < REMOTE.roundTripMs || this.times.roundTripMsOf(peer) === 0) return false;
    return leaderMs > REMOTE.factor * this.times.responseMsOf(peer);
  }

  /** Returns whether a frame is crossing the slow link to or from a peer. */
  isTransferringWith(peer: string): boolean {
    const nowMs = this.#clock.now();
    return this.#transferEndMs(WORK, nowMs, peer) > nowMs;
  }

  /** Notes that a part of a frame has crossed the link to or from a peer. */
  noteTransfer(peer: string, direction: 'to' | 'from'): void {
    this.#transferredMs.set(peer, this.#clock.now());
    if (direction === 'from') this.#arrivedMs.set(peer, this.#clock.now());
  }

  /** Returns the current length of a time limit. `peer` replaces the peers that the limit awaits. */
  limitMs(limit: TimeLimit, settingMs: number, peer?: string): number {
    const measuredMs = this.#measuredMs(this.#responseMs(limit, peer), limit);
    const limitMs = Math.max(settingMs, measuredMs);
    const failures = this.#failures.get(limit);
    if (failures === undefined) return limitMs;
    const slowestMs = this.#measuredMs(this.#responseMs(WORK, undefined), limit);
    return doubledMs(limitMs, failures, Math.max(limitMs, GROWN_MS_MAX, slowestMs));
  }

  /** Returns whether a time limit that began at `sinceMs` has expired. For a role that measures it without a timer. */
  hasExpired(limit: TimeLimit, settingMs: number, sinceMs: number, peer?: string): boolean {
    const nowMs = this.#clock.now();
    if (nowMs - sinceMs < settingMs) return false;
    const isOver = nowMs - sinceMs >= this.limitMs(limit, settingMs, peer);
    return isOver && nowMs >= this.#transferEndMs(limit, sinceMs, peer);
  }

  /** Whether a frame is crossing a slow link, and a majority is in contact. */
  get isTransferring(): boolean {
    const nowMs = this.#clock.now();
    return this.#transferEndMs(QUORUM, nowMs, undefined) > nowMs;
  }

  /**
   * Returns when a timer fires. Extensions do not add up, so a steady stream of large messages cannot hide a
   * failure.
   */
  dueMsOf({ dueMs, delayMs, event }: Timer): number {
    const limit = this.#limitOf(event.type);
    if (limit === undefined) return dueMs;
    const { settingMs = delayMs } = limit;
    const stretch = settingMs === 0 ? 1 : this.limitMs(limit, settingMs) / settingMs;
    const isExtended = dueMs < this.#untilMs && limit.settingMs === undefined;
    return Math.max(
      dueMs + delayMs * (stretch - 1),
      isExtended ? Math.min(dueMs + this.#extensionMs, this.#untilMs) : dueMs,
      this.#transferEndMs(limit, dueMs - delayMs, undefined),
    );
  }

  noteFired({ event }: Timer): void {
    const limit = this.#limitOf(event.type);
    if (limit?.grows) this.#failures.set(limit, (this.#failures.get(limit) ?? 0) + 1);
  }

  #limitOf(type: string): TimeLimit | undefined {
    return this.#limitsByEvent.getOrInsertComputed(type, () => {
      const [, limit] = this.#limits.find(([prefix]) => `${type}.`.startsWith(`${prefix}.`)) ?? [];
      return limit;
    });
  }

  /** A request may wait for this node's flush, and its response for the peer's. */
  #measuredMs(responseMs: number, { maxMs = LIMIT_MS_MAX }: TimeLimit): number {
    return Math.min(MARGIN * (this.times.flushMs + responseMs), maxMs);
  }

  #responseMs({ awaits, unmeasuredMs }: TimeLimit, peer: string | undefined): number {
    const { times } = this;
    if (peer !== undefined) return times.responseMsOf(peer);
    if (awaits === 'leader') return this.slowDisk.toleratedMsOf(this.#leader);
    if (unmeasuredMs !== undefined) return times.lastResponseMsMax ?? unmeasuredMs;
    if (awaits === 'all') return Math.max(0, ...this.peers().map((other) => times.responseMsOf(other)));
    const voters = this.#voters();
    return times.responseMsOfFastest(Math.floor(voters.length / 2), voters);
  }

  get #isMajorityInContact(): boolean {
    const { times } = this;
    const voters = this.#voters();
    const inContact = voters.filter((voter) => {
      const transferredMs = this.#transferredMs.get(voter) ?? Number.NEGATIVE_INFINITY;
      const silentMs = Math.min(times.silentMsOf(voter), this.#clock.now() - transferredMs);
      return silentMs < STALLED_MS + times.responseMsOf(voter);
    });
    return inContact.length >= Math.floor(voters.length / 2);
  }

  /** Returns the time until which the transfers that a limit awaits count as progressing. */
  #transferEndMs({ awaits, awaitsTransfers }: TimeLimit, sinceMs: number, peer: string | undefined): number {
    let endMs = Number.NEGATIVE_INFINITY;
    if (!awaitsTransfers || this.#transferredMs.size === 0) return endMs;
    if (awaitsTransfers === 'ofMajority' && !this.#isMajorityInContact) return endMs;
    const only = peer ?? (awaits === 'leader' ? this.#leader : undefined);
    for (const [other, transferredMs] of awaits === 'leader' ? this.#arrivedMs : this.#transferredMs) {
      if (only !== undefined && other !== only) continue;
      // Links keep their order, so the frames that follow a later round trip delay nothing that the limit awaits.
      if (this.times.hasEchoed(other, sinceMs + STALLED_MS)) continue;
      endMs = Math.max(endMs, transferredMs + STALLED_MS + this.times.responseMsOf(other));
    }
    return Math.min(endMs, sinceMs + TRANSFER_MS_MAX);
  }
}
