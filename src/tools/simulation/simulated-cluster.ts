import {
  type DiskSettings,
  type NetworkSettings,
  SimulatedHost,
  type SimulatedHostOptions,
  type TraceRecord,
} from '../../../actors/hosts/simulated/index.ts';
import { WORLD_RULES } from '../../../actors/hosts/simulated/simulated-host-options.ts';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { builtInClusterOf } from '../../cluster/any-cluster.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { checkClusterOptions } from '../../cluster/cluster-options.ts';
import { nodeNames, planOf } from '../../cluster/cluster-plan.ts';
import type { CreateEventualClusterOptions } from '../../cluster/create-cluster.ts';
import type { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import type { NodeGroupOptions } from '../../cluster/node-group.ts';
import type { ProtocolName, ProtocolSettings } from '../../cluster/protocols.ts';
import type { TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import type { CreateTransactionClusterOptions } from '../../cluster/transactions/transaction-options.ts';
import { varied } from '../../cluster/variant-program.ts';

/** Options for the simulated world in which a cluster runs. */
export interface SimulatedWorldOptions extends NodeGroupOptions {
  /** Determines every random choice. The same seed produces the same run. */
  readonly seed: number;
  /**
   * By default, a message takes 0.1 to 0.5 ms, and all probabilities are 0. `reorderMsMax` defaults to 50, and
   * `echoMsMax` to 2,000.
   */
  readonly network?: Partial<NetworkSettings>;
  /** By default, a flush takes 0.3 to 1 ms, and no unflushed transaction survives a crash. */
  readonly disk?: Partial<DiskSettings>;
  /** Where nodes keep their journals and stores. The default, `lmdb`, uses a simulated disk. */
  readonly journal?: JournalKind;
  /** The rate of each node's clock relative to virtual time, by node name. Defaults to 1. */
  readonly clockRates?: Readonly<Record<string, number>>;
  /**
   * Whether virtual time jumps to the next timer while the nodes only exchange heartbeats. Defaults to true.
   *
   * The simulator skips time only if all of these conditions hold:
   *
   * - The skip would last at least 3 s: nothing is due sooner, and the call of `world.run` does not end
   *   sooner.
   * - Every node has been quiet for a while: it has written nothing, and has sent only heartbeats. The
   *   required time is twice the longest protocol timer, or about 0.5 s with the default timers. After a
   *   fault, it is four times that timer, and at least 3 s. Messages to a stopped or disconnected node do not
   *   count.
   * - No subscriber still has to poll after a fault. A client that subscribes to an actor polls the nodes
   *   regularly, and the simulator normally postpones these polls. After a fault that could affect the
   *   client, the simulator skips no time until the client has polled.
   *
   * If a long `world.run` is slow, something keeps the nodes busy, such as a call that is being retried, or a node that
   * asks for votes again and again. Experiments, the inspector and `world.step()` never skip time.
   */
  readonly skipIdle?: boolean;
  /** Called with each event. */
  readonly trace?: (record: TraceRecord) => void;
}

/** Options for a simulated Raft or Multi-Paxos cluster. */
export interface SimulatedClusterOptions<Name extends ProtocolName = ProtocolName>
  extends SimulatedWorldOptions {
  readonly protocol: Name;
  readonly nodes: number;
  /** The nodes run these very objects, and do not import their `module`. */
  // biome-ignore lint/suspicious/noExplicitAny: an application of whatever operations; each client call is typed by its own.
  readonly application: Application<any, any, any, any> | readonly Application<any, any, any, any>[];
  readonly settings?: Partial<ProtocolSettings[Name]>;
}

/** Options for a simulated two-phase commit cluster. */
export interface SimulatedTransactionClusterOptions
  extends SimulatedWorldOptions,
    Pick<CreateTransactionClusterOptions, 'protocol' | 'nodes' | 'coordinator' | 'settings'> {}

/** Options for a simulated cluster of the eventually consistent store. */
export interface SimulatedEventualClusterOptions
  extends SimulatedWorldOptions,
    Pick<CreateEventualClusterOptions, 'protocol' | 'nodes' | 'settings'> {}

/**
 * A cluster and its simulated world. The cluster makes progress only during the world's `run`, `runUntil` and
 * `runWhile`.
 */
export interface SimulatedCluster<Group = Cluster> {
  readonly cluster: Group;
  readonly world: SimulatedHost;
}

/**
 * Creates a cluster that runs in its own simulated world, in one thread and in virtual time. Time advances
 * only while the world runs, so pass each promise to `world.runWhile` with a limit in virtual ms.
 *
 * @example
 * ```ts
 * const { cluster, world } = createSimulatedCluster({ protocol: 'raft', nodes: 3, application: kv, seed: 7 });
 * await world.runWhile(cluster.start(), 10_000);
 * const store = openKeyValueStore(await world.runWhile(cluster.client(), 10_000));
 * await world.runWhile(store.put('color', 'blue'), 10_000);
 * ```
 */
export function createSimulatedCluster(
  options: SimulatedTransactionClusterOptions,
): SimulatedCluster<TransactionCluster>;
/**
 * Creates an eventually consistent store that runs in its own simulated world, in one thread and in virtual time.
 * Time advances only while the world runs, so pass each promise to `world.runWhile` with a limit in virtual ms.
 */
export function createSimulatedCluster(
  options: SimulatedEventualClusterOptions,
): SimulatedCluster<EventualCluster>;
/**
 * Creates a Raft or Multi-Paxos cluster that runs in its own simulated world, in one thread and in virtual time.
 * Time advances only while the world runs, so pass each promise to `world.runWhile` with a limit in virtual ms.
 *
 * @example
 * ```ts
 * const { cluster, world } = createSimulatedCluster({ protocol: 'raft', nodes: 3, application: kv, seed: 7 });
 * await world.runWhile(cluster.start(), 10_000);
 * const store = openKeyValueStore(await world.runWhile(cluster.client(), 10_000));
 * await world.runWhile(store.put('color', 'blue'), 10_000);
 * ```
 */
export function createSimulatedCluster<Name extends ProtocolName>(
  options: SimulatedClusterOptions<Name>,
): SimulatedCluster;
export function createSimulatedCluster(
  options: SimulatedTransactionClusterOptions | SimulatedEventualClusterOptions | SimulatedClusterOptions,
): SimulatedCluster<TransactionCluster | EventualCluster | Cluster> {
  return simulateCluster(options, undefined);
}

/** Like {@link createSimulatedCluster}. @param variant The URL of a variant of the protocol. */
export function simulateCluster(
  options: SimulatedTransactionClusterOptions | SimulatedEventualClusterOptions | SimulatedClusterOptions,
  variant: string | undefined,
): SimulatedCluster<TransactionCluster | EventualCluster | Cluster> {
  checkClusterOptions(options, WORLD_RULES);
  const { protocol, nodes, program, damaged } = planOf(options, nodeNames(options.nodes));
  // The module may export other code by now, or the test may have given a stub.
  const sharedOptions =
    options.protocol === '2pc' || options.protocol === 'eventual'
      ? {}
      : { applications: [options.application].flat() };
  const world = worldOf(options, { nodes, program: varied(program, variant), damaged, sharedOptions });
  return { cluster: builtInClusterOf(protocol, world, options), world };
}

function worldOf(
  { seed, network, disk, journal, clockRates, skipIdle, trace }: SimulatedWorldOptions,
  cluster: Pick<SimulatedHostOptions, 'nodes' | 'program' | 'damaged' | 'sharedOptions'>,
): SimulatedHost {
  return new SimulatedHost({
    ...cluster,
    seed,
    ...(network === undefined ? {} : { network }),
    ...(disk === undefined ? {} : { disk }),
    ...(journal === undefined ? {} : { journal }),
    ...(clockRates === undefined ? {} : { clockRates }),
    ...(skipIdle === undefined ? {} : { skipIdle }),
    ...(trace === undefined ? {} : { trace }),
  });
}
