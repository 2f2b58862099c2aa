import { pause } from '../../../../actors/core/world.ts';
import { Arrivals, arrivalMemory } from '../../../../machines/shared/arrivals.ts';
import { CallScope } from '../../../cluster/call-scope.ts';
import { LocalBackend } from '../../../durable/backends/local/local-backend.ts';
import { threadsToThreads } from '../../../durable/backends/restore-actors.ts';
import { SHARD } from '../../../durable/messages/client-messages.ts';
import { actorSystemProgram } from '../../../durable/programs/local.ts';
import { Actors } from '../../../durable/references/actors.ts';
import { trialMemory } from '../../../durable/shard/probation/trial-locks.ts';
import { ActorSystem } from '../../../durable/system/actor-system.ts';
import { readShards } from '../../../durable/system/read-shards.ts';
import { GivenUpError, TimeoutError } from '../../../errors.ts';
import type { SystemOptions } from '../../../tools/simulation/system.ts';
import type { Rollout } from '../deploys/rollout.ts';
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

/** A durable actor system with one shard on each node. */
export class DurableWorld extends ActorWorld {
  readonly group: LocalBackend;
  readonly executors = 1;
  readonly #arrivals: Arrivals;
  #owner: ActorSystem<RecorderModule> | undefined;

  constructor(options: SystemOptions, settings: ActorExperimentSettings, rollout?: Rollout) {
    const memory = arrivalMemory();
    const programOf = (node: string) =>
      actorSystemProgram({
        ...programOptions(settings, rollout?.codeOf(node)),
        isDurable: true,
        arrivalMemory: memory,
        // Each node stands for a process.
        trialMemory: trialMemory(options.nodes.length),
      });
    super(options, settings, programOf, options.instruments);
    this.#arrivals = new Arrivals(() => this.host.timeMs, memory);
    this.group = new LocalBackend(this.host, this.groupOptions);
  }

  get owner(): ActorClient {
    return this.#owner!;
  }

  start(): Promise<void> {
    return this.openOwner();
  }

  async backUp(): Promise<Backup> {
    const { host, nodes } = this;
    const link = { gateway: this.addLink(BACKUP_TOOL, SHARD).gateway, calls: new CallScope() };
    for (; ; await pause(host.clock, BACKUP_PAUSE_MS)) {
      try {
        const pages = await readShards(link, { timeoutMs: BACKUP_WAIT_MS }, (pages) =>
          Array.fromAsync(pages),
        );
        return async () => {
          for await (const batch of threadsToThreads(pages, nodes.length, nodes.length))
            for (const [thread, writes] of batch.entries())
              for (const write of writes) host.diskOf(nodes[thread]!).write(write);
        };
      } catch (error) {
        if (!(error instanceof TimeoutError || error instanceof GivenUpError)) throw error;
      }
    }
  }

  async connect(name: string): Promise<ActorClient> {
    return new Actors<RecorderModule>({
      gateway: this.addLink(name, SHARD).gateway,
      name,
      clientId: name,
      nodes: this.nodes,
      ...CLIENT_CODE,
      calls: new CallScope(),
      ...this.history.listener(name),
    });
  }

  async countInMemory(): Promise<number | undefined> {
    const { threads } = await this.#owner!.status();
    if (threads.some(({ inMemory }) => inMemory === undefined)) return undefined;
    return threads.reduce((sum, { inMemory = 0 }) => sum + inMemory, 0);
  }

  override async restart(node: string): Promise<void> {
    const wasUp = this.group.isUp(Number(node));
    await super.restart(node);
    if (!wasUp) for (const { gateway } of this.links.values()) gateway.nodeStarted(node);
  }

  protected async openOwner(): Promise<void> {
    const { onWarning } = this.groupOptions;
    this.#owner = await ActorSystem.open(this.group, {
      ...CLIENT_CODE,
      clientId: OWNER,
      arrivals: this.#arrivals,
      onWarning,
      ...this.history.listener(OWNER),
    });
  }

  protected async closeOwner(): Promise<void> {
    ActorSystem.actorsOf(this.#owner!).close();
  }
}
