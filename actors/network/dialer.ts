import type { Cancel, Clock, Random } from '../core/world.ts';
import { unpackError } from '../platform/thread-errors.ts';
import { PeerRefusedError } from '../support/errors.ts';
import {
  ANY_NODE,
  HANDSHAKE_BYTES_MAX,
  HANDSHAKE_MS_MAX,
  type Hello,
  isForConnection,
  packHandshake,
  type Refusal,
  unpackAnswer,
  unpackOtherAnswer,
  type Welcome,
} from './handshake.ts';
import { Retries } from './retries.ts';
import { DialerProof, describeFault, type SecretFault, SecretMismatchError } from './secret-proof.ts';
import { FrameSocket } from './transports/frame-socket.ts';
import type { Transport } from './transports/transport.ts';
import { OtherReleaseError } from './wire.ts';

export type Objection = Pick<Refusal, 'reason' | 'isTemporary'>;

/** The callbacks that configure a {@link Dialer} and receive its events. */
export interface DialerHandlers {
  /** Returns the peer's possible addresses, most likely first. Each attempt uses the next defined one. */
  addresses(): readonly (string | undefined)[];
  /** Returns the first message of the handshake. */
  hello(): Hello;
  /** Returns why this side rejects the peer, or undefined to accept it. */
  objection(welcome: Welcome): Objection | undefined;
  /**
   * Called when an attempt fails; {@link Dialer.failure} has the reason. `answer` is the response, unless it
   * came from the wrong node.
   */
  failed?(answer: Welcome | Refusal | undefined): void;
  frame(frame: Uint8Array<ArrayBuffer>): void;
  /** Called repeatedly while a frame is arriving slowly. */
  arriving?(): void;
  /** `roundTripMs` is the time between this side's last frame of the handshake and the welcome. */
  up(welcome: Welcome, roundTripMs: number): void;
  /** Called when the peer announces a change in the nodes or addresses that it knows. */
  updated(welcome: Welcome): void;
  /** Called when the connection closes. The dialer reconnects automatically. */
  down(reason: Error | undefined): void;
  warn(error: Error): void;
}

/** Maintains one connection to a node, and reconnects whenever it breaks. */
export class Dialer {
  readonly #peer: string;
  readonly #clock: Clock;
  readonly #transport: Transport;
  readonly #handlers: DialerHandlers;
  readonly #retries: Retries;
  #connection: FrameSocket | undefined;
  #isUp = false;
  #isClosed = false;
  /** The number of attempts since the last successful connection. */
  #attempts = 0;
  #address = '';
  /** When the current stage of the handshake began. */
  #stageMs = 0;
  #hasTriedAll = false;
  /** The reason in the last warning, kept to suppress the repeat that every retry would cause. */
  #warned: string | undefined;
  #failure: string | undefined;
  /** Why the current attempt was rejected, and the peer's response. */
  #rejected: { readonly reason: string; readonly answer: Welcome | Refusal | undefined } | undefined;

