import type { Address } from '../../../../actors/core/address.ts';
import { type Effect, sendEarly } from '../../../../actors/core/effects.ts';
import { RetransmissionWindow } from '../../../shared/retransmission-window.ts';
import type { LeaseData, LeaseEnded, LeaseHeartbeat, StreamItem } from './messages.ts';

/** Frames are split into parts of this size, and a receiver acknowledges as many bytes immediately. */
const PART_BYTES = 256 * 1024;
/** The send window. It is small, because the heartbeats of the log queue behind it on a slow link. */
const IN_FLIGHT_BYTES_MAX = 4 * PART_BYTES;
const ITEM_BYTES = 16;
/** The ticks without an acknowledgement after which items are resent. The wait doubles with each attempt. */
const RESEND_TICKS = { min: 2, max: 8 };

/** An item with its parts joined. */
export type WholeItem = Exclude<StreamItem, { readonly 0: 'part' }>;

/**
 * One end of the reliable, ordered connection between a leased worker and the leader.
 *
 * All messages are sent early. They imply nothing about the log of the sending node, and a program notifies its
 * workers only of writes that a majority has already stored.
 */
export class LeaseStream {
  readonly peer: Address;
  readonly epoch: number;
  /** See `renewedMs` in the messages. */
  renewedMs = 0;
  readonly #window = new RetransmissionWindow<StreamItem>();
  #inFlightBytes = 0;
  #stuckTicks = 0;
  #resendTicks = RESEND_TICKS.min;
  #received = 0;
  #unacknowledgedBytes = 0;
  #parts: Uint8Array[] = [];
  #hasGap = false;
  #isHeartbeatDue = false;

  constructor(peer: Address, epoch: number) {
    this.peer = peer;
    this.epoch = epoch;
  }

  push(item: WholeItem): void {
    if (item[0] !== 'frame') {
      this.#window.push(item);
      return;
    }
    let rest = item[1];
    for (; rest.byteLength > PART_BYTES; rest = rest.subarray(PART_BYTES))
      this.#window.push(['part', rest.subarray(0, PART_BYTES)]);
    this.#window.push(['frame', rest]);
  }

  requestHeartbeat(): void {
    this.#isHeartbeatDue = true;
  }

  /** Handles a message from the other end, and returns the items that are new. */
  receive(message: LeaseData | LeaseHeartbeat): WholeItem[] {
    this.#acknowledge(message.received);
    if (message.type === 'leaseHeartbeat') {
      const isCurrentGap = message.hasGap && message.received + 1 === this.#window.first;
      if (isCurrentGap && this.#window.noteGap(this.#window.first)) this.#rewind();
      return [];
    }
    if (message.first > this.#received + 1) {
      this.#hasGap = true;
      this.#isHeartbeatDue = true;
      return [];
    }
    const items: WholeItem[] = [];
    for (const item of message.items.slice(this.#received + 1 - message.first)) {
      this.#received += 1;
      this.#hasGap = false;
      this.#unacknowledgedBytes += bytesOf(item);
      if (item[0] === 'part') this.#parts.push(item[1]);
      else if (item[0] !== 'frame' || this.#parts.length === 0) items.push(item);
      else items.push(['frame', Buffer.concat([...this.#parts.splice(0), item[1]])]);
    }
    return items;
  }

  /** Prepares to resend the items in flight if none has been acknowledged for some calls. */
  tick(): void {
    this.#window.forgetGap();
    if (this.#inFlightBytes === 0 || ++this.#stuckTicks <= this.#resendTicks) return;
    this.#stuckTicks = 0;
    this.#resendTicks = Math.min(2 * this.#resendTicks, RESEND_TICKS.max);
    this.#rewind();
  }

  /** Returns the messages that are due. */
  takeEffects(): Effect[] {
    const { epoch, peer, renewedMs } = this;
    const window = this.#window;
    const received = this.#received;
    const effects: Effect[] = [];
    while (window.nextToSend < window.next && this.#inFlightBytes < IN_FLIGHT_BYTES_MAX) {
      const first = window.nextToSend;
      const items: StreamItem[] = [];
      const untilBytes = this.#inFlightBytes + PART_BYTES;
      while (window.nextToSend < window.next && this.#inFlightBytes < untilBytes) {
        const item = window.at(window.nextToSend++)!;
        items.push(item);
        this.#inFlightBytes += bytesOf(item);
      }
      effects.push(
        sendEarly<LeaseData>(peer, { type: 'leaseData', epoch, received, renewedMs, first, items }),
      );
      this.#unacknowledgedBytes = 0;
    }
    if (!this.#isHeartbeatDue && this.#unacknowledgedBytes < PART_BYTES) return effects;
    const hasGap = this.#hasGap;
    this.#isHeartbeatDue = false;
    this.#unacknowledgedBytes = 0;
    effects.push(
      sendEarly<LeaseHeartbeat>(peer, { type: 'leaseHeartbeat', epoch, received, renewedMs, hasGap }),
    );
    return effects;
  }

  #acknowledge(received: number): void {
    const window = this.#window;
    while (window.first <= received && window.size > 0) {
      const isInFlight = window.first < window.nextToSend;
      const item = window.acknowledge(window.first)!;
      if (isInFlight) this.#inFlightBytes -= bytesOf(item);
      else window.nextToSend = window.first;
      this.#stuckTicks = 0;
      this.#resendTicks = RESEND_TICKS.min;
    }
  }

  #rewind(): void {
    this.#window.nextToSend = this.#window.first;
    this.#inFlightBytes = 0;
  }
}

/** Returns the message that notifies the other side that a lease is over. */
export function endOfLease(peer: Address, epoch: number): Effect {
  return sendEarly<LeaseEnded>(peer, { type: 'leaseEnded', epoch });
}

function bytesOf(item: StreamItem): number {
  return ITEM_BYTES + (item[0] === 'frame' || item[0] === 'part' ? item[1].byteLength : 0);
}
