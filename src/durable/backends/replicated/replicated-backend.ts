import type { AnyStateMachine } from 'xstate';
import type { Client } from '../../../client/client.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { ClusterStatus } from '../../../cluster/cluster-status.ts';
import { NodeGroup } from '../../../cluster/node-group.ts';
import { limitsOf } from '../../client/call-limits.ts';
import type { Counted, ExecutorStatus } from '../../messages/client-messages.ts';
import { ACTORS, type ActorsApplication } from '../../programs/replicated.ts';
import type { Actors } from '../../references/actors.ts';
import type { ActorBackup, BackUpOptions } from '../../system/back-up.ts';
import type { Backend, ClientOptions } from '../../system/backend.ts';
import {
  type ActorSystemStatus,
  BaseActorSystem,
  type SystemOptions,
} from '../../system/base-actor-system.ts';
import { type ProcessDescription, type Processes, thisProcess, workOf } from '../../system/processes.ts';
import { connectActors } from './connect-actors.ts';

/** The cluster status, plus the actor counters of the current leader. */
export interface ReplicatedActorSystemStatus
  extends ClusterStatus,
    Omit<ActorSystemStatus['threads'][number], 'thread' | 'up'> {
  /**
   * The executors that share the partitions. Set only if the leader has `partitions` and responds within 1 s.
   */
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
export class ReplicatedActorSystem<Module = Record<string, AnyStateMachine>> extends BaseActorSystem<
  Module,
  ReplicatedActorSystemStatus
> {
  /** The underlying cluster. Use it to inspect, crash, disconnect, add and remove nodes. */
  readonly cluster: Cluster;

  private constructor(backend: ReplicatedBackend, actors: Actors<Module>) {
    super(backend, actors);
    this.cluster = backend.group;
  }

  /** Not for direct use. */
  static open<Module>(
    backend: ReplicatedBackend,
    options: SystemOptions,
  ): Promise<ReplicatedActorSystem<Module>> {
    return BaseActorSystem.openOn(
      backend,
      options,
      (actors: Actors<Module>) => new ReplicatedActorSystem(backend, actors),
    );
  }
}

/**
 * Connects to the actor system that a cluster runs. Closes the cluster if connecting fails.
 * @throws UnknownApplicationError if the cluster does not run an actor system.
 */
export async function openReplicated<Module>(
  cluster: Cluster,
  options: SystemOptions,
): Promise<ReplicatedActorSystem<Module>> {
  return ReplicatedActorSystem.open(new ReplicatedBackend(cluster, clientOf(cluster)), options);
}

async function clientOf(cluster: Cluster): Promise<Client> {
  const client = await cluster.client();
  // This probe fails immediately if the nodes do not run an actor system.
  await client.query({ name: ACTORS } as ActorsApplication, ['look', ['', '']], { consistency: 'stale' });
  return client;
}

/** Keeps the journal of a single shard in the log of a cluster, whose leader runs that shard. */
export class ReplicatedBackend implements Backend<ReplicatedActorSystemStatus> {
  readonly group: Cluster;
  readonly #client: Client | Promise<Client>;

  constructor(cluster: Cluster, client: Client | Promise<Client>) {
    this.group = cluster;
    this.#client = client;
  }

  async open<Module>(options: ClientOptions): Promise<Actors<Module>> {
    return connectActors<Module>(await this.#client, { ...options, application: ACTORS });
  }

  async status(
    count: () => Promise<readonly (Counted | undefined)[]>,
  ): Promise<Omit<ReplicatedActorSystemStatus, 'version'>> {
    const [status, [counted]] = await Promise.all([this.group.status(), count()]);
    const { inMemory, deadLetters, executors } = counted ?? {};
    return { ...status, inMemory, deadLetters, ...(executors && { executors }) };
  }

  async processes(counters: readonly (Counted | undefined)[]): Promise<Processes> {
    const { nodes } = await this.group.status();
    const processes = nodes.map(({ node, up, leads, ready }): ProcessDescription => {
      const work = workOf(counters, leads ? [0] : [], String(node));
      const isLeaving = work.attemptCount > 0 || (leads && counters[0]?.isClosing);
      const state = !up ? 'down' : isLeaving ? 'leaving' : ready ? 'running' : 'catchingUp';
      const isSelf = NodeGroup.runsHere(this.group, node);
      return { id: String(node), node, isSelf, ...(isSelf && thisProcess()), state, ...work };
    });
    return { shards: 1, processes };
  }

  /** One position of the log is consistent by itself, and any replica can supply it without the shard. */
  async backUp(file: string, options: BackUpOptions | undefined): Promise<ActorBackup> {
    const { signal } = limitsOf(options);
    const { time } = await this.group.backUp(file, {
      signal,
      timeoutMs: options?.timeoutMs ?? options?.timeout,
    });
    return { time };
  }
}
