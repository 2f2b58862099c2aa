import type { ProgramReference } from '../../../../actors/core/program.ts';
import {
  anything,
  checkOption,
  oneOf,
  optionsOf,
  type Rule,
  required,
  whole,
  withDefaults,
} from '../../../../actors/support/options.ts';
import { PAXOS_RULE } from '../../../../machines/paxos/settings.ts';
import { RAFT_RULE } from '../../../../machines/raft/settings.ts';
import { Cluster } from '../../../cluster/cluster.ts';
import { NODES_MAX } from '../../../cluster/cluster-options.ts';
import { settingsBetweenHosts } from '../../../cluster/network/multi-host-settings.ts';
import {
  PROTOCOL_NAMES,
  PROTOCOLS,
  type ProtocolName,
  type ProtocolSettings,
} from '../../../cluster/protocols.ts';
import {
  initialMembersOf,
  type LogMemberPlace,
  memberRules,
  startMember,
} from '../../../cluster/start-member.ts';
import { startOnThreads } from '../../../cluster/start-on-threads.ts';
import { BadOptionError } from '../../../errors.ts';
import type { ListenMetricsOptions } from '../../monitoring/types.ts';
import { replicatedSystem } from '../../programs/replicated.ts';
import { PARTITIONS_RULE } from '../../settings.ts';
import type { BackendOptions } from '../backend-options.ts';
import { openReplicated, type ReplicatedActorSystem } from './replicated-backend.ts';

interface ReplicationOptions<Name extends ProtocolName> {
  /** `raft` or `paxos`. Only `raft` can change its members at run time. */
  readonly protocol: Name;
  /**
   * Divides the actors into this many partitions by id, and spreads them over the executors of all nodes. By
   * default, the leader runs all actors. Use about 16 for each executor, up to 1,024. It can change at any restart.
   *
   * While the nodes have different values, the leader's value applies, and a node without the option gets no partitions. An
   * actor uses the `config`, `provide`, `inspect` and tracing of the node that runs it. `executors` in `system.status()`
   * shows where the partitions are.
   *
   * The partitions of a lost follower pause for 2 s, or four times `electionTimeoutMs` if that is longer, and then move.
   * Their actors still accept events meanwhile. When the leader changes, all actors restart, on the same nodes where
   * possible.
   */
  readonly partitions?: number;
  /**
   * Overrides for the protocol's default limits and timeouts.
   *
   * An election restarts all invoked promises, so nodes in one process have longer defaults than the protocol: `heartbeatMs`
   * is 50, `electionTimeoutMs` 500, `electionSpreadMs` 250 and, for Raft, `quorumTimeoutMs` 1,000. Setting one keeps the
   * others, except that the default of `heartbeatMs` is at most 30% of each timeout. For nodes in separate processes, see
   * docs/protocols/hosts.md.
   */
  readonly settings?: Partial<ProtocolSettings[Name]>;
}

/** Replication options for running all nodes in this process. */
export interface ReplicateOptions<Name extends ProtocolName = ProtocolName> extends ReplicationOptions<Name> {
  /** The number of nodes. A cluster of 2f + 1 nodes survives the loss of f. */
  readonly nodes: number;
}

/**
 * Replication options for running one node in this process. The other nodes run in their own processes, on
 * any host.
 */
export interface ReplicateMemberOptions<Name extends ProtocolName = ProtocolName>
  extends ReplicationOptions<Name>,
    LogMemberPlace {}

const SETTINGS: Readonly<Record<ProtocolName, Rule>> = { paxos: PAXOS_RULE, raft: RAFT_RULE };
const ANY_SETTINGS = {
  protocol: required(oneOf(PROTOCOL_NAMES)),
  settings: anything,
  partitions: PARTITIONS_RULE,
};
const ALL_NODES = optionsOf<ReplicateOptions>({ ...ANY_SETTINGS, nodes: required(whole(1, NODES_MAX)) });

export const REPLICATE_RULE: Rule = {
  expected: 'an object with `protocol`, and `nodes`, or `node` and `members`',
  accepts: ALL_NODES.accepts,
  checkInside(value, name) {
    const options = value as ReplicateOptions | ReplicateMemberOptions;
    const rules = isMember(options)
      ? optionsOf<ReplicateMemberOptions>({ ...ANY_SETTINGS, ...memberRules(options) })
      : ALL_NODES;
    rules.checkInside?.(value, name);
    const rule = SETTINGS[options.protocol];
    // The timeouts are compared with the defaults that the nodes will use, not with those of the protocol.
    const settings = rule.accepts(options.settings) ? settingsOf(options) : options.settings;
    checkOption(rule, settings, `${name}.settings`);
  },
};

