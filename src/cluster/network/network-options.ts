import type { Addresses } from '../../../actors/network/handshake.ts';
import { type Credentials, parseAddress } from '../../../actors/network/tls/credentials.ts';
import type { TransportSettings } from '../../../actors/network/transports/open-transport.ts';
import { flag, type Rule, type Rules, required, text } from '../../../actors/support/options.ts';
import { BadOptionError } from '../../errors.ts';
import { loadCertificates, tlsRule } from './certificates.ts';
import type { NatsTransport } from './nats.ts';
import { ownerSecret } from './secret.ts';

/** Options for how the processes of a cluster reach and authenticate each other. */
export interface NetworkOptions {
  /** The cluster name, which distinguishes it from other clusters. Defaults to `synod`. */
  readonly cluster?: string;
  /**
   * Pass `nats({ servers })` to communicate through NATS. `members` is then an array of node numbers. By
   * default, processes connect directly over TCP.
   */
  readonly transport?: NatsTransport;
  /**
   * PEM certificates, which the same CA must have signed for all processes, or a folder with `ca.pem`,
   * `cert.pem` and `key.pem`. A folder is read again for each new connection, whereas PEM strings cannot be
   * renewed. Without `tls`, only loopback addresses are allowed, and only processes of the same user can connect. They
   * share the secret in `~/.synod-secret`, or in the environment variable `SYNOD_SECRET`.
   *
   * `ca.pem` can hold several certificate authorities. The one that issued `cert.pem` must be within its
   * validity period, but the others may have expired. If `ca.pem` does not contain the issuer of `cert.pem`,
   * at least one of its authorities must be valid.
   */
  readonly tls?: Credentials | string;
  /**
   * Allows nodes and clients to connect from any machine, without certificates or a secret. Anyone who can reach a node's
   * port can then read and change all data. Set it on all nodes and clients, or on none.
   */
  readonly insecure?: boolean;
}

/**
 * The nodes of a cluster: addresses (`host:port`) keyed by node number, or with NATS an array of node
 * numbers.
 */
export type Members = Readonly<Record<number, string>> | readonly number[];

/** @throws BadOptionError if a node number occurs twice, even in different spellings such as `1` and `01`. */
export function checkDistinct(nodes: readonly (number | string)[], option: string): void {
  const numbers = nodes.map(Number);
  const repeated = numbers.find((node, index) => numbers.indexOf(node) !== index);
  if (repeated === undefined) return;
  const message = `${option} lists node ${repeated} twice: give each node a unique number`;
  throw new BadOptionError(option, nodes, '', message);
}

const checkMembers = (members: object, option: string): void =>
  checkDistinct(namesOf(members as Members), option);

const NUMBERS: Rule = required({
  expected: 'an array of node numbers, such as [0, 1, 2], since NATS needs no addresses',
  accepts: (value) =>
    Array.isArray(value) && value.length > 0 && value.every((node) => /^\d{1,9}$/.test(node)),
  checkInside: checkMembers,
});

/** Accepts addresses keyed by node number. */
const MEMBERS: Rule = required({
  expected: 'addresses keyed by node number, such as { 0: "host0:7400", 1: "host1:7400" }',
  accepts: (value) =>
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    Object.keys(value).length > 0 &&
    Object.keys(value).every((node) => /^\d{1,9}$/.test(node)) &&
    Object.values(value).every(isAddress),
  checkInside: checkMembers,
});

/** Accepts addresses keyed by node number, or an array of addresses. */
const ADDRESSES: Rule = required({
  expected: 'addresses of nodes, such as ["host0:7400", "host1:7400"]',
  accepts: (value) =>
    Array.isArray(value) ? value.length > 0 && value.every(isAddress) : MEMBERS.accepts(value),
});

/**
 * Returns the rule for a node's `members` option. `addressesRule` is the equivalent for a client-only
 * process.
 */
export const membersRule = (options: NetworkOptions) => (options?.transport ? NUMBERS : MEMBERS);
export const addressesRule = (options: NetworkOptions) => (options?.transport ? NUMBERS : ADDRESSES);

/** Accepts `members` in the form of either transport. */
export const ANY_MEMBERS: Rule = {
  expected: MEMBERS.expected,
  accepts: (value) => MEMBERS.accepts(value) || NUMBERS.accepts(value),
  checkInside: checkMembers,
};

/** Returns the node names in `members`. */
export function namesOf(members: Members): string[] {
  return Array.isArray(members) ? members.map(String) : Object.keys(members);
}

function isAddress(value: unknown): boolean {
  return typeof value === 'string' && parseAddress(value) !== undefined;
}

/** The default cluster name. */
export const CLUSTER = 'synod';

export const NETWORK_RULES: Rules<NetworkOptions> = {
  cluster: text,
  transport: {
    expected: '`nats({ servers })`',
    accepts: (value) => (value as NatsTransport | null)?.kind === 'nats',
  },
  tls: tlsRule({ ca: required(text), cert: required(text), key: required(text) }),
  insecure: flag,
};

/**
 * Returns the address of each node, keyed by name.
 * @throws BadOptionError if the cluster name is not valid in a NATS subject.
 */
export function addressesOf(
  members: Members | readonly string[],
  { transport, cluster = CLUSTER }: NetworkOptions,
): Addresses {
  if (transport === undefined) return { ...(members as Readonly<Record<number, string>>) };
  if (!/^[^\s.*>]+$/.test(cluster))
    throw new BadOptionError(
      'cluster',
      cluster,
      'a name without spaces, dots, `*` or `>`, since it is used in NATS subjects',
    );
  return Object.fromEntries(Object.values(members).map((node) => [node, `synod.${cluster}.${node}`]));
}

export const LOOPBACK = /^(localhost|127\.\d+\.\d+\.\d+|::1)$/;

/**
 * Builds the transport settings from the network options.
 * @param addresses The addresses of all known nodes.
 * @param prefix What precedes the name of an option in an error.
 * @param secretOf Called only if the connections need a secret.
 * @throws BadOptionError if `tls` is misplaced, or is required but missing; NoSecretError.
 */
export function transportOf(
  { transport, tls, insecure = false }: NetworkOptions,
  addresses: readonly string[],
  prefix: '' | '--' = '',
  secretOf: () => string = ownerSecret,
): TransportSettings {
  if (transport !== undefined) {
    if (tls !== undefined)
      throw new BadOptionError('tls', tls, 'passed to `nats(...)` when the transport is NATS');
    // An empty `tls` object makes the transport reject servers that do not encrypt.
    const needsTls = !insecure && firstRemote(transport.servers) !== undefined;
    return needsTls ? { tls: {}, ...transport } : transport;
  }
  if (tls !== undefined) return { kind: 'tcp', ...loadCertificates(tls, ['ca', 'cert', 'key']) };
  if (insecure) return { kind: 'tcp' };
  const remote = firstRemote(addresses);
  if (remote !== undefined)
    throw new BadOptionError(
      `${prefix}tls`,
      tls,
      `certificates, since ${remote} is not on this machine, or ${prefix ? '--insecure' : 'insecure: true'}`,
    );
  return { kind: 'tcp', secret: secretOf() };
}

function firstRemote(addresses: readonly string[]): string | undefined {
  return addresses.find((address) => !LOOPBACK.test(parseAddress(address)!.host));
}

/** Emits a process warning if `insecure` allows unauthenticated connections. */
export function warnOfInsecurity({ transport, tls, insecure }: NetworkOptions): void {
  if (transport === undefined && tls === undefined && insecure === true)
    process.emitWarning('without tls, anyone who can connect to a node can read and change all data', {
      code: 'SYNOD_INSECURE',
    });
}
