import { assertNotOnNodeThread } from '../../actors/hosts/threads/nodes/nested-host.ts';
import { required, text } from '../../actors/support/options.ts';
import { BadOptionError } from '../errors.ts';
import { type AnyCluster, clusterOf } from './any-cluster.ts';
import type { Cluster } from './cluster.ts';
import { checkMemberOptions } from './cluster-options.ts';
import { planOf } from './cluster-plan.ts';
import type { CreateClusterOptions, CreateEventualClusterOptions } from './create-cluster.ts';
import type { EventualCluster } from './eventual/eventual-cluster.ts';
import { PROTOCOLS, type ProtocolName } from './protocols.ts';
import {
  initialMembersOf,
  type LogMemberPlace,
  type MemberPlace,
  memberRules,
  startMember,
} from './start-member.ts';
import { THREAD_RULES } from './start-on-threads.ts';
import type { TransactionCluster } from './transactions/transaction-cluster.ts';
import type { CreateTransactionClusterOptions } from './transactions/transaction-options.ts';
import { varied } from './variant-program.ts';

/** The options of {@link joinCluster} that all protocols share. */
export interface MemberOptions extends MemberPlace {
  /** The node's data folder. It holds the node's promises to the other nodes, so it must not be lost. */
  readonly dataDir: string;
}

/** Options of `createCluster` that do not carry over to a single member. */
type SingleProcessOption = 'nodes' | 'journal' | 'dataDir' | 'trace' | 'seed' | 'ref';

/** Options for {@link joinCluster} with a replicated log (`raft` or `paxos`). */
export interface JoinClusterOptions<Name extends ProtocolName = ProtocolName>
  extends Omit<CreateClusterOptions<Name>, SingleProcessOption>,
    MemberOptions,
    LogMemberPlace {}

/** Options for {@link joinCluster} with a replicated log that is not persistent. */
export interface JoinInMemoryOptions<Name extends ProtocolName = ProtocolName>
  extends Omit<JoinClusterOptions<Name>, 'dataDir'> {
  /** Keeps all of the node's data in memory. The cluster needs at least three members. */
  readonly journal: 'memory';
}

/** Options for {@link joinCluster} with two-phase commit. */
export interface JoinTransactionClusterOptions
  extends Omit<CreateTransactionClusterOptions, SingleProcessOption>,
    MemberOptions {}

/** Options for {@link joinCluster} with the eventually consistent store. */
export interface JoinEventualClusterOptions
  extends Omit<CreateEventualClusterOptions, SingleProcessOption>,
    MemberOptions {}

type AnyJoinOptions =
  JoinClusterOptions | JoinInMemoryOptions | JoinTransactionClusterOptions | JoinEventualClusterOptions;

/**
 * Runs one node of a two-phase commit cluster in this process, and connects it to the other nodes. Resolves when
 * all nodes are ready. By default, the call waits indefinitely. If it fails, the node is stopped before the
 * promise rejects.
 *
 * @throws NoQuorumError if the cluster is not ready within `timeoutMs`.
 * @throws BadOptionError if an option is invalid, or if a member is on another machine and neither `tls` nor
 * `insecure` is set.
 * @throws WrongFolderError, FolderInUseError or a similar error if the data folder cannot be used.
 *
 * @example
 * const members = { 0: 'host0:7400', 1: 'host1:7400', 2: 'host2:7400' };
 * await using member = await joinCluster({ protocol: '2pc', node: 1, members, dataDir: './data', tls: './certs' });
 * const client = await member.client();
 */
export function joinCluster(options: JoinTransactionClusterOptions): Promise<TransactionCluster>;
/**
 * Runs one server of an eventually consistent store in this process, and connects it to the other servers.
 * Resolves when this server is ready, even if no other server is up. If the call fails, the server is stopped
 * before the promise rejects.
 *
 * @throws BadOptionError if an option is invalid, or if a member is on another machine and neither `tls` nor
 * `insecure` is set.
 * @throws WrongFolderError, FolderInUseError or a similar error if the data folder cannot be used.
 */
