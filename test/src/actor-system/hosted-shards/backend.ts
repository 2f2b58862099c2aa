import type { Envelope } from '../../../../actors/core/address.ts';
import type { Host } from '../../../../actors/core/host.ts';
import { packFrame, unpackFrame } from '../../../../actors/encoding/codec.ts';
import {
  type Counted,
  SHARD,
  SYSTEM_NAME,
} from '../../../../machines/actor-system/messages/client-messages.ts';
import { Actors } from '../../../../src/actor-system/references/actors.ts';
import type { Backend, ClientOptions } from '../../../../src/actor-system/system/backend.ts';
import { Gateway } from '../../../../src/client/gateway.ts';
import { NodeGroup, type NodeGroupOptions } from '../../../../src/cluster/node-group.ts';
import { HOST, LINK, type Move, SHARDS, type ShardFrame } from './program.ts';

const NODE = '0';

/** The client side of the backend in `program.ts`. Its status is the number of actors in memory on each shard. */
export class HostedBackend extends NodeGroup implements Backend<readonly (number | undefined)[]> {
  readonly group: NodeGroup = this;

  constructor(host: Host, options: NodeGroupOptions, afterClose?: () => Promise<void>) {
    super(host, HOST, options, afterClose);
  }

  async open<Module>(options: ClientOptions): Promise<Actors<Module>> {
    const { host, gateway, calls } = this;
    const send = (shard: string, envelopes: readonly Envelope[]) =>
      gateway.send(LINK, NODE, { type: 'frame', shard, frame: packFrame(envelopes) } as ShardFrame);
    const shards = new Gateway({ nodes: SHARDS, clock: host.clock, random: host.random, send }, SHARD);
    const actors = new Actors<Module>({
      ...options,
      gateway: shards,
      name: SYSTEM_NAME,
      nodes: SHARDS,
      calls,
    });
    gateway.join(LINK, {
      receive: (message) =>
        shards.receive(unpackFrame((message as ShardFrame).frame), (message as ShardFrame).shard),
      nodeStarted() {
        for (const shard of SHARDS) shards.nodeStarted(shard);
      },
      nodeEnded() {
        if (!gateway.isUp(NODE)) for (const shard of SHARDS) shards.nodeEnded(shard);
      },
      gatewayClosed() {
        actors.close();
        shards.close();
      },
    });
    await host.open();
    const [failure] = (await this.startNodes([NODE])).values();
    if (failure !== undefined) throw failure;
    return actors;
  }

  async status(
    count: () => Promise<readonly (Counted | undefined)[]>,
  ): Promise<readonly (number | undefined)[]> {
    return (await count()).map((counted) => counted?.inMemory);
  }

  backUp(): Promise<never> {
    return Promise.reject(new Error('this backend makes no backups'));
  }

  move(shard: string): void {
    this.gateway.send(LINK, NODE, { type: 'move', shard } as Move);
  }
}
