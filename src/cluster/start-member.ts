import type { Host } from '../../actors/core/host.ts';
import type { ProgramReference } from '../../actors/core/program.ts';
import { clientsOfThisProcess, MemberHost } from '../../actors/hosts/members/member-host.ts';
import { memberThreadOptions } from '../../actors/hosts/members/member-threads.ts';
import { ThreadHost } from '../../actors/hosts/threads/thread-host.ts';
import { NotPersistentError } from '../../actors/network/identity/errors.ts';
import { type MemberPolicy, OPEN_POLICY } from '../../actors/network/identity/member-list.ts';
import { parseAddress } from '../../actors/network/tls/credentials.ts';
import { openTransport } from '../../actors/network/transports/open-transport.ts';
import type { Warning } from '../../actors/support/errors.ts';
import {
  abortSignal,
  flag,
  milliseconds,
  type Rules,
  required,
  text,
  whole,
} from '../../actors/support/options.ts';
import { BadOptionError } from '../errors.ts';
import { receiveSpans } from '../support/tracing/span-channel.ts';
import type { AnyCluster } from './any-cluster.ts';
import { MetricsServer, parseMetricsAddress } from './metrics/metrics-server.ts';
import { NodeMetrics } from './metrics/node-metrics.ts';
import { behindOf, stateOf } from './metrics/node-state.ts';
import { loadPrometheus } from './metrics/prometheus.ts';
import { checkDialable, defaultListenAddress } from './network/listen-address.ts';
import {
  addressesOf,
  CLUSTER,
  type Members,
  membersRule,
  NETWORK_RULES,
  type NetworkOptions,
  transportOf,
  warnOfInsecurity,
} from './network/network-options.ts';
import { NodeGroup, type NodeGroupOptions } from './node-group.ts';
import { PROTOCOLS, type ProtocolName } from './protocols.ts';
import { type GroupOptions, groupOptionsOf, type ThreadOptions } from './start-on-threads.ts';
import { startWithin } from './start-within.ts';

/** Options that identify a node and its peers in a cluster of several processes. */
export interface MemberPlace extends NetworkOptions {
  /**
   * The node addresses (`host:port`) keyed by node number, or with NATS an array of node numbers. The first
   * start stores these as the membership. Later starts use only the addresses, and reject a list that
   * contradicts the stored membership. An empty node that lists only itself creates a cluster of one node.
   */
  readonly members: Members;
  /** The number of the node that runs in this process. Must be in `members`. */
  readonly node: number;
  /**
   * The address to listen on, as `host:port`. Defaults to the node's address in `members`. If that has a host
   * name that resolves to loopback, such as 127.0.1.1 on Debian, the default is all interfaces. That does not apply to
   * `localhost` and its subdomains, or if another member has the same port on a loopback address.
   */
  readonly listen?: string;
  /**
   * The address on which to serve `/health` and Prometheus `/metrics`: `host:port`, or a bare port on the
   * loopback interface. Disabled by default. The endpoints have no authentication.
   */
  readonly listenMetrics?: string;
  /** How long to wait for enough nodes to be reachable, in milliseconds. By default there is no limit. */
  readonly timeoutMs?: number;
  /** Aborts the wait and stops the node. */
  readonly signal?: AbortSignal;
}

/** Additional options for a node with a replicated log. */
export interface LogMemberPlace extends MemberPlace {
  /**
   * Set to true if the cluster is already running, and will add this node with `addNode` or `replaceNode`
   * (Raft only).
   */
  readonly joins?: boolean;
}

export const memberRules = (options: NetworkOptions): Rules<LogMemberPlace> => ({
  ...NETWORK_RULES,
  members: membersRule(options),
  node: required(whole(0)),
  joins: flag,
  listen: text,
  listenMetrics: {
    expected: '`host:port`, or a local port',
    accepts: (value: unknown) => typeof value === 'string' && parseMetricsAddress(value) !== undefined,
  },
  timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY),
  signal: abortSignal,
});

type Limits = Pick<ThreadOptions, 'journalBytesMax' | 'memoryMbMax' | 'loadingMsMax'>;

type StartOptions = LogMemberPlace &
  Limits &
  GroupOptions['events'] & {
    /** The node's data folder. Without it, the journal is in memory. */
    readonly dataDir?: string;
  };