function isMember(options: ReplicateOptions | ReplicateMemberOptions): options is ReplicateMemberOptions {
  return 'node' in options || 'members' in options;
}

/**
 * These timeouts are longer than for other applications, because a spurious election aborts and reruns all
 * invoked promises.
 */
const TIMEOUTS = { heartbeatMs: 50, electionTimeoutMs: 500, electionSpreadMs: 250 };
const DEFAULTS: { readonly [Name in ProtocolName]: Partial<ProtocolSettings[Name]> } = {
  paxos: TIMEOUTS,
  raft: { ...TIMEOUTS, quorumTimeoutMs: 1000 },
};

/** Returns the protocol settings for an in-process cluster. */
export function settingsInProcess({
  protocol,
  settings = {},
}: ReplicateOptions): Partial<ProtocolSettings[ProtocolName]> {
  return withDefaults({ ...DEFAULTS[protocol], heartbeatMs: heartbeatMsFor(settings) }, settings);
}

/** Returns the default heartbeat interval, which is shorter if three heartbeats would not fit into a timeout. */
function heartbeatMsFor({ electionTimeoutMs, quorumTimeoutMs }: Partial<ProtocolSettings['raft']>): number {
  const timeouts = [electionTimeoutMs, quorumTimeoutMs].filter((ms): ms is number => Number.isFinite(ms));
  return Math.min(TIMEOUTS.heartbeatMs, ...timeouts.map((ms) => Math.max(1, 0.3 * ms)));
}

function settingsOf(
  options: ReplicateOptions | ReplicateMemberOptions,
): Partial<ProtocolSettings[ProtocolName]> {
  return isMember(options)
    ? settingsBetweenHosts(options.protocol, options.settings)
    : settingsInProcess(options);
}

/**
 * Starts a replicated actor system: either all of its nodes, or the single node that runs in this process.
 */
export async function startReplicated<Module>(
  { shards, host, system }: BackendOptions,
  replicate: ReplicateOptions | ReplicateMemberOptions,
): Promise<ReplicatedActorSystem<Module>> {
  const { protocol, partitions } = replicate;
  const programOf = (nodes: readonly string[]) =>
    PROTOCOLS[protocol].program({
      nodes,
      applications: [replicatedSystem({ ...shards, partitions })],
      settings: settingsOf(replicate),
    });
  const cluster = isMember(replicate)
    ? await startNode(withListenMetrics(replicate, system), programOf, host)
    : await startNodes(replicate, programOf, host);
  return openReplicated(cluster, system);
}

/** A member serves its metrics while it waits for the other nodes, so the node opens the server. */
function withListenMetrics(
  member: ReplicateMemberOptions,
  { listenMetrics }: ListenMetricsOptions,
): ReplicateMemberOptions {
  if (listenMetrics === undefined) return member;
  if (member.listenMetrics !== undefined)
    throw new BadOptionError(
      'listenMetrics',
      listenMetrics,
      'no value, because `replicate.listenMetrics` is set',
    );
  return { ...member, listenMetrics: String(listenMetrics) };
}

function startNodes(
  { protocol, nodes }: ReplicateOptions,
  programOf: (nodes: readonly string[]) => ProgramReference,
  threads: BackendOptions['host'],
): Promise<Cluster> {
  const names = Array.from({ length: nodes }, (_, node) => String(node));
  return startOnThreads(
    { protocol, nodes: names, program: programOf(names), damaged: 'setAside', events: threads, threads },
    (host, group, afterClose) => new Cluster(protocol, host, group, afterClose),
    (started) => started.start(),
  );
}

function startNode(
  member: ReplicateMemberOptions,
  programOf: (nodes: readonly string[]) => ProgramReference,
  { dataDir, ref, ...threads }: BackendOptions['host'],
): Promise<Cluster> {
  if (ref !== undefined)
    throw new BadOptionError('ref', ref, 'no value, because a cluster member runs until it is closed');
  if (dataDir === undefined)
    throw new BadOptionError('dataDir', dataDir, 'a folder, because a cluster member must persist its data');
  const { protocol } = member;
  return startMember({ ...threads, ...member, dataDir }, (nodes) => ({
    protocol,
    program: programOf(initialMembersOf(nodes, member)),
    make: (host, group, afterClose) => new Cluster(protocol, host, group, afterClose),
  }));
}
