import { Socket } from 'node:net';

/*
 * A write to an open socket usually completes synchronously, and then creates no async resource. Its only trace
 * is the socket's byte count. Node.js has no public way to list the sockets of a thread.
 */

const internals = process as { _getActiveHandles?: () => unknown[] };
const counts = new WeakMap<Socket, number>();

/** Returns the sockets that keep this thread alive. */
function openSockets(): Socket[] {
  // Of all sockets, only the standard streams have `fd`.
  return (internals._getActiveHandles?.() ?? []).filter(
    (handle): handle is Socket => handle instanceof Socket && !('fd' in handle),
  );
}

/** Returns a socket that has been written to since the last call, if there is one. */
export function writtenSocket(): Socket | undefined {
  let written: Socket | undefined;
  for (const socket of openSockets()) {
    const { bytesWritten } = socket;
    if (bytesWritten > (counts.get(socket) ?? 0)) written = socket;
    counts.set(socket, bytesWritten);
  }
  return written;
}

/** Returns the remote addresses of the open connections. */
export function remoteAddresses(): string[] {
  return openSockets()
    .filter(({ remotePort }) => remotePort !== undefined)
    .map(({ remoteAddress, remotePort }) => `${remoteAddress}:${remotePort}`);
}

/** Returns a function that checks whether every socket that is then open has carried no data since this call. */
export function watchSilence(): () => boolean {
  const bytesOf = (socket: Socket): number => socket.bytesRead + socket.bytesWritten;
  const before = new WeakMap(openSockets().map((socket) => [socket, bytesOf(socket)]));
  return () => {
    const sockets = openSockets();
    // A runtime that cannot list its sockets gives no evidence.
    return sockets.length > 0 && sockets.every((socket) => before.get(socket) === bytesOf(socket));
  };
}
