import { connect as connectPlain, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  connect as connectTls,
  createServer as createTlsServer,
  type TLSSocket,
  type Server as TlsServer,
} from 'node:tls';
import type { Cancel, Clock } from '../../core/world.ts';
import { AddressError } from '../../support/errors.ts';
import { DistinctWarnings } from '../distinct-warnings.ts';
import { HANDSHAKE_MS_MAX } from '../handshake.ts';
import { CertificateStore } from '../tls/certificate-store.ts';
import { type Credentials, parseAddress } from '../tls/credentials.ts';
import { hasNodeCertificate, peerFaultOf } from '../tls/peer-certificate.ts';
import { CertificateError, codeOf, faultOfAlert, TlsMismatchError } from '../tls/tls-errors.ts';
import { packRejection, type Rejection, watchForRejection } from '../tls/tls-rejection.ts';
import { CONNECTIONS_MAX, type Transport, type TransportHandlers } from './transport.ts';

/** Settings for direct connections. They are plain data, because they are sent to the node's thread. */
export interface TcpSettings {
  /** Without credentials, connections are not encrypted. */
  readonly credentials?: Credentials;
  /** The absolute path of the folder that `credentials` were read from. Renewed files replace them. */
  readonly tlsFolder?: string;
  /** Authenticates peers if there are no credentials. With neither, anyone can connect. */
  readonly secret?: string;
}

/** `#authenticate` rejects unauthorized peers instead of Node.js, so that it can send them the reason. */
const TLS_OPTIONS = { minVersion: 'TLSv1.3', rejectUnauthorized: false } as const;

/** The first byte of a TLS handshake. The first byte of a plain connection is 0, because the first frame is small. */
const TLS_HANDSHAKE = 0x16;

/** Resolves when the server is listening. @throws AddressError. */
export function listenAt(server: Server, address: string, endpoint = parseAddress(address)): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (cause) => reject(new AddressError(address, cause)));
    // The workers of node:cluster would otherwise all get the same port for 0.
    server.listen({ ...endpoint, exclusive: endpoint?.port === 0 }, resolve);
  });
}

/** Direct connections, with mutual TLS if there are certificates. Both sides report a TLS failure, once. */
export class TcpTransport implements Transport {
  readonly secret: string | undefined;
  readonly #clock: Clock;
  readonly #warnings: DistinctWarnings;
  readonly #certificates: CertificateStore | undefined;
  #server: Server | undefined;
  /**
   * Performs the TLS handshakes of incoming connections. It does not listen, and is recreated when the
   * credentials change.
   */
  #tls: { readonly credentials: Partial<Credentials>; readonly server: TlsServer } | undefined;
  /** Sockets that the transport still owns: those that have sent nothing yet, and rejected ones. */
  readonly #deadlines = new Map<Socket, Cancel>();
  #isClosed = false;

  constructor({ credentials, tlsFolder, secret }: TcpSettings, clock: Clock, warn: (error: Error) => void) {
    this.secret = secret;
    this.#clock = clock;
    this.#warnings = new DistinctWarnings(clock, (error) => {
      if (!this.#isClosed) warn(error);
    });
    this.#certificates =
      credentials && new CertificateStore(credentials, tlsFolder, (error) => this.#warnings.report(error));
  }