/** The program that a node runs, and a factory for the cluster object that the caller receives. */
export interface Member<Group> {
  /** The protocol name that is stored in the data folder and sent to other nodes. */
  readonly protocol: string;
  readonly program: ProgramReference;
  readonly flushesItself?: boolean | undefined;
  make(host: Host, group: NodeGroupOptions, afterwards: () => Promise<void>): Group;
}

/**
 * Returns the cluster's initial members, as far as this node knows. A node that joins later is not one of
 * them.
 */
export function initialMembersOf(
  nodes: readonly string[],
  { joins, node }: LogMemberPlace,
): readonly string[] {
  return joins === true ? nodes.filter((name) => name !== String(node)) : nodes;
}

/**
 * Runs one node in this process, and connects it to the others. `memberOf` receives the names of all nodes.
 */
export async function startMember<Group extends AnyCluster>(
  options: StartOptions,
  memberOf: (nodes: readonly string[]) => Member<Group>,
): Promise<Group> {
  const { node, dataDir, cluster = CLUSTER } = options;
  const addresses = addressesOf(options.members, options);
  const name = String(node);
  const address = addresses[name];
  if (address === undefined)
    throw new BadOptionError('node', node, `one of members (${Object.keys(addresses)})`);
  const isDirect = options.transport === undefined;
  if (isDirect) checkDialable(addresses);
  const listen = options.listen ?? (isDirect ? await defaultListenAddress(name, addresses) : address);
  if (options.listen !== undefined && (!isDirect || parseAddress(listen) === undefined))
    throw new BadOptionError('listen', listen, '`host:port`, or omitted with NATS');
  const transport = transportOf(options, [...Object.values(addresses), listen]);
  const clients = clientsOfThisProcess();
  const { protocol, program, flushesItself, make } = memberOf(Object.keys(addresses));
  const joins = options.joins === true;
  const network = { cluster, protocol, policy: policyOf(protocol), joins, listen, addresses, transport };
  const storage = dataDir === undefined ? { journal: 'memory' as const } : { dataDir };
  const threads = new ThreadHost(
    memberThreadOptions(name, { program, flushesItself, clients, network, ...storage, ...limitsOf(options) }),
  );
  const host = new MemberHost({
    cluster,
    addresses,
    clients,
    threads,
    world: threads,
    openTransport: (warn) => openTransport(transport, threads, warn),
  });
  warnOfInsecurity(options);
  const group = groupOptionsOf(options);
  let lastWait: Error | undefined;
  const onWarning = (warning: Warning): void => {
    if (warning.code === 'SYNOD_WAITING') lastWait = warning;
    group.onWarning?.(warning);
  };
  if (dataDir === undefined) onWarning(new NotPersistentError(name));
  const member = make(host, { ...group, onWarning }, async () => {});
  const monitoring = NodeGroup.monitoringOf(member);
  const watched = {
    state: () => stateOf(member, node),
    behind: behindOf(member, node),
    transport,
    traffic: () => threads.traffic(name),
    get flushTimes() {
      return threads.flushTimes;
    },
    dataDir,
  };
  monitoring.flushTimes = () => threads.flushTimes;
  monitoring.memberState = watched.state;
  monitoring.onClose(receiveSpans());
  try {
    // Open the metrics server first, so that operators can monitor the node while it starts.
    if (options.listenMetrics !== undefined)
      monitoring.server = await MetricsServer.open(
        options.listenMetrics,
        new NodeMetrics(await loadPrometheus(), watched),
      );
  } catch (error) {
    await member[Symbol.asyncDispose]();
    throw error;
  }
  return startWithin(member, options.timeoutMs ?? Number.POSITIVE_INFINITY, options.signal, () => lastWait);
}

export function policyOf(protocol: string): MemberPolicy {
  if (protocol === 'eventual') return { ...OPEN_POLICY, acceptsLostData: true };
  if (!Object.hasOwn(PROTOCOLS, protocol)) return { membership: 'fixed', needsAll: true, canRejoin: false };
  const { changesMembers } = PROTOCOLS[protocol as ProtocolName];
  return { membership: changesMembers ? 'changing' : 'fixed', needsAll: false, canRejoin: true };
}

function limitsOf({ journalBytesMax, memoryMbMax, loadingMsMax }: Limits): Limits {
  return {
    ...(journalBytesMax === undefined ? {} : { journalBytesMax }),
    ...(memoryMbMax === undefined ? {} : { memoryMbMax }),
    ...(loadingMsMax === undefined ? {} : { loadingMsMax }),
  };
}
