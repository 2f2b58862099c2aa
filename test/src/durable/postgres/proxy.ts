import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** Forwards TCP connections to a server on this host, like the load balancer in front of a managed database. */
export class TcpProxy implements Disposable {
  /** The port to which new connections are forwarded. */
  target: number;
  /** While this is set, all data is dropped. */
  isSilent = false;
  #recorded: Buffer[][] | undefined;
  readonly #sockets = new Set<Socket>();
  readonly #forwarding = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port: this.target, noDelay: true });
    this.#forward(client, server);
    this.#forward(server, client);
  });

  private constructor(target: number) {
    this.target = target;
  }

  static async start(target: number): Promise<TcpProxy> {
    const proxy = new TcpProxy(target);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get url(): string {
    return `postgres://postgres@127.0.0.1:${this.port}/postgres`;
  }

  /** Returns an array that receives the data of each later connection, for each direction. */
  record(): Buffer[][] {
    this.#recorded = [];
    return this.#recorded;
  }

  /** Stops forwarding on the open connections, without telling either end. */
  cutSilently(): void {
    this.#forwarding.clear();
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    this.#forwarding.add(from);
    const chunks: Buffer[] = [];
    if (this.#recorded?.push(chunks)) from.on('data', (data) => chunks.push(data));
    from.on('data', (data) => this.#forwarding.has(from) && !this.isSilent && to.write(data));
    from.on('error', () => {});
    from.on('close', () => {
      this.#sockets.delete(from);
      if (this.#forwarding.delete(from)) to.end();
    });
  }
}
