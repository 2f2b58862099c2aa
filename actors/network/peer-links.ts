import type { Dialer } from './dialer.ts';
import { packHandshake } from './handshake.ts';
import type { PeerReport } from './identity/admission.ts';
import type { Standing } from './identity/standing.ts';
import type { FrameSocket } from './transports/frame-socket.ts';

/** The two connections with one peer: a node sends over the one that it has dialed, and receives over the other. */
export class PeerLinks {
  readonly name: string;
  readonly dialer: Dialer;
  /** The standing that the peer reported in the latest handshake. Undefined if the peer is unreachable. */
  standing: Standing | undefined;
  isStranger = false;
  #incoming: { readonly connection: FrameSocket; readonly run: number | undefined } | undefined;
  /** The number of writes that the current connection has announced. */
  #sentWrites: number | undefined;

  constructor(name: string, dialer: Dialer) {
    this.name = name;
    this.dialer = dialer;
  }

  get report(): PeerReport {
    const { name, standing, isStranger, dialer } = this;
    const { address } = dialer;
    // The stored address may be outdated, or come from another cluster's folder.
    const failure = dialer.hasTriedAll && dialer.failure;
    return {
      name,
      address,
      isStranger,
      ...(standing && { standing }),
      ...(failure && { failure }),
    };
  }

  /** The id of the peer's run that is sending to this node. */
  get connectedRun(): number | undefined {
    return this.#incoming?.run;
  }

  /** Whether at least one of the two connections exists. */
  get hasConnection(): boolean {
    return this.dialer.isUp || this.#incoming !== undefined;
  }

  /** Whether the peer responds, but one of the two connections is still missing. */
  get isConnecting(): boolean {
    if (this.standing === undefined) return false;
    return !this.dialer.isUp || this.#incoming === undefined;
  }

  noteDialed(): void {
    this.#sentWrites = undefined;
  }

  /**
   * Registers an incoming connection. Only one process may act as a given node, so it replaces the previous
   * connection.
   */
  noteIncoming(connection: FrameSocket, standing: Standing | undefined): void {
    this.#incoming?.connection.destroy();
    this.#incoming = { connection, run: standing?.runs.at(-1)?.id };
  }

  noteClosed(connection: FrameSocket): void {
    if (this.#incoming?.connection === connection) this.#incoming = undefined;
  }

  /**
   * Sends a frame, preceded by the write count that it may depend on. Returns false if it was dropped because
   * the send buffer is full.
   */
  send(frame: Uint8Array, writes: number): boolean {
    return this.sendProgress(writes) && this.dialer.send(frame);
  }

  sendProgress(writes: number): boolean {
    if (this.#sentWrites === writes) return true;
    if (!this.dialer.send(packHandshake({ synod: 'progress', writes }))) return false;
    this.#sentWrites = writes;
    return true;
  }

  close(): void {
    this.dialer.close();
    this.#incoming?.connection.destroy();
  }
}
