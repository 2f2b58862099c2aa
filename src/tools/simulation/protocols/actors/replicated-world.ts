import type { ExecutorStatus } from '../../../../../machines/actor-system/messages.ts';
import { ACTORS, replicatedSystem } from '../../../../../machines/actor-system/replicated.ts';
import { ReplicatedActorSystem } from '../../../../actor-system/replicated-actor-system.ts';
import { connectActors } from '../../../../actor-system/replicated-actors.ts';
import { Client } from '../../../../client/client.ts';
import { Cluster } from '../../../../cluster/cluster.ts';
import { settingsBetweenHosts } from '../../../../cluster/network/multi-host-settings.ts';
import { PROTOCOLS, type ProtocolName, type ProtocolSettings } from '../../../../cluster/protocols.ts';
import { TimeoutError } from '../../../../errors.ts';
import type { SystemOptions } from '../../system.ts';
import { LONG_TIMEOUT_MS, until } from '../experiment-defaults.ts';
import type { Leadership, LogProtocol } from '../replicated-log/log-protocol.ts';
import { ActorWorld, MACHINES, OWNER, programOptions } from './actor-world.ts';
import type { Rollout } from './deploys/rollout.ts';
import { type Observed, observed } from './history.ts';
import { LeaseWatch } from './partitions/lease-watch.ts';
import type { RecorderModule } from './recorder-machine.ts';
import type { ActorClient } from './sender.ts';
import type { ActorExperimentSettings } from './settings.ts';

/** With the timeouts of threads, heartbeats would dominate a partitioned run, which is long and has many nodes. */
const SLOW_TIMES: { readonly [Name in ProtocolName]: Partial<ProtocolSettings[Name]> } = {
  raft: { electionTimeoutMs: 450, heartbeatMs: 150 },
  paxos: { electionTimeoutMs: 450, heartbeatMs: 150, progressMs: 300 },
};

/**
 * A replicated actor system. Connected processes are not notified of crashes and must discover each new
 * leader themselves.
 */
export class ReplicatedWorld extends ActorWorld {
  readonly group: Cluster;
  readonly executors: number;
  readonly #leaderships: readonly Leadership[];
  #owner: ReplicatedActorSystem<RecorderModule> | undefined;
  #leadershipsSeen: number | undefined;

  constructor(
    options: SystemOptions,
    settings: ActorExperimentSettings,
    protocol: LogProtocol,
    rollout?: Rollout,
  ) {
    const { threads, partitioned } = settings;
    const partitions = partitioned ? settings.partitions : undefined;
    const timeouts = partitioned
      ? { settings: settingsBetweenHosts(protocol.name, SLOW_TIMES[protocol.name]) }
      : {};
    const programOf = (node: string) => {
      const applications = [
        replicatedSystem({ ...programOptions(settings, rollout?.codeOf(node)), threads, partitions }),
      ];
      return PROTOCOLS[protocol.name].program({ nodes: options.nodes, applications, ...timeouts });
    };
    const roles = protocol.roles();
    const onTurn = (node: string): void => {
      this.#noteFailovers();
      options.world.onTurn?.(node);
    };
    super(
      { ...options, world: { ...options.world, onTurn } },
      settings,
      programOf,
      [...options.instruments, roles.instrument],
      partitioned ? new LeaseWatch(settings.partitions, options) : undefined,
    );
    this.executors = threads;
    this.#leaderships = roles.leaderships;
    this.group = new Cluster(protocol.name, this.host, this.groupOptions);
  }

  async start(): Promise<ActorClient> {
    await this.group.start();
    this.#leadershipsSeen = this.#leaderships.length;
    const client = await this.group.client({ timeoutMs: LONG_TIMEOUT_MS });
    const { onActorFailed, onDeadLetter } = this.history.listener(OWNER);
    this.#owner = new ReplicatedActorSystem(this.group, client, MACHINES, OWNER, onActorFailed, onDeadLetter);
    return this.#owner;
  }

  async connect(name: string): Promise<ActorClient> {
    const { gateway } = this.addLink(name, PROTOCOLS[this.group.protocol].clientRole);
    const client = new Client(name, gateway, {
      timeoutMs: LONG_TIMEOUT_MS,
      unanswered: (operation, timeoutMs) => new TimeoutError(operation, timeoutMs),
      closed: () => {},
    });
    await client.open();
    return connectActors<RecorderModule>(client, {
      application: ACTORS,
      machines: MACHINES,
      clientId: name,
      ...this.history.listener(name),
    });
  }

  async countInMemory(): Promise<number | undefined> {
    return (await this.#owner!.status()).inMemory;
  }

  async executorStatuses(): Promise<readonly ExecutorStatus[]> {
    return (await this.#owner!.status()).executors ?? [];
  }

  override async recovered(): Promise<void> {
    // The cluster would poll all nodes every few milliseconds throughout the long election.
    await until(this.host.clock, () => this.leases?.shardRun?.isRunning ?? true);
    await this.group.settled();
  }

  override async readReplicas(actor: string): Promise<Observed[]> {
    const reference = this.#owner!.get('recorder', actor);
    const snapshots = this.group.nodes.map((node) => reference.getSnapshot({ consistency: 'stale', node }));
    return (await Promise.all(snapshots)).map(observed);
  }

  #noteFailovers(): void {
    const { length } = this.#leaderships;
    if (this.#leadershipsSeen === undefined || length === this.#leadershipsSeen) return;
    this.failovers += length - this.#leadershipsSeen;
    this.#leadershipsSeen = length;
    this.history.noteDisruption();
  }
}
