import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Credentials } from '../../../actors/network/tls/credentials.ts';
import type { TransportSettings } from '../../../actors/network/transports/open-transport.ts';
import { checkOptions, optionsOf, type Rule, required, text } from '../../../actors/support/options.ts';
import { BadOptionError } from '../../errors.ts';
import { loadCertificates, tlsRule } from './certificates.ts';

/** Options for {@link nats}. */
export interface NatsOptions {
  /**
   * A server URL such as `nats://host:4222`, optionally with `user:password@`. With an array of URLs, any of
   * the servers may be used.
   */
  readonly servers: string | readonly string[];
  /** The user name for the NATS servers. Overrides a user name in `servers`. */
  readonly user?: string;
  /** The password of `user`. Overrides a password in `servers`. */
  readonly password?: string;
  /** The token for NATS servers that use token authentication. */
  readonly token?: string;
  /** The path of a credentials file (`.creds`). A renewed file takes effect with the next connection to a server. */
  readonly credentials?: string;
  /**
   * The CA that signed the servers' certificates, plus a client certificate and key if the servers require
   * one. Pass PEM strings, or a folder with `ca.pem`, `cert.pem` and `key.pem`. Defaults to the CAs that
   * Node.js trusts. A server's certificate must name its host as it appears in `servers`. A folder is read again for
   * each new connection.
   */
  readonly tls?: string | Partial<Credentials>;
}

/** The transport settings that {@link nats} returns. */
export type NatsTransport = Extract<TransportSettings, { readonly kind: 'nats' }>;

/** The default port of a NATS server. */
const PORT = 4222;

const SERVERS: Rule = required({
  expected: 'addresses of NATS servers, such as "nats://host:4222"',
  accepts: (value) => {
    const servers = [value].flat();
    return servers.length > 0 && servers.every((server) => parseServer(server) !== undefined);
  },
});

const OPTIONS = required(
  optionsOf<NatsOptions>({
    servers: SERVERS,
    user: text,
    password: text,
    token: text,
    credentials: text,
    tls: tlsRule({ ca: text, cert: text, key: text }),
  }),
);

/**
 * Creates a `transport` that routes all traffic between a cluster's processes through NATS servers. This
 * function only validates the options and reads the files. The connection is made by `joinCluster` or
 * `connectCluster`.
 *
 * Synod does not use JetStream, and the servers' `max_payload` does not limit the size of its messages. While no server is
 * available, the nodes cannot reach each other, and wait for one to return.
 *
 * @throws BadOptionError if an option is invalid or a file cannot be read.
 * @throws CertificateError if the certificates cannot be used.
 * @example
 * await using cluster = await connectCluster({
 *   members: [0, 1, 2],
 *   transport: nats({ servers: 'tls://nats0:4222', credentials: 'client.creds' }),
 * });
 */
export function nats(options: NatsOptions): NatsTransport {
  checkOptions(OPTIONS, options);
  const { servers, credentials, tls, ...account } = options;
  const urls = [servers].flat().map((server) => parseServer(server)!);
  const { username, password } = urls[0]!;
  return {
    kind: 'nats',
    servers: urls.map(({ hostname, port }) => `${hostname}:${port || PORT}`),
    // A user name without a password is a token, as in the NATS tools.
    ...(username !== '' && password === '' && { token: decodeURIComponent(username) }),
    ...(password !== '' && { user: decodeURIComponent(username), password: decodeURIComponent(password) }),
    ...account,
    ...(credentials !== undefined && {
      credentials: read(credentials),
      credentialsFile: resolve(credentials),
    }),
    ...(tls === undefined && urls.some(({ protocol }) => protocol === 'tls:') && { tls: {} }),
    ...(tls !== undefined && tlsSettingsOf(tls)),
  };
}

function tlsSettingsOf(tls: string | Partial<Credentials>): Pick<NatsTransport, 'tls' | 'tlsFolder'> {
  // A folder with neither file is probably the wrong one.
  const hasCertificate = typeof tls === 'string' && existsSync(join(tls, 'cert.pem'));
  const { credentials, ...folder } = loadCertificates(tls, hasCertificate ? [] : ['ca']);
  return { tls: credentials, ...folder };
}

function parseServer(server: unknown): URL | undefined {
  if (typeof server !== 'string') return undefined;
  const text = /^[a-z]+:\/\//.test(server) ? server : `nats://${server}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url !== undefined && /^(nats|tls):$/.test(url.protocol) && url.hostname !== '' ? url : undefined;
}

function read(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new BadOptionError('credentials', file, `a readable file (${(cause as Error).message})`);
  }
}
