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

/** The nodes, the one of them that leads and runs the actors, and how many there are. */
export interface ReplicatedActorSystemStatus
  extends ClusterStatus,
    Omit<ActorSystemStatus['threads'][number], 'thread' | 'up'> {}

/**
 * Actors that survive the loss of nodes: XState machines that are started by id, and found by it again. They run on the node that
 * leads, and every node has their snapshots. Make one by `createActorSystem` with `replicate`.
 */
export class ReplicatedActorSystem<Module = Record<string, AnyStateMachine>> implements AsyncDisposable {
  /** The nodes, to be watched, crashed, cut off, added and removed. */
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

  /** The nodes, and how many actors there are. */
  async status(): Promise<ReplicatedActorSystemStatus> {
    const [status, counted] = await Promise.all([
      this.cluster.status(),
      this.#actors.count(HOSTED, STATUS_MS),
    ]);
    return { ...status, inMemory: counted?.inMemory, deadLetters: counted?.deadLetters };
  }

  /** Ends the nodes of this process, and keeps what is on disk. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}
