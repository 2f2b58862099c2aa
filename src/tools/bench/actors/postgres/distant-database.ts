import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { realClock } from '../../../../../actors/platform/real-time.ts';

const DEFAULT_PORT = 5432;

/** Returns a URL that reaches a database through loopback, with a longer round trip. */
export async function distantDatabase(
  url: string,
  roundTripMs: number,
): Promise<{ readonly url: string } & Disposable> {
  const target = new URL(url);
  const address = {
    host: target.hostname.replace(/^\[|\]$/g, ''),
    port: Number(target.port || DEFAULT_PORT),
    noDelay: true,
  };
  const forward = (from: Socket, to: Socket): void => {
    from.on('data', (bytes) => realClock.after(roundTripMs / 2, () => to.write(bytes)));
    from.on('close', () => realClock.after(roundTripMs / 2, () => to.end())).on('error', () => {});
  };
  const server = createServer({ noDelay: true }, (client) => {
    const database = connect(address);
    forward(client, database);
    forward(database, client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  target.host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url: target.href, [Symbol.dispose]: () => void server.close() };
}
