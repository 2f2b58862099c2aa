import { programNameIn } from '../../actors/core/user-programs.ts';
import { seededRandom } from '../../actors/core/world.ts';
import { locate } from '../../actors/hosts/members/locate.ts';
import { clientsOfThisProcess, MemberHost } from '../../actors/hosts/members/member-host.ts';
import { SecretMismatchError } from '../../actors/network/secret-proof.ts';
import { openTransport } from '../../actors/network/transports/open-transport.ts';
import { OtherReleaseError } from '../../actors/network/wire.ts';
import { freshSeed, realClock } from '../../actors/platform/real-time.ts';
import { PermissionModelError } from '../../actors/platform/thread-errors.ts';
import { asWarning, NotReachedError } from '../../actors/support/errors.ts';
import {
  checkOption,
  checkOptions,
  milliseconds,
  oneOf,
  optionsOf,
  type Rules,
  required,
} from '../../actors/support/options.ts';
import { BadOptionError } from '../errors.ts';
import { type AnyCluster, clusterOf } from './any-cluster.ts';
import type { Cluster } from './cluster.ts';
import type { EventualCluster } from './eventual/eventual-cluster.ts';
import {
  addressesOf,
  addressesRule,
  CLUSTER,
  type Members,
  NETWORK_RULES,
  type NetworkOptions,
  transportOf,
  warnOfInsecurity,
} from './network/network-options.ts';
import { GROUP_RULES, NodeGroup, type NodeGroupOptions } from './node-group.ts';
import { PROTOCOL_NAMES, PROTOCOLS, type ProtocolName } from './protocols.ts';
import { groupOptionsOf } from './start-on-threads.ts';
import { noQuorumToConnect, startWithin } from './start-within.ts';
import type { TransactionCluster } from './transactions/transaction-cluster.ts';

