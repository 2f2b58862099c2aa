import { pause } from '../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { Client } from '../../../client/client.ts';
import { NodeSilentError, readSnapshot } from '../../../cluster/backup/read-snapshot.ts';
import { restoredWrites } from '../../../cluster/backup/restore-backup.ts';
import { Cluster } from '../../../cluster/cluster.ts';
import { settingsBetweenHosts } from '../../../cluster/network/multi-host-settings.ts';
import { PROTOCOLS, type ProtocolName, type ProtocolSettings } from '../../../cluster/protocols.ts';
import { connectActors } from '../../../durable/backends/replicated/connect-actors.ts';
import {
  ReplicatedActorSystem,
  ReplicatedBackend,
} from '../../../durable/backends/replicated/replicated-backend.ts';
import type { ExecutorStatus } from '../../../durable/messages/client-messages.ts';
import { ACTORS, replicatedSystem } from '../../../durable/programs/replicated.ts';
import { TimeoutError } from '../../../errors.ts';
import { LONG_TIMEOUT_MS, until } from '../../../tools/simulation/experiment-defaults.ts';
import type { SystemOptions } from '../../../tools/simulation/system.ts';
import type { Leadership, LogProtocol } from '../../replicated-log/log-protocol.ts';
import type { Rollout } from '../deploys/rollout.ts';
import { LeaseWatch } from '../partitions/lease-watch.ts';
import { type Observed, observed } from '../recorder/history.ts';
import type { RecorderModule } from '../recorder/recorder-machine.ts';
import type { ActorClient } from '../recorder/sender.ts';
import type { ActorExperimentSettings } from '../settings.ts';
import {
  ActorWorld,
  BACKUP_PAUSE_MS,
  BACKUP_TOOL,
  BACKUP_WAIT_MS,
  type Backup,
  CLIENT_CODE,
  OWNER,
  programOptions,
} from './actor-world.ts';

/** With the timeouts of threads, heartbeats would dominate a partitioned run, which is long and has many nodes, and one turn of an overloaded run would outlast them. */
const SLOW_TIMES: { readonly [Name in ProtocolName]: Partial<ProtocolSettings[Name]> } = {
  raft: { electionTimeoutMs: 450, heartbeatMs: 150 },
  paxos: { electionTimeoutMs: 450, heartbeatMs: 150, progressMs: 300 },
};

/**
 * The share of the runs with restores in which stores are written early. A replica serves a backup only after it has
 * written its store, and with the default delay the faults are often over by then.
 */
const EARLY_WRITES_SHARE = 0.75;

/**
 * A replicated actor system. Connected processes are not notified of crashes and must discover each new
 * leader themselves.
 */
export class ReplicatedWorld extends ActorWorld {
  readonly group: Cluster;
  readonly executors: number;
  readonly #leaderships: readonly Leadership[];
  #owner: ReplicatedActorSystem<RecorderModule> | undefined;
  #ownerClient: Client | undefined;
  #leadershipsSeen: number | undefined;

  constructor(
    options: SystemOptions,
    settings: ActorExperimentSettings,
    protocol: LogProtocol,
    rollout?: Rollout,
  ) {
    const { threads, partitioned } = settings;
    const partitions = partitioned ? settings.partitions : undefined;
    const timeouts =
      partitioned || settings.overload
        ? { settings: settingsBetweenHosts(protocol.name, SLOW_TIMES[protocol.name]) }
        : {};
    const isWrittenEarly =
      settings.restores && derivedRandom(options.seed, 'writes').next() < EARLY_WRITES_SHARE;
    const writes = isWrittenEarly ? { settings: { writeBehindMs: 20 } } : {};
    const programOf = (node: string) => {
      const applications = [
        replicatedSystem({ ...programOptions(settings, rollout?.codeOf(node)), threads, partitions }),
      ];
      return PROTOCOLS[protocol.name].program({ nodes: options.nodes, applications, ...timeouts, ...writes });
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

  get owner(): ActorClient {
    return this.#owner!;
  }

  async start(): Promise<void> {
    await this.group.start();
    this.#leadershipsSeen = this.#leaderships.length;
    await this.openOwner();
  }

  async backUp(): Promise<Backup> {
    const { host, nodes } = this;
    const { clientRole, beginAfter } = PROTOCOLS[this.group.protocol];
    const { gateway } = this.addLink(BACKUP_TOOL, clientRole);
    for (let attempt = 0; ; attempt++) {
      try {
        const chunks = await Array.fromAsync(
          readSnapshot(gateway, nodes[attempt % nodes.length]!, { timeoutMs: BACKUP_WAIT_MS }),
        );
        const position = chunks[0]!.index;
        const { anchor, journal } = beginAfter(position, nodes);
        return async () => {
          for await (const writes of restoredWrites(chunks, position, anchor))
            for (const node of nodes) for (const write of writes) host.storeDiskOf(node).write(write);
          for (const node of nodes) for (const write of journal) host.diskOf(node).write(write);
        };
      } catch (error) {
        if (!(error instanceof NodeSilentError)) throw error;
        await pause(host.clock, BACKUP_PAUSE_MS);
      }
    }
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
      ...CLIENT_CODE,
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

  protected async openOwner(): Promise<void> {
    const client = await this.group.client({ timeoutMs: LONG_TIMEOUT_MS });
    this.#ownerClient = client;
    this.#owner = await ReplicatedActorSystem.open(new ReplicatedBackend(this.group, client), {
      ...CLIENT_CODE,
      clientId: OWNER,
      ...this.history.listener(OWNER),
    });
  }

  protected closeOwner(): Promise<void> {
    return this.#ownerClient![Symbol.asyncDispose]();
  }

  #noteFailovers(): void {
    const { length } = this.#leaderships;
    if (this.#leadershipsSeen === undefined || length === this.#leadershipsSeen) return;
    this.failovers += length - this.#leadershipsSeen;
    this.#leadershipsSeen = length;
    this.history.noteDisruption();
  }
}
