/*
 * A host's name does not mean the same everywhere: Debian resolves a machine's own name to 127.0.1.1, and behind NAT it
 * belongs to no interface. With certificates, the nodes must dial that name, so they listen on all interfaces. Without
 * certificates, no further network may be exposed, so the master replaces the name with its IP address.
 */
import { lookup } from 'node:dns/promises';
import { parseAddress } from '../../../actors/network/tls/credentials.ts';
import { allInterfacesAt, ownIps } from '../network/listen-address.ts';
import { LOOPBACK } from '../network/network-options.ts';
import { UnknownHostError } from './errors.ts';
import type { TestbedHost } from './testbed.ts';

/**
 * Returns, for each host, the name or IP address at which its nodes are dialed.
 * @throws UnknownHostError if the master or another host could not reach one of them there.
 */
export async function dialedNamesOf(hosts: readonly TestbedHost[], hasTls: boolean): Promise<string[]> {
  const dialed = await Promise.all(hosts.map(({ name }) => dialedNameOf(name, hasTls)));
  const local = dialed.findIndex((name) => LOOPBACK.test(name));
  if (local < 0 || dialed.every((name) => LOOPBACK.test(name))) return dialed;
  throw new UnknownHostError(hosts[local]!.name, `the other hosts cannot reach it at ${dialed[local]}`);
}

async function dialedNameOf(name: string, hasTls: boolean): Promise<string> {
  if (LOOPBACK.test(name)) return name;
  try {
    const { address } = await lookup(name);
    return hasTls ? name : address;
  } catch (error) {
    throw new UnknownHostError(name, (error as Error).message);
  }
}

/** Returns the address on which a node of this machine listens, so that others reach it at `address`. */
export function listenAddressFor(address: string, hasTls: boolean): string {
  const { host, port } = parseAddress(address)!;
  if (!hasTls || LOOPBACK.test(host)) return address;
  return ownIps().includes(host) ? address : allInterfacesAt(port);
}
