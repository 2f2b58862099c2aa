import type { Duplex } from 'node:stream';

/** The maximum number of concurrent connections that a node accepts. */
export const CONNECTIONS_MAX = 10_000;

/** What the transport knows about the remote side of an incoming connection. */
export interface Caller {
  /** A name for log messages. */
  readonly name: string;
  /** Whether the caller is authorized to act as a node. */
  readonly mayBeNode: boolean;
  /** The local IP address and port of the connection. Required if the transport has a secret. */
  readonly reached?: string;
}

export interface TransportHandlers {
  accept(socket: Duplex, caller: Caller): void;
}

/** Opens and accepts connections between the processes of a cluster. */
export interface Transport {
  /** The secret that both ends of each connection must prove, because the transport does not authenticate them. */
  readonly secret?: string | undefined;
  /**
   * Starts connecting to the node at an address. Returns undefined if the address is invalid.
   * @param from the name of the connecting node or clients.
   * @param ready called when connected, with whether the peer is authorized to act as a node. A transport with a
   * secret also passes the remote IP address and port.
   */
  dial(address: string, from: string, ready: (isNode: boolean, reached?: string) => void): Duplex | undefined;
  /** Starts accepting connections. @throws AddressError. */
  listen(address: string, handlers: TransportHandlers): Promise<void>;
  /** Stops accepting connections. Existing connections are left for their owners to close. */
  close(): void;
}
