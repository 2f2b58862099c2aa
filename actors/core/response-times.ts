import type { Stamp } from './address.ts';
import type { Clock } from './world.ts';

/** A node stamps a frame to each peer at most this often, unless the previous frame was large. */
const STAMP_INTERVAL_MS = 50;
/** A frame of this size may occupy a slow link noticeably. The stamp of the next frame shows for how long. */
export const BULKY_BYTES_MIN = 4 * 1024;
/** An older stamp is not echoed, because the drift between two clocks would distort the round trip. */
const HELD_MS_MAX = 10_000;
/** For this long after a stamp, one with an earlier time is a late copy. Afterwards, the peer may have a new clock. */
const ORDERED_MS = 5000;
/** An estimate falls by about two thirds of its excess in this time, provided that samples arrive. */
const FALLING_MS = 400;
/** An estimate expires if no sample has arrived for this long, plus twice its own value. */
const EXPIRY_MS = 5000;
/** A link carries less than it is given if its round trips stay this long for this period. */
const CONGESTED = { roundTripMs: 10_000, periodMs: 30_000 };
/** A peer is absent once it has been silent for this much longer than its response time explains. */
const ABSENT_MS = 1000;

/** An estimate of a duration. It rises to a longer sample immediately, and falls gradually with shorter ones. */
class Estimate {
  ms = 0;
  #notedMs = Number.NEGATIVE_INFINITY;

  /** Returns 0 once the estimate has expired, because the conditions may have changed. */
  msAt(nowMs: number): number {
    return nowMs - this.#notedMs > EXPIRY_MS + 2 * this.ms ? 0 : this.ms;
  }

