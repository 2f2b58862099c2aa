import type { Host } from '../../../../actors/core/host.ts';
import { NodeGroup, type NodeGroupOptions } from '../../../cluster/node-group.ts';
import { type Counted, SHARD, SYSTEM_NAME } from '../../messages/client-messages.ts';
import { Actors } from '../../references/actors.ts';
import { type ActorBackup, type BackUpOptions, backUpShards } from '../../system/back-up.ts';
import type { Backend, ClientOptions } from '../../system/backend.ts';
import type { ActorSystemStatus } from '../../system/base-actor-system.ts';
import { type Processes, thisProcess, workOf } from '../../system/processes.ts';

/** Runs one shard on each node of a host. The host keeps the journals in memory or in a data folder. */
export class LocalBackend extends NodeGroup implements Backend<ActorSystemStatus> {
  readonly group: NodeGroup = this;
  #client: Pick<Actors, 'close'> | undefined;

  constructor(host: Host, options: NodeGroupOptions = {}, afterClose?: () => Promise<void>) {
    super(host, SHARD, options, afterClose);
  }

  /** Starts the nodes, which then resume the stored actors. Rejects with the error of the first that fails to start. */
  async open<Module>(options: ClientOptions): Promise<Actors<Module>> {
    const { host, gateway, calls } = this;
    await host.open();
    const actors = new Actors<Module>({ ...options, gateway, name: SYSTEM_NAME, nodes: host.nodes, calls });
    this.#client = actors;
    const [failure] = (await this.startNodes(host.nodes)).values();
    if (failure !== undefined) throw failure;
    return actors;
  }

  status(
    count: () => Promise<readonly (Counted | undefined)[]>,
  ): Promise<Omit<ActorSystemStatus, 'version'>> {
    return this.calls.run('the status request', async () => {
      const counters = await count();
      const threads = this.host.nodes.map((node, index) => {
        const { inMemory, deadLetters } = counters[index] ?? {};
        return { thread: Number(node), up: this.topology.isUp(node), inMemory, deadLetters };
      });
      return { threads };
    });
  }

  async processes(counters: readonly (Counted | undefined)[]): Promise<Processes> {
    this.calls.assertOpen('the status request');
    const state = counters.some((counted) => counted?.isClosing) ? 'leaving' : 'running';
    const work = workOf(counters, [...counters.keys()]);
    return { shards: counters.length, processes: [{ id: 'local', ...thisProcess(), state, ...work }] };
  }

  backUp(file: string, options: BackUpOptions | undefined): Promise<ActorBackup> {
    return backUpShards(
      { gateway: this.gateway, calls: this.calls, systemIds: this.host.systemIds },
      file,
      options,
    );
  }

  override close(): Promise<void> {
    this.#client?.close();
    return super.close();
  }
}
