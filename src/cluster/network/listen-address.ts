import dns from 'node:dns/promises';
import { BlockList, isIP, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Addresses } from '../../../actors/network/handshake.ts';
import { parseAddress } from '../../../actors/network/tls/credentials.ts';
import { BadOptionError } from '../../errors.ts';

const LOOPBACK_IPS = new BlockList();
LOOPBACK_IPS.addSubnet('127.0.0.0', 8);
LOOPBACK_IPS.addAddress('::1', 'ipv6');

const WILDCARD_IPS = new BlockList();
WILDCARD_IPS.addAddress('0.0.0.0');
WILDCARD_IPS.addAddress('::', 'ipv6');

/** Names that are meant to be local, such as `localhost`, `node0.localhost` and `ip6-loopback`. */
const LOCAL_NAME = /(?:^|\.)(?:ip6-)?(?:localhost6?|loopback)(?:\.localdomain6?)?\.?$/i;

/**
 * Checks that each member has an address that others can dial. A node announces its own entry to its peers and clients.
 * @throws BadOptionError if an address stands for all interfaces.
 */
export function checkDialable(addresses: Addresses): void {
  for (const [node, address] of Object.entries(addresses)) {
    const { host } = parseAddress(address)!;
    // Resolvers read `0` as 0.0.0.0.
    if (host !== '0' && !includes(WILDCARD_IPS, host)) continue;
    const message =
      `members gives node ${node} the address ${address}, which stands for all interfaces, so no other host can connect to it. ` +
      `List the name or IP address of that node's host, and pass ${address} to that node as listen (--listen)`;
    throw new BadOptionError('members', addresses, '', message);
  }
}

/**
 * Returns the address on which a node listens by default: its address in `addresses`, or all interfaces if its host name
 * resolves to loopback. Debian resolves a machine's own name to 127.0.1.1, but other hosts dial its real address.
 * The caller must check that the result is allowed without TLS.
 */
export async function defaultListenAddress(node: string, addresses: Addresses): Promise<string> {
  const address = addresses[node]!;
  const { host, port } = parseAddress(address)!;
  if (isIP(host) !== 0 || LOCAL_NAME.test(host)) return address;
  if (!(await resolvesToLoopback(host))) return address;
  // Nodes that share a port on several loopback addresses of one machine cannot all listen on all interfaces.
  const rivals = Object.values(addresses)
    .map((other) => parseAddress(other)!)
    .filter((other) => other.port === port && other.host !== host);
  const areLocal = await Promise.all(rivals.map((rival) => resolvesToLoopback(rival.host)));
  return areLocal.includes(true) ? address : allInterfacesAt(port);
}

/** Returns the IP addresses of this machine. */
export function ownIps(): string[] {
  return Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
}

/** Returns the address for a listener on all interfaces. A listener on `::` also accepts IPv4. */
export function allInterfacesAt(port: number): string {
  return ownIps().some(isIPv6) ? `[::]:${port}` : `0.0.0.0:${port}`;
}

/** Returns false for a name that does not resolve. The attempt to listen on it or to dial it reports that. */
async function resolvesToLoopback(host: string): Promise<boolean> {
  const found = await dns.lookup(host, { all: true }).catch(() => []);
  return found.some(({ address }) => includes(LOOPBACK_IPS, address));
}

function includes(list: BlockList, host: string): boolean {
  return list.check(host, isIPv6(host) ? 'ipv6' : 'ipv4');
}
