import { derivedRandom } from './seed.ts';
import type { VirtualClock } from './virtual-clock.ts';

/**
 * The probability that a node notices a lost connection. Some losses must go unnoticed, because a machine
 * that loses power closes no connections.
 */
const NOTICED = 0.5;
/**
 * The maximum delays before a node notices that a peer's process has exited, or that a connection has broken.
 */
const END_NOTICED_MS_MAX = 1;
const CUT_NOTICED_MS_MAX = 20;

interface LostConnectionsOptions {
  readonly seed: number;
  readonly clock: VirtualClock;
  /** Notifies a node, if it is running, that it has lost its connection to a peer. */
  readonly notify: (name: string, peer: string) => void;
  /** Returns whether the link is disconnected in this direction. */
  readonly isCut: (link: { readonly from: string; readonly to: string }) => boolean;
}

/**
 * Notifies nodes of lost connections. The peer may have crashed, or may still be running and even be the
 * leader.
 */
export class LostConnections {
  readonly #options: LostConnectionsOptions;
  #cuts = 0;
  /** Nodes are no longer notified of the cuts with a lower number. */
  #firstNoticedCut = 0;

  constructor(options: LostConnectionsOptions) {
    this.#options = options;
  }

  /** Schedules the notifications for the crash of one incarnation of a node. */
  ended(name: string, incarnation: number, peers: readonly string[]): void {
    const { seed, clock, notify, isCut } = this.#options;
    const random = derivedRandom(seed, 'end', name, incarnation);
    for (const peer of peers) {
      const isNoticed = random.next() < NOTICED;
      clock.after(random.next() * END_NOTICED_MS_MAX, () => {
        if (isNoticed && !isCut({ from: name, to: peer })) notify(peer, name);
      });
    }
  }

  /** Schedules the notifications for both ends of a link that was disconnected in one direction. */
  cut(one: string, other: string): void {
    const { seed, clock, notify } = this.#options;
    const number = this.#cuts++;
    const random = derivedRandom(seed, 'cut', number);
    for (const [name, peer] of [
      [one, other],
      [other, one],
    ] as const) {
      const isNoticed = random.next() < NOTICED;
      const delayMs = random.next() * CUT_NOTICED_MS_MAX;
      if (!isNoticed) continue;
      clock.after(delayMs, () => {
        if (number >= this.#firstNoticedCut) notify(name, peer);
      });
    }
  }

  /** Drops the pending notifications of all cuts so far. */
  forgetCuts(): void {
    this.#firstNoticedCut = this.#cuts;
  }
}