  note(sampleMs: number, nowMs: number): void {
    const weight = Math.min(1 / 2, (nowMs - this.#notedMs) / FALLING_MS);
    const ms = this.msAt(nowMs);
    this.ms = Math.max(sampleMs, ms + weight * (sampleMs - ms));
    this.#notedMs = nowMs;
  }
}

class Peer {
  readonly roundTrip = new Estimate();
  /** The flush time that the peer has last reported. */
  flushMs = 0;
  /** The time in the peer's last stamp, and when that stamp arrived. */
  sentMs = Number.NEGATIVE_INFINITY;
  heardMs = Number.NEGATIVE_INFINITY;
  stampedMs = Number.NEGATIVE_INFINITY;
  /** When the last round trip was not congested, or the congestion was last reported. */
  clearMs: number | undefined;
  /** The time in the last stamp that the peer has echoed. */
  echoedMs = Number.NEGATIVE_INFINITY;

  responseMsAt(nowMs: number): number {
    return this.hasExpired(nowMs) ? 0 : this.roundTrip.msAt(nowMs) + this.flushMs;
  }

  hasExpired(nowMs: number): boolean {
    return nowMs - this.heardMs > EXPIRY_MS + 2 * (this.roundTrip.ms + this.flushMs);
  }
}

/** The times that a node has measured, in milliseconds. */
export interface MeasuredTimes {
  /** The time until a write to the node's journal is on disk. */
  readonly flushMs: number;
  /** The round trip to each other node with which this node exchanges messages, including the time in queues. */
  readonly roundTripMs: Readonly<Record<string, number>>;
}

/**
 * Measures a node's flushes and its round trips to other nodes.
 *
 * The measurement needs no messages of its own. Some frames carry a {@link Stamp}, which echoes the receiver's last stamp
 * and says how long the sender has held it. So the clocks of two nodes are never compared.
 */
export class ResponseTimes {
  readonly #clock: Pick<Clock, 'now' | 'busyMs'>;
  readonly #startMs: number;
  readonly #peers = new Map<string, Peer>();
  readonly #flush = new Estimate();
  /** The journal's transactions that are not on disk yet, oldest first, with the thread's busy time at their start. */
  readonly #flushing: { readonly startMs: number; readonly busyMs: number }[] = [];
  #hasMeasured = false;

  constructor(clock: Pick<Clock, 'now' | 'busyMs'>) {
    this.#clock = clock;
    this.#startMs = clock.now();
  }

  /** The flush time of this node. It keeps rising while the disk is stalled. */
  get flushMs(): number {
    return Math.max(this.#flush.msAt(this.#clock.now()), this.flushingMs);
  }

  /** How long the oldest unfinished flush has taken so far, or 0. */
  get flushingMs(): number {
    const [oldest] = this.#flushing;
    return oldest === undefined ? 0 : this.#clock.now() - oldest.startMs;
  }

  /** The part of {@link flushingMs} in which the thread was waiting. A busy thread notices the end of a flush late. */
  get diskMs(): number {
    const [oldest] = this.#flushing;
    return oldest === undefined ? 0 : this.flushingMs - (this.#busyMs - oldest.busyMs);
  }

  get #busyMs(): number {
    return this.#clock.busyMs?.() ?? 0;
  }

  /** The nodes with which this node has exchanged frames, unless their connections have closed since. */
  get peers(): Iterable<string> {
    return this.#peers.keys();
  }

  /** The longest response time that was last measured for any peer, however long ago. Undefined before any measurement. */
  get lastResponseMsMax(): number | undefined {
    if (!this.#hasMeasured) return undefined;
    return Math.max(
      0,
      ...Array.from(this.#peers.values(), ({ roundTrip, flushMs }) => roundTrip.ms + flushMs),
    );
  }

  get measured(): MeasuredTimes {
    const heard = [...this.#peers].filter(([, peer]) => peer.roundTrip.ms > 0);
    return {
      flushMs: rounded(Math.max(this.#flush.ms, this.flushingMs)),
      roundTripMs: Object.fromEntries(heard.map(([name, peer]) => [name, rounded(peer.roundTrip.ms)])),
    };
  }

  beginFlush(): void {
    this.#flushing.push({ startMs: this.#clock.now(), busyMs: this.#busyMs });
  }

  /** Ends the oldest flush. */
  endFlush(): void {
    const nowMs = this.#clock.now();
    this.#flush.note(nowMs - this.#flushing.shift()!.startMs, nowMs);
  }

  /** Returns the stamp for the next frame to a peer, if one is due. */
  stampFor(name: string): Stamp | undefined {
    const peer = this.#peerOf(name);
    const nowMs = this.#clock.now();
    if (nowMs - peer.stampedMs < STAMP_INTERVAL_MS) return undefined;
    peer.stampedMs = nowMs;
    const heldMs = nowMs - peer.heardMs;
    return heldMs > HELD_MS_MAX ? [nowMs, this.flushMs] : [nowMs, this.flushMs, peer.sentMs, heldMs];
  }

  noteSent(name: string, bytes: number): void {
    if (bytes >= BULKY_BYTES_MIN) this.#peerOf(name).stampedMs = Number.NEGATIVE_INFINITY;
  }

  noteStamp(name: string, [sentMs, flushMs, echoMs, heldMs = 0]: Stamp): void {
    const peer = this.#peerOf(name);
    const nowMs = this.#clock.now();
    if (sentMs < peer.sentMs && nowMs - peer.heardMs < ORDERED_MS) return;
    peer.sentMs = sentMs;
    peer.heardMs = nowMs;
    peer.flushMs = flushMs;
    // The peer may echo a stamp of this node's previous incarnation.
    if (echoMs === undefined || echoMs < this.#startMs || echoMs > nowMs) return;
    this.#hasMeasured = true;
    peer.echoedMs = echoMs;
    peer.roundTrip.note(Math.max(0, nowMs - echoMs - heldMs), nowMs);
  }

  /** Returns the round trip to a peer if its link has been congested for long. Does so once for each such period. */
  takeCongestedMs(name: string): number | undefined {
    const peer = this.#peerOf(name);
    const nowMs = this.#clock.now();
    if (peer.clearMs === undefined || peer.roundTrip.ms < CONGESTED.roundTripMs) peer.clearMs = nowMs;
    if (nowMs - peer.clearMs < CONGESTED.periodMs) return undefined;
    peer.clearMs = nowMs;
    return peer.roundTrip.ms;
  }

  /** Discards what is known about a peer whose connection has closed. */
  forget(name: string): void {
    this.#peers.delete(name);
  }

  roundTripMsOf(name: string): number {
    return this.#peers.get(name)?.roundTrip.msAt(this.#clock.now()) ?? 0;
  }

  /** Returns the time that a peer needs to respond to a message after a flush, or 0 if that is unknown. */
  responseMsOf(name: string): number {
    return this.#peers.get(name)?.responseMsAt(this.#clock.now()) ?? 0;
  }

  /** Returns whether a frame that was sent to a peer after `sinceMs` has arrived, and a later frame has come back. */
  hasEchoed(name: string, sinceMs: number): boolean {
    return (this.#peers.get(name)?.echoedMs ?? Number.NEGATIVE_INFINITY) > sinceMs;
  }

  /** Returns the time since a peer's last stamp. */
  silentMsOf(name: string): number {
    return this.#clock.now() - (this.#peers.get(name)?.heardMs ?? Number.NEGATIVE_INFINITY);
  }

  /** Returns the time in which `count` of these peers respond. Absent peers count only if the others are too few. */
  responseMsOfFastest(count: number, names: readonly string[]): number {
    const nowMs = this.#clock.now();
    const known = names
      .flatMap((name) => this.#peers.get(name) ?? [])
      .filter((peer) => !peer.hasExpired(nowMs));
    const lastHeardMs = Math.max(...known.map(({ heardMs }) => heardMs));
    const present = known.filter(
      (peer) => lastHeardMs - peer.heardMs <= ABSENT_MS + 2 * peer.responseMsAt(nowMs),
    );
    const times = (present.length >= count ? present : known).map((peer) => peer.responseMsAt(nowMs));
    return (
      times
        .sort((a, b) => a - b)
        .slice(0, count)
        .at(-1) ?? 0
    );
  }

  #peerOf(name: string): Peer {
    return this.#peers.getOrInsertComputed(name, () => new Peer());
  }
}

function rounded(ms: number): number {
  return Math.round(ms * 10) / 10;
}
