import type { Duplex } from 'node:stream';
import { isClients } from '../core/host.ts';
import type { Clock } from '../core/world.ts';
import {
  HANDSHAKE_BYTES_MAX,
  HANDSHAKE_MS_MAX,
  type Hello,
  packHandshake,
  type Refusal,
  unpackHello,
  unpackOtherHello,
  type Welcome,
} from './handshake.ts';
import { FrameSocket } from './transports/frame-socket.ts';
import { type Caller, CONNECTIONS_MAX, type Transport } from './transports/transport.ts';
import { OtherReleaseError } from './wire.ts';

/**
 * The maximum number of connections that have not completed the handshake. Further ones are closed
 * immediately.
 */
const PENDING_HANDSHAKES_MAX = 256;

/** The maximum number of rejections that are remembered in order to report each only once. */
const REPORTED_REFUSALS_MAX = 100;

export interface ListenerHandlers {
  /**
   * Accepts or rejects a hello. @param mayBeNode whether the caller's certificate allows it to act as a node.
   */
  answer(hello: Hello, mayBeNode: boolean): Welcome | Refusal;
  /** Called when a connection has been accepted. */
  opened(hello: Hello, connection: FrameSocket): void;
  closed(hello: Hello, connection: FrameSocket): void;
  frame(frame: Uint8Array<ArrayBuffer>, hello: Hello): void;
  /** Called repeatedly while a frame is arriving slowly. */
  arriving?(hello: Hello): void;
  /** Called when a connection has been rejected, so that the reason can be logged. */
  refused(from: string, reason: string): void;
  /** Called when a caller of another release has been rejected. */
  warn(error: OtherReleaseError): void;
}

/**
 * Accepts connections from nodes and clients. An unauthorized caller can hold only a few kilobytes for a few
 * seconds.
 */
export class Listener {
  readonly #clock: Clock;
  readonly #transport: Transport;
  readonly #handlers: ListenerHandlers;
  readonly #connections = new Set<FrameSocket>();
  readonly #reportedRefusals = new Set<string>();
  #pendingHandshakes = 0;

  constructor(clock: Clock, transport: Transport, handlers: ListenerHandlers) {
    this.#clock = clock;
    this.#transport = transport;
    this.#handlers = handlers;
  }

  /** @throws AddressError if the port is in use, or the address does not belong to this machine. */
  async listen(address: string): Promise<void> {
    await this.#transport.listen(address, {
      accept: (socket, caller) => this.#accept(socket, caller),
    });
  }

  close(): void {
    for (const connection of this.#connections) connection.end();
  }

  #accept(socket: Duplex, { name: from, mayBeNode }: Caller): void {
    if (this.#pendingHandshakes >= PENDING_HANDSHAKES_MAX || this.#connections.size >= CONNECTIONS_MAX) {
      socket.destroy();
      return;
    }
    this.#pendingHandshakes += 1;
    let hello: Hello | undefined;
    let isAnswered = false;
    const connection = new FrameSocket(socket, this.#clock, HANDSHAKE_BYTES_MAX, {
      frame: (frame) => {
        if (hello !== undefined) {
          this.#handlers.frame(frame, hello);
          return;
        }
        // A rejected connection gets no second handshake.
        if (isAnswered) return;
        isAnswered = this.#refuseOtherRelease(frame, connection, from);
        if (isAnswered) return;
        const received = unpackHello(frame);
        if (received === undefined) {
          connection.destroy(new Error('it does not speak the Synod protocol'));
          return;
        }
        isAnswered = true;
        hello = this.#greet(received, mayBeNode, connection, from);
        if (hello === undefined) return;
        this.#pendingHandshakes -= 1;
        this.#handlers.opened(hello, connection);
      },
      arriving: () => this.#handlers.arriving?.(hello!),
      closed: (reason) => {
        cancelLimit();
        this.#connections.delete(connection);
        if (hello !== undefined) {
          this.#handlers.closed(hello, connection);
          return;
        }
        this.#pendingHandshakes -= 1;
        if (reason !== undefined && !isAnswered) this.#handlers.refused(from, reason.message);
      },
    });
    this.#connections.add(connection);
    const cancelLimit = this.#clock.after(HANDSHAKE_MS_MAX, () => {
      if (hello === undefined) connection.destroy(new Error('it did not send a handshake in time'));
    });
  }

  /** Returns whether the frame is a hello of another release, and refuses it if so. */
  #refuseOtherRelease(frame: Uint8Array, connection: FrameSocket, address: string): boolean {
    const other = unpackOtherHello(frame);
    if (other === undefined) return false;
    const { from, version } = other;
    const name = isClients(from) ? `the client ${from}` : `node ${from}`;
    // The address differs for each attempt, and would make the caller report each refusal.
    const reason = new OtherReleaseError(name, version).message;
    connection.send(packHandshake({ synod: 'refusal', reason }));
    connection.end();
    if (this.#isNewRefusal(from, reason))
      this.#handlers.warn(new OtherReleaseError(`${name} at ${address}`, version));
    return true;
  }

  /** Responds to a hello. Returns the hello if the connection is accepted. */
  #greet(hello: Hello, mayBeNode: boolean, connection: FrameSocket, from: string): Hello | undefined {
    const answer = this.#handlers.answer(hello, mayBeNode);
    connection.send(packHandshake(answer));
    if (answer.synod === 'welcome') {
      connection.trust();
      this.#reportedRefusals.clear();
      return hello;
    }
    if (answer.isTemporary !== true && this.#isNewRefusal(hello.from, answer.reason))
      this.#handlers.refused(`${hello.from} at ${from}`, answer.reason);
    connection.end();
    return undefined;
  }

  /** Each rejection is reported only once, because a rejected caller retries every two seconds or so. */
  #isNewRefusal(name: string, reason: string): boolean {
    const refusal = `${name}: ${reason}`;
    if (this.#reportedRefusals.has(refusal)) return false;
    if (this.#reportedRefusals.size >= REPORTED_REFUSALS_MAX) this.#reportedRefusals.clear();
    this.#reportedRefusals.add(refusal);
    return true;
  }
}