/** Options for {@link connectCluster}. */
export interface ConnectClusterOptions extends NetworkOptions, NodeGroupOptions {
  /**
   * The node addresses (`host:port`), keyed by node number or as an array. A subset is enough, because each
   * node knows the others. With NATS, an array of node numbers.
   *
   * The addresses may differ from those that the nodes announce, as the published ports of containers do. If the announced
   * addresses are unreachable, list every node. `tls` or `insecure` is required if a given or an announced address is remote.
   */
  readonly members: Members | readonly string[];
  /** The cluster's protocol. Required for `2pc` and `eventual`, which have their own client types. */
  readonly protocol?: ProtocolName | '2pc' | 'eventual';
  /**
   * How long to wait for enough nodes to be reachable, in milliseconds. Defaults to 10,000. If a certificate has prevented the
   * connection, the `cause` of the `SYNOD_NOT_REACHED` error is the last warning about it.
   */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 10_000;

export const connectRules = (options: NetworkOptions): Rules<ConnectClusterOptions> => ({
  ...NETWORK_RULES,
  ...GROUP_RULES,
  members: addressesRule(options),
  protocol: oneOf([...PROTOCOL_NAMES, '2pc', 'eventual']),
  timeoutMs: milliseconds(0),
});

/**
 * Connects to a two-phase commit cluster whose nodes run in other processes, and resolves when it is ready for
 * use.
 *
 * @throws NotReachedError if no node can be reached within `timeoutMs`.
 * @throws SecretMismatchError if the cluster has no certificates, and belongs to another user.
 * @throws NoQuorumError if some nodes are reached within `timeoutMs`, but too few.
 * @throws BadOptionError if an option is invalid, or if the cluster runs another protocol.
 *
 * @example
 * const members = ['host0:7400', 'host1:7400'];
 * await using cluster = await connectCluster({ protocol: '2pc', members, tls: './certs' });
 * const client = await cluster.client();
 */
export function connectCluster(
  options: ConnectClusterOptions & { readonly protocol: '2pc' },
): Promise<TransactionCluster>;
/**
 * Connects to an eventually consistent store whose servers run in other processes, and resolves when it is ready
 * for use.
 *
 * @throws NotReachedError if no node can be reached within `timeoutMs`.
 * @throws SecretMismatchError if the cluster has no certificates, and belongs to another user.
 * @throws BadOptionError if an option is invalid, or if the cluster runs another protocol.
 */
export function connectCluster(
  options: ConnectClusterOptions & { readonly protocol: 'eventual' },
): Promise<EventualCluster>;
/**
 * Connects to a Raft or Multi-Paxos cluster whose nodes run in other processes, and resolves when it is ready for
 * use.
 *
 * @throws NotReachedError if no node can be reached within `timeoutMs`.
 * @throws SecretMismatchError if the cluster has no certificates, and belongs to another user.
 * @throws NoQuorumError if some nodes are reached within `timeoutMs`, but too few.
 * @throws BadOptionError if an option is invalid, or if the cluster runs another protocol.
 *
 * @example
 * const members = ['host0:7400', 'host1:7400'];
 * await using cluster = await connectCluster({ members, tls: './certs' });
 * const store = openKeyValueStore(await cluster.client());
 */
export function connectCluster(options: ConnectClusterOptions): Promise<Cluster>;
export async function connectCluster(options: ConnectClusterOptions): Promise<AnyCluster> {
  checkOptions(required(optionsOf(connectRules(options))), options);
  return connectAny(options, { check: (found) => assertProtocol(options.protocol, found) });
}

/**
 * Checks that a cluster runs the expected protocol. An undefined `expected` matches any protocol with a
 * replicated log.
 * @throws BadOptionError on a mismatch.
 */
export function assertProtocol(expected: string | undefined, found: string): void {
  if (programNameIn(found) !== undefined) {
    const message = `the cluster runs the ${found}, not a built-in protocol. Check the addresses, or use connectProgram`;
    throw new BadOptionError('protocol', expected, '', message);
  }
  if (found !== expected && (expected !== undefined || !Object.hasOwn(PROTOCOLS, found)))
    throw new BadOptionError('protocol', expected, `'${found}', the protocol of this cluster`);
}

interface Purpose {
  /** Called with the cluster's protocol before any other step. */
  readonly check?: (protocol: string) => void;
  /** False for clients that cannot continue with a cluster that is restored from a backup. */
  readonly followsRestore?: boolean;
  /** Any node that responds is enough, as for reading the status. */
  readonly needsNoMajority?: boolean;
}

/** Connects to a cluster of any protocol. */
export async function connectAny(
  options: ConnectClusterOptions,
  { check, followsRestore = true, needsNoMajority = false }: Purpose = {},
): Promise<AnyCluster> {
  const { cluster = CLUSTER, timeoutMs = TIMEOUT_MS } = options;
  checkOption(addressesRule(options), options.members, 'members');
  const given = Object.values(addressesOf(options.members, options));
  const transport = transportOf(options, given);
  const clients = clientsOfThisProcess();
  const group = groupOptionsOf(options);
  warnOfInsecurity(options);
  let lastWarning: Error | undefined;
  let otherRelease: OtherReleaseError | undefined;
  let secretMismatch: SecretMismatchError | undefined;
  const warn = (error: Error) => {
    lastWarning = error;
    if (error instanceof OtherReleaseError) otherRelease = error;
    if (error instanceof SecretMismatchError) secretMismatch = error;
    group.onWarning?.(asWarning(error));
  };
  const world = { clock: realClock, random: seededRandom(freshSeed()) };
  const { found, reachedAt, isReached, failures } = await locate(
    {
      cluster,
      addresses: given,
      transport: openTransport(transport, world, warn),
      clients,
      timeoutMs,
      check: ({ protocol, addresses }) => {
        check?.(protocol.split(',')[0]!);
        // The discovered addresses may include remote machines that `members` did not list, so check the TLS
        // requirement again.
        transportOf(options, Object.values(addresses));
      },
      needsQuorum: ({ protocol }) =>
        !needsNoMajority && protocol !== 'eventual' && programNameIn(protocol) === undefined,
      warn,
    },
    world,
  );
  const reasons = failures.length === 0 ? undefined : failures.join('; ');
  if (found === undefined && otherRelease !== undefined) throw otherRelease;
  if (found === undefined && isReached) throw noQuorumToConnect(timeoutMs, reasons);
  if (found === undefined && secretMismatch !== undefined) throw secretMismatch;
  if (found === undefined && reasons?.includes('ERR_ACCESS_DENIED'))
    throw new PermissionModelError(`connecting to cluster '${cluster}'`, 'Add --allow-net');
  if (found === undefined) {
    const remedy = `check that one of these nodes is running and that its address is correct (waited ${timeoutMs} ms)`;
    const cause = lastWarning ?? (reasons === undefined ? undefined : new Error(reasons));
    throw new NotReachedError(`cluster '${cluster}' at ${given.join(', ')}`, remedy, cause);
  }
  const { protocol, addresses, standing: located } = found;
  const hostOptions = { cluster, addresses, clients, world, located, followsRestore };
  const host = new MemberHost({
    ...hostOptions,
    seeds: given,
    reachedAt,
    threads: undefined,
    openTransport: (warn) => openTransport(transport, world, warn),
  });
  const connected = clusterOf(protocol, host, group);
  if (!needsNoMajority) return startWithin(connected, timeoutMs, undefined, () => unreachedNodesOf(host));
  await NodeGroup.reach(connected);
  return connected;
}

/** Names the addresses that have failed. The caller may not know them, because the nodes have announced them. */
function unreachedNodesOf(host: MemberHost): Error | undefined {
  const failures = host.nodes.flatMap((node) => {
    const reason = host.whyDown(node);
    return reason === undefined ? [] : `node ${node}: ${reason}`;
  });
  if (failures.length === 0) return undefined;
  return new Error(
    `${failures.join('; ')}. If these nodes are running, list an address for each that this process can reach`,
  );
}