  constructor(
    peer: string,
    world: { readonly clock: Clock; readonly random: Random },
    transport: Transport,
    handlers: DialerHandlers,
  ) {
    this.#peer = peer;
    this.#clock = world.clock;
    this.#transport = transport;
    this.#handlers = handlers;
    this.#retries = new Retries(world, () => this.#dial());
    this.#dial();
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  /** Why there is no connection. Undefined while connected, and until the first attempt has failed. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Whether each address has had an attempt, or a connection has existed. */
  get hasTriedAll(): boolean {
    return this.#hasTriedAll;
  }

  /** The address of the latest attempt. */
  get address(): string {
    return this.#address;
  }

  /**
   * Sends a frame, or drops it if there is no connection. Returns false if the frame was dropped because the
   * send buffer is full.
   */
  send(frame: Uint8Array): boolean {
    return !this.#isUp || this.#connection!.send(frame);
  }

  /** See {@link FrameSocket.flush}. */
  flush(): void {
    this.#connection?.flush();
  }

  /**
   * Skips the backoff and retries immediately if there is no connection. Call it when the peer is known to be
   * up.
   */
  retryNow(): void {
    this.#retries.retryNow();
  }

  /** Reconnects because the peer's address has changed. */
  moved(): void {
    if (this.#connection === undefined) this.retryNow();
    else this.#connection.destroy();
  }

  close(): void {
    this.#isClosed = true;
    this.#retries.cancel();
    this.#connection?.end();
  }

  get #addresses(): string[] {
    return [...new Set(this.#handlers.addresses())].filter((address) => address !== undefined);
  }

  #dial(): void {
    const addresses = this.#addresses;
    this.#address = addresses[this.#attempts++ % addresses.length] ?? '';
    this.#rejected = undefined;
    let isWelcome = false;
    /** Set while the peer has yet to prove the secret. */
    let proof: DialerProof | undefined;
    let cancelLimit: Cancel | undefined;
    // The limit applies to each stage, because all of them together take three round trips with TLS.
    const beginStage = (): void => {
      this.#stageMs = this.#clock.now();
      cancelLimit?.();
      cancelLimit = this.#clock.after(HANDSHAKE_MS_MAX, () => {
        if (!isWelcome) connection.destroy(new Error('the handshake timed out'));
      });
    };
    const socket = this.#transport.dial(this.#address, this.#handlers.hello().from, (isNode, reached) => {
      beginStage();
      if (!isNode) {
        this.#reject(connection, { reason: 'it has a client certificate, not a node certificate' });
        return;
      }
      const { secret } = this.#transport;
      const hello = this.#handlers.hello();
      if (secret !== undefined) proof = new DialerProof(secret, hello, reached!);
      connection.send(proof?.hello ?? packHandshake(hello));
    });
    if (socket === undefined) {
      this.#clock.soon(() => this.#handleClose(new Error('its address cannot be dialed')));
      return;
    }
    const connection = new FrameSocket(socket, this.#clock, HANDSHAKE_BYTES_MAX, {
      frame: (frame) => {
        // Frames still arrive during a graceful close. One that announces a member would make the owner dial it.
        if (this.#isClosed && (!isWelcome || isForConnection(frame))) return;
        if (isWelcome) this.#receive(frame);
        else if (this.#rejectOtherRelease(frame, connection)) return;
        else if (proof === undefined) isWelcome = this.#handleResponse(frame, connection);
        else if (this.#continueProof(proof, frame, connection, beginStage)) proof = undefined;
      },
      arriving: () => this.#handlers.arriving?.(),
      closed: (reason) => {
        cancelLimit?.();
        this.#handleClose(reason);
      },
    });
    this.#connection = connection;
    beginStage();
  }

  #receive(frame: Uint8Array<ArrayBuffer>): void {
    if (!isForConnection(frame)) {
      this.#handlers.frame(frame);
      return;
    }
    const update = unpackAnswer(frame);
    if (update?.synod === 'welcome') this.#handlers.updated(update);
    if (update?.synod !== 'refusal') return;
    const code = typeof update.code === 'string' ? update.code : undefined;
    this.#connection?.destroy(unpackError({ name: 'Error', message: update.reason, code, stack: undefined }));
  }

  get #peerAtAddress(): string {
    return `${this.#peer === ANY_NODE ? 'the node' : `node ${this.#peer}`} at ${this.#address}`;
  }

  /** Returns whether the frame is a response of another release, and rejects the peer if so. */
  #rejectOtherRelease(frame: Uint8Array, connection: FrameSocket): boolean {
    const otherVersion = unpackOtherAnswer(frame);
    if (otherVersion === undefined) return false;
    const error = new OtherReleaseError(this.#peerAtAddress, otherVersion);
    this.#reject(connection, { reason: error.message }, undefined, error);
    return true;
  }

  /** Returns whether the peer has now proved the secret. */
  #continueProof(
    proof: DialerProof,
    frame: Uint8Array,
    connection: FrameSocket,
    beginStage: () => void,
  ): boolean {
    const step = proof.receive(frame);
    if (step.kind === 'failed') this.#rejectSecret(connection, step.fault);
    if (step.kind === 'continue') {
      beginStage();
      connection.send(step.reply);
    }
    return step.kind === 'proven';
  }

  #rejectSecret(connection: FrameSocket, fault: SecretFault): void {
    const error = new SecretMismatchError(this.#peerAtAddress, fault);
    this.#reject(connection, { reason: describeFault(fault) }, undefined, error);
  }

  /**
   * Handles the response to the hello. Returns whether the peer is the intended node and the connection is
   * ready for frames.
   */
  #handleResponse(frame: Uint8Array, connection: FrameSocket): boolean {
    const answer = unpackAnswer(frame);
    if (answer?.synod === 'refusal' && answer.fault === 'insecureDialer') {
      this.#rejectSecret(connection, answer.fault);
      return false;
    }
    if (answer?.synod !== 'welcome') {
      this.#reject(connection, answer ?? { reason: 'it does not speak the Synod protocol' }, answer);
      return false;
    }
    const isIntended = this.#peer === ANY_NODE || this.#peer === answer.node;
    const objection = isIntended ? this.#handlers.objection(answer) : { reason: `it is node ${answer.node}` };
    if (objection !== undefined) {
      this.#reject(connection, objection, isIntended ? answer : undefined);
      return false;
    }
    connection.trust();
    this.#isUp = true;
    this.#retries.succeeded();
    this.#warned = undefined;
    this.#failure = undefined;
    this.#attempts = 0;
    this.#handlers.up(answer, this.#clock.now() - this.#stageMs);
    return true;
  }

  #reject(
    connection: FrameSocket,
    { reason, isTemporary }: Objection,
    answer?: Welcome | Refusal,
    warning?: Error,
  ): void {
    this.#rejected = { reason, answer };
    if (isTemporary !== true) this.#retries.refused();
    if (isTemporary !== true && this.#warned !== reason) {
      this.#warned = reason;
      this.#handlers.warn(warning ?? new PeerRefusedError(`node ${this.#peer}`, this.#address, reason));
    }
    connection.destroy();
  }

  #handleClose(reason: Error | undefined): void {
    this.#connection = undefined;
    const wasUp = this.#isUp;
    this.#isUp = false;
    if (this.#isClosed) return;
    this.#failure = this.#rejected?.reason ?? reason?.message ?? 'the connection was closed';
    this.#hasTriedAll ||= wasUp || this.#attempts >= this.#addresses.length;
    this.#retries.later();
    if (wasUp) this.#handlers.down(reason);
    else this.#handlers.failed?.(this.#rejected?.answer);
  }
}
