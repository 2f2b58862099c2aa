import type { Envelope } from '../../../../actors/core/address.ts';
import type { Random } from '../../../../actors/core/world.ts';
import { packFrames, unpackFrame } from '../../../../actors/encoding/codec.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { Gateway } from '../../../client/gateway.ts';

/**
 * The gateway of one sender process and its link to the nodes. The simulated network has a single endpoint
 * for all clients, so this link adds the delay and loss that affect only one process.
 */
export class SenderLink {
  readonly gateway: Gateway;
  /** The delay added to the network latency of each frame, in either direction. */
  delayMs = 0;
  lossProbability = 0;
  delayedFrames = 0;
  lostFrames = 0;
  readonly #host: SimulatedHost;
  readonly #random: Random;

  constructor(host: SimulatedHost, clientRole: string, random: Random) {
    this.#host = host;
    this.#random = random;
    const { nodes, clock } = host;
    const send = (node: string, envelopes: readonly Envelope[]): void => {
      // The gateway reuses the array and its buffers once this call returns.
      for (const frame of packFrames(envelopes)) this.#transmit(() => host.send(node, unpackFrame(frame)));
    };
    const connection = {
      get nodes() {
        return host.nodes;
      },
      clock,
      random,
      send,
    };
    this.gateway = new Gateway(connection, clientRole);
    for (const node of nodes) this.gateway.nodeStarted(node);
  }

  receive(envelopes: readonly Envelope[], node: string): void {
    this.#transmit(() => this.gateway.receive(envelopes, node));
  }

  heal(): void {
    this.delayMs = 0;
    this.lossProbability = 0;
  }

  #transmit(arrive: () => void): void {
    if (this.lossProbability > 0 && this.#random.next() < this.lossProbability) {
      this.lostFrames += 1;
    } else if (this.delayMs > 0) {
      this.delayedFrames += 1;
      this.#host.clock.after(this.delayMs, arrive);
    } else {
      arrive();
    }
  }
}
