import type { Attach, Write } from '../../../machines/eventual/client-messages.ts';
import { packPrepared } from '../../../machines/eventual/encoding/operations.ts';
import type { Session } from '../../../machines/eventual/versions/session.ts';
import { RetransmissionWindow } from '../../../machines/shared/retransmission-window.ts';
import { Backoff } from '../call.ts';
import type { WriteStep } from './steps.ts';

interface Sent {
  readonly message: Write;
  readonly writes: readonly WriteStep[];
}

/** The approximate limit on bytes of unacknowledged writes. */
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024;
/** Larger writes are resent only after a ping has shown that they are lost. */
const RESENT_BYTES_MAX = 4096;

/**
 * The stream of writes from one client to one incarnation of a server, which assigns the attachment its name.
 * Write messages are numbered and resent unchanged until acknowledged, and the server applies each once, in
 * order.
 *
 * The attachment ends when the server stops. Unacknowledged writes then have an unknown outcome. They must
 * not be sent to the next incarnation, which could apply them a second time.
 */
export class Attachment {
  readonly server: string;
  readonly #request: Attach;
  readonly #post: (message: Attach | Write) => void;
  #name: string | undefined;
  readonly #unanswered = new RetransmissionWindow<Sent>();
  #unansweredBytes = 0;
  readonly #backoff: Backoff;

  /** The `id` of the request must be unique among the client's attachments. */
  constructor(request: Attach, server: string, nowMs: number, post: (message: Attach | Write) => void) {
    this.server = server;
    this.#request = request;
    this.#post = post;
    this.#backoff = new Backoff(nowMs);
    post(request);
  }

  /** The name assigned by the server, or undefined until it responds. No writes are sent before then. */
  get name(): string | undefined {
    return this.#name;
  }

  /** The unacknowledged writes, including those whose calls have timed out. */
  get writes(): readonly WriteStep[] {
    return this.#unanswered.toArray().flatMap(({ writes }) => writes);
  }

  /** Whether the calls of all unacknowledged writes have settled. */
  get isSettled(): boolean {
    return !this.#unanswered.some(({ writes }) => writes.some(({ call }) => !call.isSettled));
  }

  /** Whether further writes must wait for an acknowledgement. */
  get isFull(): boolean {
    return this.#unansweredBytes >= IN_FLIGHT_BYTES_MAX;
  }

  /** Sends one or more writes in a single message. `attachment` is this attachment's name. */
  write(attachment: string, session: Session, writes: readonly WriteStep[], nowMs: number): void {
    const operations = packPrepared(writes.map(({ operation }) => operation));
    const message: Write = { type: 'write', attachment, number: this.#unanswered.next, session, operations };
    if (this.#unanswered.size === 0) this.#noteProgress(nowMs);
    this.#unanswered.push({ message, writes });
    this.#unansweredBytes += operations.byteLength;
    this.#post(message);
  }

  /** Records the name that the server has assigned. */
  receiveAttached(id: number, name: string, nowMs: number): void {
    // A resent attach request produces a second response.
    if (id !== this.#request.id || this.#name !== undefined) return;
    this.#name = name;
    this.#noteProgress(nowMs);
  }

  /**
   * Removes an acknowledged message and returns its writes. Returns an empty array for a duplicate
   * acknowledgement.
   */
  takeAnswered(number: number, nowMs: number): readonly WriteStep[] {
    const sent = this.#unanswered.acknowledge(number);
    if (sent === undefined) return [];
    this.#unansweredBytes -= sent.message.operations.byteLength;
    this.#noteProgress(nowMs);
    return sent.writes;
  }

  /** Resends the messages from `expected` on, once per gap. */
  fillGap(expected: number): void {
    if (this.#unanswered.noteGap(expected))
      this.#unanswered.forEach(({ message }) => void this.#post(message), expected);
  }

  /** Schedules a retry after a short delay, because the server is overloaded. */
  postpone(nowMs: number): void {
    this.#backoff.postpone(nowMs);
  }

  /**
   * Resends overdue messages, or calls `ping` if they are large. Returns true while any message is unacknowledged.
   */
  tick(nowMs: number, ping: () => void): boolean {
    if (this.#name !== undefined && this.#unanswered.size === 0) return false;
    if (!this.#backoff.retryIfDue(nowMs)) return true;
    if (this.#name === undefined) this.#post(this.#request);
    else if (this.#unansweredBytes > RESENT_BYTES_MAX) ping();
    else this.resend(this.#unanswered.next);
    return true;
  }

  /** The number of the next write message. */
  get nextNumber(): number {
    return this.#unanswered.next;
  }

  /** Resends the unacknowledged messages whose numbers are below `end`. */
  resend(end: number): void {
    this.#unanswered.forgetGap();
    this.#unanswered.forEach(({ message }) => void (message.number < end && this.#post(message)));
  }

  #noteProgress(nowMs: number): void {
    this.#backoff.reset(nowMs);
    this.#unanswered.forgetGap();
  }
}
