import type { AnyStateMachine } from 'xstate';
import { ACTORS } from '../../../../machines/actor-system/backends/replicated.ts';
import type { ExecutorStatus } from '../../../../machines/actor-system/messages/client-messages.ts';
import { HOSTED } from '../../../../machines/replication/primary/hosted-node.ts';
import type { Client } from '../../../client/client.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { ClusterStatus } from '../../../cluster/cluster-status.ts';
import { NodeGroup } from '../../../cluster/node-group.ts';
import type { ClientSettings } from '../../client/actor-client.ts';
import type { MachineName, MachineOf, StartOptions, WaitOptions } from '../../client/types.ts';
import { SystemMetrics } from '../../monitoring/system-metrics.ts';
import type { ActorMetrics, MetricsRegistry, RegisterMetricsOptions } from '../../monitoring/types.ts';
import type {
  ActorCounts,
  ActorFilter,
  ActorOperations,
  ActorSummary,
  DeadLetter,
  DeadLetterFilter,
  RetryAllOptions,
  RetryCounts,
} from '../../operating/types.ts';
import type { Actors, Reference } from '../../references/actors.ts';
import type { ActorSystemEvents, ActorSystemStatus } from '../../system/actor-system.ts';
import {
  type ActorBackup,
  type BackUpOptions,
  type Backups,
  backUpReplicated,
} from '../../system/back-up.ts';
import { connectActors } from './connect-actors.ts';

const STATUS_MS = 1000;

/** The cluster status, plus the actor counters of the current leader. */
export interface ReplicatedActorSystemStatus
  extends ClusterStatus,
    Omit<ActorSystemStatus['threads'][number], 'thread' | 'up'> {
  /** The executors that share the partitions. Set only if the leader has `partitions` and responds in time. */
  readonly executors?: readonly ExecutorStatus[];
}

/**
 * An actor system that survives the loss of a minority of its nodes. Every node stores the snapshots of
 * all actors. The leader's executor threads run them, or with `partitions`, the threads of all nodes. After a
 * failover, the actors resume with their children and delays.
 *
 * Create a system with the `replicate` option of `createActorSystem`, or connect to one with
 * `connectActorSystem`.
 */
export class ReplicatedActorSystem<Module = Record<string, AnyStateMachine>>
  implements ActorOperations<MachineName<Module>>, ActorMetrics, Backups, AsyncDisposable
{
  /** The underlying cluster. Use it to inspect, crash, disconnect, add and remove nodes. */
  readonly cluster: Cluster;
  readonly #actors: Actors<Module>;
  #metrics: SystemMetrics | undefined;

  /** Not for direct use. Call `createActorSystem` or `connectActorSystem` instead. */
  constructor(
    cluster: Cluster,
    client: Client,
    machines: Readonly<Record<string, AnyStateMachine>>,
    clientId: string,
    onActorFailed?: ActorSystemEvents['onActorFailed'],
    onDeadLetter?: ActorSystemEvents['onDeadLetter'],
    settings: ClientSettings = {},
  ) {
    this.cluster = cluster;
    this.#actors = connectActors<Module>(client, {
      ...settings,
      application: ACTORS,
      machines,
      clientId,
      onActorFailed,
      onDeadLetter,
    });
  }

  /** Not for direct use. */
  static metricsOf<Module>(system: ReplicatedActorSystem<Module>): SystemMetrics {
    system.#metrics ??= new SystemMetrics(system.#actors, NodeGroup.monitoringOf(system.cluster));
    return system.#metrics;
  }

  /** Not for direct use. Lets tools address actors whose machine this process does not have. */
  static actorsOf(system: ReplicatedActorSystem): Actors {
    return system.#actors;
  }

  /**
   * Starts an actor, and resolves with a reference to it once a majority of the nodes has stored the start.
   *
   * Starting is idempotent, so it is safe to retry. If the machine already has an actor with this id, the
   * call returns that actor and ignores `input`.
   *
   * @throws BadOptionError if the machine is unknown, or if the id or the input is invalid.
   * @throws TimeoutError if there is no response within `timeoutMs`. The actor may still be started.
   */
  start<Name extends MachineName<Module>>(
    machine: Name,
    options: StartOptions<MachineOf<Module, Name>>,
  ): Promise<Reference<Module, Name>> {
    return this.#actors.start(machine, options);
  }

  /** Returns a reference to an actor without checking that the actor exists. */
  get<Name extends MachineName<Module>>(machine: Name, id: string): Reference<Module, Name> {
    return this.#actors.get(machine, id);
  }

  list(
    filter?: ActorFilter<MachineName<Module>>,
    options?: WaitOptions,
  ): AsyncGenerator<ActorSummary<MachineName<Module>>> {
    return this.#actors.reader.list(filter, options) as AsyncGenerator<ActorSummary<MachineName<Module>>>;
  }

  count(filter?: ActorFilter<MachineName<Module>>, options?: WaitOptions): Promise<ActorCounts> {
    return this.#actors.reader.count(filter, options);
  }

  deadLetters(
    filter?: DeadLetterFilter,
    options?: WaitOptions,
  ): AsyncGenerator<DeadLetter<MachineName<Module>>> {
    return this.#actors.reader.deadLetters(filter, options) as AsyncGenerator<
      DeadLetter<MachineName<Module>>
    >;
  }

  retry(filter: ActorFilter<MachineName<Module>>, options?: RetryAllOptions): Promise<RetryCounts> {
    return this.#actors.retry(filter, options);
  }

  async backUp(file: string, options?: BackUpOptions): Promise<ActorBackup> {
    return backUpReplicated(
      { cluster: this.cluster, actors: this.#actors as unknown as Actors },
      file,
      options,
    );
  }

  get metricsAddress(): string | undefined {
    return this.#metrics?.address;
  }

  registerMetrics(registry: MetricsRegistry, options?: RegisterMetricsOptions): () => void {
    return ReplicatedActorSystem.metricsOf(this).register(registry, options);
  }

  /**
   * Returns the status of the nodes and the leader's actor counters. The counters are undefined if no leader
   * responds in time.
   */
  async status(): Promise<ReplicatedActorSystemStatus> {
    const [status, counted] = await Promise.all([
      this.cluster.status(),
      this.#actors.counters(HOSTED, STATUS_MS),
    ]);
    const { inMemory, deadLetters, executors } = counted ?? {};
    return { ...status, inMemory, deadLetters, ...(executors && { executors }) };
  }

  /** Closes the system and stops the nodes that run in this process. The data on disk is kept. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}
