import type { Address } from '../../../../actors/core/address.ts';
import type { NumberedReply } from '../../messages/client-messages.ts';
import { bytesOfReply, type Reply } from '../../messages/client-messages.ts';
import { graceMs } from '../../messages/send-window.ts';

/** The limit on replies that are in flight. A link drops frames if its backlog grows far beyond this size. */
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024;
/** The limit on replies that are reserved or queued for sending. */
const BACKLOG_BYTES_MAX = 32 * 1024 * 1024;
/** Only the next reply of an actor may use this further room, so that the backlog of one actor blocks no other. */
const HEADROOM_BYTES = 4 * 1024 * 1024;
/** A client that has been silent for this long no longer applies backpressure to actors. */
const SILENCE_MS_MAX = 5000;

/**
 * Flow control for the replies to one client. Replies are produced and sent no faster than the client
 * receives them.
 */
export class ReplyChannel {
  readonly #shards: number;
  #address: Address | undefined;
  #contactMs: number;
  /** The estimated sizes of the replies that executors are still producing. */
  readonly #reserved = new Map<number, number>();
  readonly #unsent = new Map<number, { readonly reply: Reply; readonly repeats: number }>();
  #backlogBytes = 0;
  /**
   * Sent but unacknowledged replies. An entry expires at `untilMs`, which frees the window if the reply or
   * its acknowledgement is lost.
   */
  readonly #inFlight = new Map<
    number,
    { readonly bytes: number; readonly untilMs: number; readonly repeats: number }
  >();
  #inFlightBytes = 0;

  /**
   * Counts creation as contact, because a client has had no chance to send anything right after a restart or
   * failover.
   */
  constructor(shards: number, nowMs: number) {
    this.#shards = shards;
    this.#contactMs = nowMs;
  }

  /** Undefined until the client has sent a message to this run of the shard. */
  get address(): Address | undefined {
    return this.#address;
  }

  get hasUnsent(): boolean {
    return this.#unsent.size > 0;
  }

  noteContact(address: Address, nowMs: number): void {
    this.#address = address;
    this.#contactMs = nowMs;
  }

  /**
   * Reserves backlog space for a reply. Returns false if the operation must wait because the client is too
   * far behind.
   */
  reserve(operation: number, bytes: number, isNext: boolean, nowMs: number): boolean {
    if (this.#reserved.has(operation)) return true;
    const bytesMax = BACKLOG_BYTES_MAX + (isNext ? HEADROOM_BYTES : 0);
    if (this.#backlogBytes >= bytesMax && nowMs - this.#contactMs < SILENCE_MS_MAX) return false;
    this.#reserved.set(operation, bytes);
    this.#backlogBytes += bytes;
    return true;
  }

  /** Ends a reservation. */
  release(operation: number): void {
    this.#backlogBytes -= this.#reserved.get(operation) ?? 0;
    this.#reserved.delete(operation);
  }

  /** Queues a reply, unless it is already queued or may still be in flight. */
  push(operation: number, reply: Reply, nowMs: number): void {
    const { untilMs = nowMs, repeats = -1 } = this.#inFlight.get(operation) ?? {};
    if (untilMs > nowMs || this.#unsent.has(operation)) return;
    this.remove(operation);
    this.release(operation);
    this.#backlogBytes += bytesOfReply(reply);
    this.#unsent.set(operation, { reply, repeats: repeats + 1 });
  }

  remove(operation: number): void {
    this.#inFlightBytes -= this.#inFlight.get(operation)?.bytes ?? 0;
    this.#inFlight.delete(operation);
    if (!this.#unsent.has(operation)) return;
    this.#backlogBytes -= bytesOfReply(this.#unsent.get(operation)!.reply);
    this.#unsent.delete(operation);
  }

  /** Returns the replies that fit into the window, and marks them as in flight. */
  take(nowMs: number): NumberedReply[] {
    for (const [operation, { untilMs }] of this.#inFlight) {
      if (untilMs > nowMs) break;
      this.remove(operation);
    }
    const sendable: NumberedReply[] = [];
    for (const [operation, { reply, repeats }] of this.#unsent) {
      if (this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) break;
      const bytes = bytesOfReply(reply);
      this.#unsent.delete(operation);
      this.#backlogBytes -= bytes;
      this.#inFlightBytes += bytes;
      const untilMs = nowMs + graceMs(this.#inFlightBytes, this.#shards, repeats);
      this.#inFlight.set(operation, { bytes, untilMs, repeats });
      sendable.push({ number: operation, reply });
    }
    return sendable;
  }
}