  /** Connects to a node. The host name is resolved again on each call. */
  dial(
    address: string,
    _from: string,
    ready: (isNode: boolean, reached?: string) => void,
  ): Duplex | undefined {
    const endpoint = parseAddress(address);
    if (endpoint === undefined) return undefined;
    const peer = `the node at ${address}`;
    if (this.#certificates === undefined) {
      const socket: Socket = connectPlain(endpoint, () =>
        ready(true, addressOf(socket.remoteAddress, socket.remotePort)),
      );
      socket.setNoDelay(true);
      watchForRejection(socket, (rejection) => this.#reportRejection(rejection, peer));
      return socket;
    }
    const socket = connectTls({ ...endpoint, ...this.#certificates.current(), ...TLS_OPTIONS });
    socket.setNoDelay(true);
    socket.on('error', (error) => this.#reportTlsError(error, peer));
    const watch = (): void =>
      watchForRejection(socket, (rejection) => this.#reportRejection(rejection, peer));
    watch();
    socket.once('secureConnect', () => {
      if (this.#authenticate(socket, peer)) {
        ready(hasNodeCertificate(socket));
        return;
      }
      // The caller is already listening, and must not receive data from an unauthenticated peer.
      socket.removeAllListeners('data');
      watch();
    });
    return socket;
  }

  async listen(address: string, { accept }: TransportHandlers): Promise<void> {
    const server = createServer({ noDelay: true }, (socket) => this.#awaitFirstBytes(socket, accept));
    server.maxConnections = CONNECTIONS_MAX;
    this.#server = server;
    await listenAt(server, address);
    if (!this.#isClosed) this.#certificates?.watch(this.#clock);
  }

  close(): void {
    this.#isClosed = true;
    this.#server?.close();
    this.#certificates?.close();
    for (const socket of this.#deadlines.keys()) socket.destroy();
  }

  /** The first byte shows whether the peer uses TLS. Probes that connect and send nothing are not reported. */
  #awaitFirstBytes(socket: Socket, accept: TransportHandlers['accept']): void {
    socket.on('error', () => {});
    const release = this.#limit(socket);
    socket.once('data', (bytes: Buffer) => {
      const peer = peerAt(socket);
      const usesTls = bytes[0] === TLS_HANDSHAKE;
      if (usesTls !== (this.#certificates !== undefined)) {
        this.#reportRejection('mismatch', peer);
        socket.end(packRejection('mismatch'));
        return;
      }
      release();
      socket.pause().unshift(bytes);
      if (this.#certificates !== undefined) {
        this.#tlsServer(this.#certificates.current(), accept).emit('connection', socket);
        return;
      }
      accept(socket, {
        name: nameOf(socket),
        mayBeNode: true,
        reached: addressOf(socket.localAddress, socket.localPort),
      });
      socket.resume();
    });
  }

  #tlsServer(credentials: Partial<Credentials>, accept: TransportHandlers['accept']): TlsServer {
    if (this.#tls?.credentials === credentials) return this.#tls.server;
    const options = { ...credentials, ...TLS_OPTIONS, requestCert: true, handshakeTimeout: HANDSHAKE_MS_MAX };
    const server = createTlsServer(options, (socket) => {
      const peer = peerAt(socket);
      socket.on('error', () => {});
      watchForRejection(socket, (rejection) => this.#reportRejection(rejection, peer));
      if (this.#isClosed) socket.destroy();
      else if (this.#authenticate(socket, peer))
        accept(socket, { name: nameOf(socket), mayBeNode: hasNodeCertificate(socket) });
    });
    server.on('tlsClientError', (error, socket) => {
      this.#reportTlsError(error, peerAt(socket));
      // Node.js leaves the socket open after a handshake timeout.
      socket.destroy();
    });
    this.#tls = { credentials, server };
    return server;
  }

  /** Returns whether the peer's certificate is valid. If not, reports why on both sides and ends the connection. */
  #authenticate(socket: TLSSocket, peer: string): boolean {
    const found = peerFaultOf(socket);
    if (found === undefined) return true;
    this.#warnings.report(new CertificateError(found.fault, `the certificate of ${peer}`, found.detail));
    this.#limit(socket);
    socket.end(packRejection(found.fault));
    return false;
  }

  /** Destroys a socket when the time for a handshake has passed, unless the returned function is called first. */
  #limit(socket: Socket): () => void {
    const release = (): void => {
      this.#deadlines.get(socket)?.();
      this.#deadlines.delete(socket);
    };
    const cancel = this.#clock.after(HANDSHAKE_MS_MAX, () => socket.destroy());
    this.#deadlines.set(socket, cancel);
    socket.once('close', release);
    return release;
  }

  #reportRejection(rejection: Rejection, peer: string): void {
    const [withTls, without] = this.#certificates ? ['this process', peer] : [peer, 'this process'];
    this.#warnings.report(
      rejection === 'mismatch'
        ? new TlsMismatchError(`${withTls} uses TLS, but ${without} does not`)
        : new CertificateError(rejection, `${peer} reports that the certificate of this process`),
    );
  }

  /** Reports errors of OpenSSL. Network errors are not reported: the connection is retried. */
  #reportTlsError(error: Error, peer: string): void {
    const code = codeOf(error);
    const fault = faultOfAlert(code);
    if (fault !== undefined) this.#reportRejection(fault, peer);
    else if (code === 'ERR_SSL_WRONG_VERSION_NUMBER') this.#reportRejection('mismatch', peer);
    else if (code.startsWith('ERR_SSL_'))
      this.#warnings.report(new TlsMismatchError(`TLS with ${peer} failed (${code})`));
  }
}

function addressOf(ip: string | undefined, port: number | undefined): string {
  return ip?.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`;
}

function nameOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress}:${remotePort}`;
}

/** Omits the port, which differs with each retry. */
function peerAt({ remoteAddress }: Socket): string {
  return remoteAddress === undefined ? 'a peer' : `the peer at ${remoteAddress}`;
}
