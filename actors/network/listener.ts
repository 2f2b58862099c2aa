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
import { describeFault, ListenerProof, type SecretFault } from './secret-proof.ts';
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

interface Challenged {
  readonly name: 'challenged';
  readonly hello: Hello;
  readonly proof: ListenerProof;
}

/** How far the handshake of a connection has come. */
type Stage =
  | { readonly name: 'new' }
  | Challenged
  | { readonly name: 'refused' }
  | { readonly name: 'open'; readonly hello: Hello };

const REFUSED: Stage = { name: 'refused' };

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
  #announced = '';

  constructor(clock: Clock, transport: Transport, handlers: ListenerHandlers) {
    this.#clock = clock;
    this.#transport = transport;
    this.#handlers = handlers;
  }

  /**
   * @param announced The address that others dial, which may be that of a forwarder.
   * @throws AddressError if the port is in use, or the address does not belong to this machine.
   */
  async listen(address: string, announced: string): Promise<void> {
    this.#announced = announced;
    await this.#transport.listen(address, {
      accept: (socket, caller) => this.#accept(socket, caller),
    });
  }

  close(): void {
    for (const connection of this.#connections) connection.end();
  }

  #accept(socket: Duplex, caller: Caller): void {
    if (this.#pendingHandshakes >= PENDING_HANDSHAKES_MAX || this.#connections.size >= CONNECTIONS_MAX) {
      socket.destroy();
      return;
    }
    this.#pendingHandshakes += 1;
    let stage: Stage = { name: 'new' };
    const connection = new FrameSocket(socket, this.#clock, HANDSHAKE_BYTES_MAX, {
      frame: (frame) => {
        if (stage.name === 'open') {
          this.#handlers.frame(frame, stage.hello);
          return;
        }
        // A rejected connection gets no second handshake.
        if (stage.name === 'refused') return;
        stage =
          stage.name === 'new'
            ? this.#handleHello(frame, caller, connection)
            : this.#handleProof(frame, stage, caller, connection);
        if (stage.name !== 'open') return;
        this.#pendingHandshakes -= 1;
        this.#handlers.opened(stage.hello, connection);
      },
      arriving: () => {
        if (stage.name === 'open') this.#handlers.arriving?.(stage.hello);
      },
      closed: (reason) => {
        cancelLimit();
        this.#connections.delete(connection);
        if (stage.name === 'open') {
          this.#handlers.closed(stage.hello, connection);
          return;
        }
        this.#pendingHandshakes -= 1;
        // A caller that stops during the challenge has done nothing wrong.
        if (reason !== undefined && stage.name === 'new') this.#handlers.refused(caller.name, reason.message);
      },
    });
    this.#connections.add(connection);
    const cancelLimit = this.#clock.after(HANDSHAKE_MS_MAX, () => {
      if (stage.name !== 'open') connection.destroy(new Error('it did not send a handshake in time'));
    });
  }

  #handleHello(frame: Uint8Array, caller: Caller, connection: FrameSocket): Stage {
    if (this.#refuseOtherRelease(frame, connection, caller.name)) return REFUSED;
    const hello = unpackHello(frame);
    if (hello === undefined) {
      connection.destroy(new Error('it does not speak the Synod protocol'));
      return { name: 'new' };
    }
    const { secret } = this.#transport;
    if (hello.nonce === undefined && secret === undefined) return this.#greet(hello, caller, connection);
    if (hello.nonce === undefined) return this.#refuseSecret('insecureDialer', caller, connection);
    if (secret === undefined) return this.#refuseSecret('insecureListener', caller, connection);
    const proof = new ListenerProof(secret, frame, { local: caller.reached!, announced: this.#announced });
    connection.send(proof.challenge);
    return { name: 'challenged', hello, proof };
  }

  #handleProof(
    frame: Uint8Array,
    { hello, proof }: Challenged,
    caller: Caller,
    connection: FrameSocket,
  ): Stage {
    const step = proof.receive(frame);
    if (step.kind === 'failed') return this.#refuseSecret(step.fault, caller, connection);
    connection.send(step.reply);
    return this.#greet(hello, caller, connection);
  }

  /** The caller is not authenticated, so it learns nothing about the node, and the name in its hello is not logged. */
  #refuseSecret(fault: SecretFault, caller: Caller, connection: FrameSocket): Stage {
    const reason = describeFault(fault);
    connection.send(packHandshake({ synod: 'refusal', reason, fault }));
    connection.end();
    if (this.#isNewRefusal('', reason)) this.#handlers.refused(caller.name, reason);
    return REFUSED;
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

  /** Responds to the hello of an authenticated caller. */
  #greet(hello: Hello, { name: from, mayBeNode }: Caller, connection: FrameSocket): Stage {
    const answer = this.#handlers.answer(hello, mayBeNode);
    connection.send(packHandshake(answer));
    if (answer.synod === 'welcome') {
      connection.trust();
      this.#reportedRefusals.clear();
      return { name: 'open', hello };
    }
    if (answer.isTemporary !== true && this.#isNewRefusal(hello.from, answer.reason))
      this.#handlers.refused(`${hello.from} at ${from}`, answer.reason);
    connection.end();
    return REFUSED;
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
