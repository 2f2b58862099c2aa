import type { EventualSettings } from '../../machines/eventual/settings.ts';
import type { Application } from '../../machines/replication/application/application.ts';
import { type AnyCluster, clusterOf } from './any-cluster.ts';
import type { Cluster } from './cluster.ts';
import { checkClusterOptions } from './cluster-options.ts';
import { nodeNames, planOf } from './cluster-plan.ts';
import type { EventualCluster } from './eventual/eventual-cluster.ts';
import type { NodeGroupOptions } from './node-group.ts';
import type { ProtocolName, ProtocolSettings } from './protocols.ts';
import {
  checkDataDir,
  type StartNodes,
  startOnThreads,
  THREAD_RULES,
  type ThreadOptions,
} from './start-on-threads.ts';
import type { TransactionCluster } from './transactions/transaction-cluster.ts';
import type { CreateTransactionClusterOptions } from './transactions/transaction-options.ts';

/** Options for {@link createCluster} with a replicated log (`raft` or `paxos`). */
export interface CreateClusterOptions<Name extends ProtocolName = ProtocolName>
  extends NodeGroupOptions,
    ThreadOptions {
  /** `raft` or `paxos`. Only `raft` can change its members at run time. */
  readonly protocol: Name;
  /** The number of nodes. A cluster of 2f + 1 nodes tolerates f failures. */
  readonly nodes: number;
  /** The application to replicate, or an array of applications with distinct names. */
  // biome-ignore lint/suspicious/noExplicitAny: an application of whatever operations; each client call is typed by its own.
  readonly application: Application<any, any, any, any> | readonly Application<any, any, any, any>[];
  /** Overrides for the protocol's default limits and timeouts. */
  readonly settings?: Partial<ProtocolSettings[Name]>;
}

/** Options for {@link createCluster} with the eventually consistent store. */
export interface CreateEventualClusterOptions extends NodeGroupOptions, ThreadOptions {
  /** Selects the store in which any server accepts writes, even during a partition. */
  readonly protocol: 'eventual';
  /**
   * The number of initial servers, with ids from 0, or an array of their ids. More servers can join later.
   */
  readonly nodes: number | readonly number[];
  /** Overrides for the default limits and timeouts. */
  readonly settings?: Partial<EventualSettings>;
}

/**
 * Starts a transactional store with two-phase commit on worker threads of this process, and resolves when it is
 * ready for clients. If startup fails, all threads are stopped before the promise rejects.
 *
 * @throws BadOptionError if an option is invalid.
 * @throws WrongFolderError, FolderInUseError or a similar error if the data folder cannot be used.
 *
 * @example
 * await using cluster = await createCluster({ protocol: '2pc', nodes: 3 });
 * const client = await cluster.client();
 * console.log(await client.put('colour', 'blue')); // committed
 */
export function createCluster(options: CreateTransactionClusterOptions): Promise<TransactionCluster>;
/**
 * Starts the servers of an eventually consistent store on worker threads of this process, and resolves when they
 * are ready for clients. If startup fails, all threads are stopped before the promise rejects.
 *
 * @throws BadOptionError if an option is invalid.
 * @throws WrongFolderError, FolderInUseError or a similar error if the data folder cannot be used.
 *
 * @example
 * await using cluster = await createCluster({ protocol: 'eventual', nodes: 3 });
 * const client = await cluster.client({ node: 0 });
 * await client.put('colour', 'blue');
 */
export function createCluster(options: CreateEventualClusterOptions): Promise<EventualCluster>;
/**
 * Starts a Raft or Multi-Paxos cluster on worker threads of this process, and resolves when it is ready for
 * clients. On a new data folder, node 0 leads first. If startup fails, all threads are stopped before the promise
 * rejects.
 *
 * @throws BadOptionError if an option is invalid.
 * @throws WrongFolderError, FolderInUseError or a similar error if the data folder cannot be used.
 *
 * @example
 * await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: kv });
 * const store = openKeyValueStore(await cluster.client());
 * await store.put('colour', 'blue');
 * await cluster.crash(0); // the leader
 * console.log(await store.get('colour')); // blue
 */
export function createCluster<Name extends ProtocolName>(
  options: CreateClusterOptions<Name>,
): Promise<Cluster>;
export function createCluster(options: AnyCreateOptions): Promise<AnyCluster> {
  return createOnThreads(startOnThreads, options);
}

type AnyCreateOptions = CreateTransactionClusterOptions | CreateEventualClusterOptions | CreateClusterOptions;

/** Checks the options of {@link createCluster}, and creates the cluster with `start`, which must use threads. */
export async function createOnThreads(start: StartNodes, options: AnyCreateOptions): Promise<AnyCluster> {
  checkClusterOptions(options, THREAD_RULES);
  checkDataDir(options);
  return createWith(start, options);
}

/** Creates a cluster like {@link createCluster}, using `start` to start the nodes. */
export async function createWith(
  start: StartNodes,
  options: AnyCreateOptions,
  isBetweenHosts = false,
): Promise<AnyCluster> {
  const plan = planOf(options, nodeNames(options.nodes), isBetweenHosts);
  return start(
    { ...plan, events: options, threads: options },
    (host, group, afterwards) => clusterOf(plan.protocol, host, group, afterwards),
    (cluster) => cluster.start(),
  );
}
