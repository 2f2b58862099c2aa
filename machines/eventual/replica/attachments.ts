import type { Random } from '../../../actors/core/world.ts';
import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';
import { NEW_SESSION, type Session } from '../versions/session.ts';
import type { WriteSet } from '../versions/write-set.ts';

/** The progress of one client's writes at a server, used to process each message once and in order. */
export interface Attachment {
  /** The number of the next expected message. */
  expected: number;
  /** All messages up to this number have been written. */
  written: number;
  /** The session that was returned for the last written message. */
  session: Session;
  /** The numbers of the rejected messages, as writes of origin 0, and the reason for the last rejection. */
  refusals?: { readonly numbers: WriteSet; readonly code: string; readonly message: string };
}

/**
 * The attachments of the clients that write to a server. Beyond the limit, the least recently used one is
 * evicted.
 */
export class Attachments {
  readonly #max: number;
  /** Changes with every start of the server, so that messages sent before a restart are recognized. */
  readonly #prefix: string;
  readonly #attachments = new Map<string, Attachment>();
  #opened = 0;

  constructor(max: number, random: Random) {
    this.#max = max;
    this.#prefix = [1, 2].map(() => random.integer(0, 2 ** 31 - 1).toString(36)).join('');
  }

  get [PRIVATE_STATE](): unknown {
    return [this.#prefix, this.#attachments, this.#opened];
  }

  /** Opens an attachment and returns its name. */
  open(): string {
    const name = `${this.#prefix}.${++this.#opened}`;
    this.#attachments.set(name, { expected: 1, written: 0, session: NEW_SESSION });
    if (this.#attachments.size > this.#max) {
      for (const oldest of this.#attachments.keys()) {
        this.#attachments.delete(oldest);
        break;
      }
    }
    return name;
  }

  /**
   * Returns the attachment and marks it as most recently used. Returns undefined if it was evicted or
   * predates a restart.
   */
  find(name: string): Attachment | undefined {
    const attachment = this.#attachments.get(name);
    if (attachment === undefined) return undefined;
    this.#attachments.delete(name);
    this.#attachments.set(name, attachment);
    return attachment;
  }

  /** Returns the attachment without marking it as used, so guards can call it. */
  peek(name: string): Readonly<Attachment> | undefined {
    return this.#attachments.get(name);
  }

  delete(name: string): void {
    this.#attachments.delete(name);
  }
}
