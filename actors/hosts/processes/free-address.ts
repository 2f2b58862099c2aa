import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const LOOPBACK = '127.0.0.1';

const reservations = new Map<string, Socket>();

/**
 * Returns a loopback address with a free port, and reserves it until {@link releaseAddress} or until the process
 * exits. A server can listen on the address, also after a restart.
 *
 * The reservation is an idle connection that has outlived its listener. Linux assigns the port of such a connection
 * neither to a server on port 0 nor to an outgoing connection, but lets a server bind it with `SO_REUSEADDR`.
 */
export async function freeAddress(): Promise<string> {
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .unref(),
  );
  await once(server.listen(0, LOOPBACK), 'listening');
  const { port } = server.address() as AddressInfo;
  const address = `${LOOPBACK}:${port}`;
  const socket = connect(port, LOOPBACK).on('error', () => {});
  try {
    await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
  } finally {
    server.close();
  }
  reservations.set(address, socket.unref());
  return address;
}

/** Ends the reservation of an address that {@link freeAddress} has returned. */
export function releaseAddress(address: string): void {
  reservations.get(address)?.destroy();
  reservations.delete(address);
}