export function joinCluster(options: JoinEventualClusterOptions): Promise<EventualCluster>;
/**
 * Runs one node of a Raft or Multi-Paxos cluster in this process, without a data folder. After each restart, the other
 * nodes repair it, as if it had lost its disk. Stopping a majority can lose all data. A new cluster waits for all members.
 *
 * @throws BadOptionError if `dataDir` is set, or if there are fewer than three members.
 */
export function joinCluster<Name extends ProtocolName>(options: JoinInMemoryOptions<Name>): Promise<Cluster>;
/**
 * Runs one node of a Raft or Multi-Paxos cluster in this process, and connects it to the other nodes. Resolves
 * when the cluster has a majority and a leader. By default, the call waits indefinitely. If it fails, the node is
 * stopped before the promise rejects.
 *
 * @throws NoQuorumError if the cluster is not ready within `timeoutMs`.
 * @throws BadOptionError if an option is invalid, or if a member is on another machine and neither `tls` nor
 * `insecure` is set.
 * @throws WrongFolderError, FolderInUseError or a similar error if the data folder cannot be used.
 *
 * @example
 * await using member = await joinCluster({
 *   protocol: 'raft',
 *   node: 1,
 *   members: { 0: 'host0:7400', 1: 'host1:7400', 2: 'host2:7400' },
 *   application: kv,
 *   dataDir: './data',
 *   tls: './certs',
 * });
 * const store = openKeyValueStore(await member.client());
 */
export function joinCluster<Name extends ProtocolName>(options: JoinClusterOptions<Name>): Promise<Cluster>;
export function joinCluster(options: AnyJoinOptions): Promise<AnyCluster> {
  return joinVariant(options, undefined);
}

/** Like {@link joinCluster}. @param variant The URL of a variant of the protocol, whose rules this node then follows. */
export async function joinVariant(options: AnyJoinOptions, variant: string | undefined): Promise<AnyCluster> {
  assertNotOnNodeThread();
  const isInMemory = (options as Partial<JoinInMemoryOptions> | undefined)?.journal === 'memory';
  checkMemberOptions(options, {
    ...memberRules(options),
    journal: THREAD_RULES.journal,
    dataDir: isInMemory ? text : required(text),
    journalBytesMax: THREAD_RULES.journalBytesMax,
    memoryMbMax: THREAD_RULES.memoryMbMax,
    loadingMsMax: THREAD_RULES.loadingMsMax,
  });
  const obstacle = isInMemory ? obstacleToMemory(options) : undefined;
  if (obstacle !== undefined)
    throw new BadOptionError('journal', 'memory', '', `journal: 'memory' ${obstacle}`);
  return startMember(options, (all) => {
    // Only a replicated log leaves a joining node out of its initial members.
    const isLog = options.protocol !== '2pc' && options.protocol !== 'eventual';
    const plan = planOf(options, isLog ? initialMembersOf(all, options) : all, true);
    return {
      ...plan,
      program: varied(plan.program, variant),
      make: (host, group, afterwards) => clusterOf(plan.protocol, host, group, afterwards),
    };
  });
}

/** With fewer members, those that remain after a restart are no majority. */
const MEMORY_MEMBERS_MIN = 3;

/** Returns why a node cannot keep its journal in memory. The text follows the name of the option. */
export function obstacleToMemory(node: {
  readonly protocol: string;
  readonly members: MemberPlace['members'];
  readonly dataDir?: string | undefined;
}): string | undefined {
  if (node.dataDir !== undefined)
    return 'cannot be combined with a data folder, because the node stores nothing';
  if (!Object.hasOwn(PROTOCOLS, node.protocol))
    return 'requires the protocol raft or paxos, because no other protocol can repair a node that has lost its journal';
  if (Object.keys(node.members).length < MEMORY_MEMBERS_MIN)
    return 'requires at least three members, because a majority must stay up to repair a node that restarts';
  return undefined;
}
