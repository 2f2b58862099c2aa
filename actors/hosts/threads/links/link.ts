import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import { LINK_BYTES_MAX } from '../../../encoding/codec.ts';
import { isBinary } from '../../../encoding/plain-data.ts';

/** The memory overhead of a queued frame, in addition to its bytes. */
const FRAME_OVERHEAD_BYTES = 256;

/** The maximum number of messages per drain, so that a busy link cannot starve the thread. */
const DRAIN_MESSAGES_MAX = 1024;

/** One end of a link, in a form that can be passed to another thread. Put `port` in the transfer list. */
export interface LinkEnd {
  readonly port: MessagePort;
  /** The number of queued bytes, indexed by the receiving side. */
  readonly waiting: Int32Array;
  readonly side: 0 | 1;
  /** A unique id of the link. */
  readonly number: number;
}

let links = 0;

/** Creates a link and returns its two ends. */
export function createLink(): [LinkEnd, LinkEnd] {
  const { port1, port2 } = new MessageChannel();
  const waiting = new Int32Array(new SharedArrayBuffer(8));
  const number = ++links;
  return [
    { port: port1, waiting, side: 0, number },
    { port: port2, waiting, side: 1, number },
  ];
}

/** Callbacks for the data that arrives on a link. */
export interface LinkHandlers<Message> {
  frame(frame: Uint8Array): void;
  /** Called for a control message, in order with the frames. */
  message(message: Message): void;
  /** Called when the other end has closed. Nothing arrives afterwards. */
  closed(): void;
}

/**
 * A channel for frames between two threads. The sender never waits for a stuck receiver: if too many bytes
 * are queued, frames are dropped, as on a real network.
 */
export class Link<Out, In> {
  readonly #port: MessagePort;
  readonly #waiting: Int32Array;
  readonly #mine: number;
  readonly #theirs: number;
  readonly #handlers: LinkHandlers<In>;
  readonly #number: number;
  #sent = 0;
  #received = 0;

  constructor({ port, waiting, side, number }: LinkEnd, handlers: LinkHandlers<In>) {
    this.#port = port;
    this.#waiting = waiting;
    this.#mine = side;
    this.#theirs = 1 - side;
    this.#number = number;
    this.#handlers = handlers;
    port.on('message', (message: Uint8Array | In) => this.#dispatch(message));
    port.on('close', () => handlers.closed());
  }

  /**
   * Sends a frame and transfers its buffer. Returns false, and drops the frame, if the receiver's queue is
   * full.
   */
  send(frame: Uint8Array<ArrayBuffer>): boolean {
    const cost = frame.byteLength + FRAME_OVERHEAD_BYTES;
    const waiting = Atomics.load(this.#waiting, this.#theirs);
    // An empty link accepts a frame of any size.
    if (waiting > 0 && waiting + cost > LINK_BYTES_MAX) return false;
    Atomics.add(this.#waiting, this.#theirs, cost);
    this.#sent += 1;
    this.#port.postMessage(frame, [frame.buffer]);
    return true;
  }

  /** The id of the last frame sent. Both ends compute the same id, because frames arrive in order. */
  get lastSent(): string {
    return `${this.#number}.${this.#mine}.${this.#sent}`;
  }

  /** The id of the next frame to be sent. */
  get nextSent(): string {
    return `${this.#number}.${this.#mine}.${this.#sent + 1}`;
  }

  /** The id of the last frame received. */
  get lastReceived(): string {
    return `${this.#number}.${this.#theirs}.${this.#received}`;
  }

  /** Sends a control message. It stays in order with the frames, and is never dropped. */
  post(message: Out, transfer: readonly MessagePort[] = []): void {
    this.#port.postMessage(message, [...transfer]);
  }

  /** Lets the process exit even though the link is open. */
  unref(): void {
    this.#port.unref();
  }

  /** Synchronously handles the frames that have arrived but whose `message` events have not fired yet. */
  drain(): void {
    for (let taken = 0; taken < DRAIN_MESSAGES_MAX && this.#hasWaiting(); taken++) {
      const arrived: { message: Uint8Array | In } | undefined = receiveMessageOnPort(this.#port);
      if (arrived === undefined) return;
      this.#dispatch(arrived.message);
    }
  }

  close(): void {
    this.#port.close();
  }

  /** Checks the shared counter, because polling the port costs more than most turns do. */
  #hasWaiting(): boolean {
    return Atomics.load(this.#waiting, this.#mine) > 0;
  }

  #dispatch(message: Uint8Array | In): void {
    if (isBinary(message)) {
      Atomics.sub(this.#waiting, this.#mine, message.byteLength + FRAME_OVERHEAD_BYTES);
      this.#received += 1;
      this.#handlers.frame(message);
    } else {
      this.#handlers.message(message);
    }
  }
}
