import type { AnyStateMachine } from 'xstate';
import { ACTORS } from '../../machines/actor-system/replicated.ts';
import { HOSTED } from '../../machines/replication/primary/hosted-node.ts';
import type { Client } from '../client/client.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ClusterStatus } from '../cluster/cluster-status.ts';
import type { ClientSettings } from './actor-client.ts';
import type { ActorSystemEvents, ActorSystemStatus } from './actor-system.ts';
import type { Actors, Reference } from './actors.ts';
import { connectActors } from './replicated-actors.ts';
import type { MachineName, MachineOf, StartOptions } from './types.ts';

const STATUS_MS = 1000;

/** The status of the cluster, and the counters of the leader's actors. */
export interface ReplicatedActorSystemStatus
  extends ClusterStatus,
    Omit<ActorSystemStatus['threads'][number], 'thread' | 'up'> {}

/**
 * Actors that survive the loss of nodes: XState machines that are started and found by id. They run on the executors of the
 * leader, and every node has their snapshots. Create one with `createActorSystem` and `replicate`.
 */
export class ReplicatedActorSystem<Module = Record<string, AnyStateMachine>> implements AsyncDisposable {
  /** Inspects, crashes, disconnects, adds and removes nodes. */
  readonly cluster: Cluster;
  readonly #actors: Actors<Module>;

  /** Use `createActorSystem`. */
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

  /** Starts an actor, or finds the one that has this id. Resolves when a majority of the nodes has it. */
  start<Name extends MachineName<Module>>(
    machine: Name,
    options: StartOptions<MachineOf<Module, Name>>,
  ): Promise<Reference<Module, Name>> {
    return this.#actors.start(machine, options);
  }

  /** Returns a reference to an actor, whether or not it exists. */
  get<Name extends MachineName<Module>>(machine: Name, id: string): Reference<Module, Name> {
    return this.#actors.get(machine, id);
  }

  /** Yields all actors, in no particular order. */
  list(): AsyncGenerator<{ readonly machine: string; readonly id: string }> {
    return this.#actors.list();
  }

  /** Returns the status of the nodes, and the counters of the actors. */
  async status(): Promise<ReplicatedActorSystemStatus> {
    const [status, counted] = await Promise.all([
      this.cluster.status(),
      this.#actors.count(HOSTED, STATUS_MS),
    ]);
    return { ...status, inMemory: counted?.inMemory, deadLetters: counted?.deadLetters };
  }

  /** Stops the nodes of this process, and keeps what is on disk. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}
