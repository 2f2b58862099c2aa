// Carries spans and inspection events from any thread straight to the thread that created a system.
import { BroadcastChannel, receiveMessageOnPort } from 'node:worker_threads';

const sendingPorts = new Map<string, BroadcastChannel>();

/**
 * Sends a message to the receivers of a channel. A broadcast also reaches the other senders, where it would queue
 * up, so the sending port is open only until the current task ends.
 * @throws DataCloneError if the message cannot be cloned.
 */
export function broadcast(channel: string, message: unknown): void {
  if (!sendingPorts.has(channel)) {
    const port = new BroadcastChannel(channel).unref();
    sendingPorts.set(channel, port);
    queueMicrotask(() => {
      sendingPorts.delete(channel);
      port.close();
    });
  }
  sendingPorts.get(channel)!.postMessage(message);
}

/** Receives the messages of a channel, without keeping its thread alive. */
export class BroadcastReceiver<Message> {
  readonly #port: BroadcastChannel;
  readonly #listener: (message: Message) => void;

  constructor(channel: string, listener: (message: Message) => void) {
    this.#listener = listener;
    this.#port = new BroadcastChannel(channel).unref();
    this.#port.onmessage = (event) => listener((event as { readonly data: Message }).data);
  }

  /** Sends a message to the other ports of the channel. */
  reply(message: unknown): void {
    this.#port.postMessage(message);
  }

  /** Delivers the messages that are still in transit. */
  drain(): void {
    const next = () => receiveMessageOnPort(this.#port as never);
    for (let received = next(); received !== undefined; received = next()) this.#listener(received.message);
  }

  close(): void {
    this.drain();
    this.#port.close();
  }
}
