/** The capacity limits of a mailbox. */
export interface MailboxSettings {
  /** The maximum number of queued frames. */
  readonly mailboxFramesMax: number;
  /** The maximum total size of the queued frames in bytes. */
  readonly mailboxBytesMax: number;
}

/** A FIFO queue of the received frames that wait for a node's next turn. */
export class Mailbox {
  readonly #settings: MailboxSettings;
  #frames: { readonly frame: Uint8Array; readonly from: string }[] = [];
  #next = 0;
  #bytes = 0;

  constructor(settings: MailboxSettings) {
    this.#settings = settings;
  }

  get isEmpty(): boolean {
    return this.#next === this.#frames.length;
  }

  get frames(): Uint8Array[] {
    return this.#frames.slice(this.#next).map(({ frame }) => frame);
  }

  /** Queues a frame. Returns false, without queueing it, if the mailbox is full. */
  add(frame: Uint8Array, from: string): boolean {
    if (this.#frames.length - this.#next >= this.#settings.mailboxFramesMax) return false;
    if (!this.isEmpty && this.#bytes + frame.byteLength > this.#settings.mailboxBytesMax) return false;
    this.#frames.push({ frame, from });
    this.#bytes += frame.byteLength;
    return true;
  }

  take(): { readonly frame: Uint8Array; readonly from: string } | undefined {
    const arrived = this.#frames[this.#next];
    if (arrived === undefined) return undefined;
    this.#next += 1;
    this.#bytes -= arrived.frame.byteLength;
    if (this.isEmpty || this.#next > 1024) {
      this.#frames = this.#frames.slice(this.#next);
      this.#next = 0;
    }
    return arrived;
  }
}
