import type { createServer, IncomingMessage, Server, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseAddress } from '../../../actors/network/tls/credentials.ts';
import { listenAt } from '../../../actors/network/transports/tcp-transport.ts';
import { isError } from '../../../actors/support/realms.ts';
import type { Registry } from './prometheus.ts';

/** Parses `host:port`, or a bare port on the loopback interface. Returns undefined for any other input. */
export function parseMetricsAddress(address: string): { host: string; port: number } | undefined {
  return parseAddress(/^\d+$/.test(address) ? `127.0.0.1:${address}` : address);
}

/** The metrics and the health of a node or an actor system. */
export interface ServedMetrics extends Partial<Disposable> {
  readonly registry: Registry;
  /** Updates the registry and returns its content. */
  text(): Promise<string>;
  /** Resolves with the reason why the health check fails, if it does. */
  problem(): Promise<string | undefined>;
}

/** Serves `/health` and `/metrics` over HTTP. */
export class MetricsServer implements AsyncDisposable {
  readonly #server: Server;
  readonly #metrics: ServedMetrics;

  private constructor(create: typeof createServer, metrics: ServedMetrics) {
    this.#metrics = metrics;
    this.#server = create((request, response) => {
      this.#respond(request, response).catch((error: unknown) => {
        if (!response.headersSent) response.writeHead(500);
        response.end(`${isError(error) ? error.message : error}\n`);
      });
    });
    // The server must not keep the process alive after the node has stopped.
    this.#server.unref().on('connection', (socket) => socket.unref());
  }

  /** @throws AddressError if the server cannot listen on the address. */
  static async open(address: string, served: ServedMetrics): Promise<MetricsServer> {
    const metrics = new MetricsServer((await import('node:http')).createServer, served);
    try {
      await listenAt(metrics.#server, address, parseMetricsAddress(address));
    } catch (error) {
      served[Symbol.dispose]?.();
      throw error;
    }
    return metrics;
  }

  get registry(): Registry {
    return this.#metrics.registry;
  }

  /** The `host:port` on which the server listens, or undefined once it is closed. */
  get address(): string | undefined {
    const bound = this.#server.address() as AddressInfo | null;
    if (bound === null) return undefined;
    return `${bound.family === 'IPv6' ? `[${bound.address}]` : bound.address}:${bound.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#metrics[Symbol.dispose]?.();
    this.#server.closeAllConnections();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  async #respond({ method, url = '' }: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = url.split('?')[0];
    if (method !== 'GET' && method !== 'HEAD') {
      response.writeHead(405, { allow: 'GET, HEAD' }).end();
    } else if (path === '/health') {
      const reason = await this.#metrics.problem();
      const body = reason === undefined ? { health: true } : { health: false, reason };
      response.writeHead(reason === undefined ? 200 : 503, { 'content-type': 'application/json' });
      response.end(`${JSON.stringify(body)}\n`);
    } else if (path === '/metrics') {
      const text = await this.#metrics.text();
      response.writeHead(200, { 'content-type': this.registry.contentType }).end(text);
    } else {
      response.writeHead(404, { 'content-type': 'text/plain' }).end('not found. Use /health or /metrics\n');
    }
  }
}
