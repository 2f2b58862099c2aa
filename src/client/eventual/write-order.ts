import type { Gateway } from '../gateway.ts';

/** A client with steps to send. */
export interface Sender {
  /**
   * Sends the steps up to `position` that can be sent to `server` now. Returns false if all later steps for that server,
   * from any client, must wait briefly.
   */
  advance(server: string | undefined, position: number): boolean;
}

const NAME = 'write-order';

/**
 * Sends the writes of all clients of a server in call order, and batches consecutive writes from one client
 * into one message. Clients of different servers do not wait for each other.
 */
export class WriteOrder {
  readonly #gateway: Gateway;
  readonly #queues = new Map<string | undefined, { readonly sender: Sender; position: number }[]>();

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    gateway.join(NAME, { flush: () => this.#flush() });
  }

  /** Records that `sender` has steps up to `position` for `server`. */
  note(server: string | undefined, sender: Sender, position: number): void {
    const queue = this.#queues.get(server);
    const last = queue?.at(-1);
    if (queue === undefined) this.#queues.set(server, [{ sender, position }]);
    else if (last?.sender === sender) last.position = position;
    else queue.push({ sender, position });
    this.#gateway.noteWaiting();
  }

  #flush(): void {
    for (const [server, queue] of this.#queues) {
      let done = 0;
      // The queue may grow during this loop, because sending a step can unblock further steps.
      for (const { sender, position } of queue) {
        if (!sender.advance(server, position)) break;
        done += 1;
      }
      if (done === queue.length) this.#queues.delete(server);
      else queue.splice(0, done);
    }
  }
}
