import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../../../../actors/core/world.ts';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { LinkTable } from '../../../../actors/hosts/threads/links/link-table.ts';
import { HANDSHAKE_BYTES_MAX, unpackHello } from '../../../../actors/network/handshake.ts';
import { FrameReader } from '../../../../actors/network/transports/frame-socket.ts';
import { FIRST_SEED } from '../../../seeds.ts';
import type { Network } from './network.ts';

const random = seededRandom(FIRST_SEED);

/** Delay that simulates the retransmission of a lost packet. */
const RETRANSMIT_MS = 200;
const CHECK_MS = 5;

/**
 * Simulates several hosts on one machine. Each node sits behind a TCP forwarder, which delays the data that a
 * faulty link would lose. The forwarder identifies the connecting node by its handshake. Clients belong to no
 * host and reach every node.
 */
export class Forwarders implements Network {
  readonly #hosts: readonly string[];
  readonly #servers: Server[];
  readonly #sockets = new Set<Socket>();
  #links = new LinkTable();
  #isClosed = false;

  private constructor(hosts: readonly string[]) {
    this.#hosts = hosts;
    this.#servers = hosts.map((_, host) => createServer((socket) => void this.#forward(socket, host)));
  }

  static async open(count: number): Promise<Forwarders> {
    const network = new Forwarders(await Promise.all(Array.from({ length: count }, freeAddress)));
    await Promise.all(network.#servers.map(listen));
    return network;
  }

  addressOf(host: number): string {
    return `127.0.0.1:${(this.#servers[host]!.address() as AddressInfo).port}`;
  }

  listenerOf(host: number): string {
    return this.#hosts[host]!;
  }

  prefixOf(): readonly string[] {
    return [];
  }

  async set(links: LinkTable): Promise<void> {
    this.#links = links;
  }

  async move(host: number): Promise<void> {
    this.#servers[host]!.close();
    this.#servers[host] = createServer((socket) => void this.#forward(socket, host));
    await listen(this.#servers[host]!);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #forward(caller: Socket, host: number): Promise<void> {
    this.#track(caller);
    const { from, pieces } = await readHandshake(caller);
    const [name, port] = this.#hosts[host]!.split(':') as [string, string];
    const node = connect(Number(port), name);
    this.#track(node);
    for (const piece of pieces) caller.unshift(piece);
    await Promise.all([
      this.#pipe(caller, node, from, String(host)),
      this.#pipe(node, caller, String(host), from),
    ]);
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('error', () => {});
    socket.once('close', () => this.#sockets.delete(socket));
  }

  /** Forwards the data from `source` to `sink`, and finally the close, whenever the link allows it. */
  async #pipe(source: Socket, sink: Socket, from: string, to: string): Promise<void> {
    try {
      for await (const piece of source) {
        const { lossProbability, delayMs } = this.#links.direction(from, to);
        const isLost = lossProbability > 0 && random.next() < lossProbability;
        if (isLost || delayMs > 0) await sleep(delayMs + (isLost ? RETRANSMIT_MS : 0));
        await this.#connected(from, to);
        sink.write(piece);
      }
    } catch {
      // The connection was aborted.
    }
    await this.#connected(from, to);
    sink.destroy();
  }

  async #connected(from: string, to: string): Promise<void> {
    while (!this.#isClosed && !this.#links.direction(from, to).connected) await sleep(CHECK_MS);
  }
}

/** Reads the handshake. Returns the name of the connecting node, and the chunks that were consumed. */
async function readHandshake(
  caller: Socket,
): Promise<{ readonly from: string; readonly pieces: readonly Buffer[] }> {
  const pieces: Buffer[] = [];
  let from: string | undefined;
  const reader = new FrameReader(HANDSHAKE_BYTES_MAX, (frame) => {
    from ??= unpackHello(frame)?.from;
  });
  while (from === undefined && !caller.destroyed) {
    await Promise.race([once(caller, 'readable'), once(caller, 'close')]);
    const piece: Buffer | null = caller.read();
    if (piece === null) continue;
    pieces.unshift(piece);
    reader.read(piece);
  }
  return { from: from ?? 'unknown', pieces };
}

async function listen(server: Server): Promise<void> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
}
