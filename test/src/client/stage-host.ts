import type { Envelope, Message } from '../../../actors/core/address.ts';
import { CLIENTS, type Host, type HostHandlers } from '../../../actors/core/host.ts';
import { seededRandom } from '../../../actors/core/world.ts';
import { VirtualClock } from '../../../actors/hosts/simulated/virtual-clock.ts';

/** A message that a client sent to a fake node. */
export interface Arrived {
  readonly node: string;
  /** The name of the client that sent it. */
  readonly client: string;
  readonly message: Message;
}

/**
 * A fake host with virtual time. It records the messages that clients send, and the test supplies the
 * responses.
 */
export class StageHost implements Host {
  readonly clock = new VirtualClock();
  readonly random = seededRandom(1);
  readonly nodes: readonly string[];
  readonly removedNodes: readonly string[] = [];
  readonly arrived: Arrived[] = [];
  #handlers: HostHandlers | undefined;

  constructor(nodes: readonly string[]) {
    this.nodes = nodes;
  }

  attach(handlers: HostHandlers): void {
    this.#handlers = handlers;
  }

  send(node: string, envelopes: readonly Envelope[]): void {
    for (const { from, message } of envelopes) {
      this.arrived.push({ node, client: from.slice(CLIENTS.length + 1), message });
    }
  }

  /** Delivers a message from a node to a client. */
  answer<M extends Message>({ node, client }: Pick<Arrived, 'node' | 'client'>, message: M): void {
    this.#handlers?.receive([{ to: `${CLIENTS}/${client}`, from: `${node}/replica`, message }], node);
  }

  /** Simulates the unexpected exit of a node. */
  end(node: string, error?: Error): void {
    this.#handlers?.ended(node, error);
  }

  /** Advances virtual time by `ms`, running timers and promise callbacks along the way. */
  async pass(ms: number): Promise<void> {
    const untilMs = this.clock.now() + ms;
    await promiseJobs();
    for (let next = this.clock.nextMs; next !== undefined && next <= untilMs; next = this.clock.nextMs) {
      this.clock.step();
      await promiseJobs();
    }
    this.clock.skipTo(untilMs);
  }

  async open(): Promise<void> {}
  async add(): Promise<void> {}
  async remove(): Promise<void> {}
  async start(): Promise<void> {}
  async kill(): Promise<void> {}
  killAfter(): void {}
  async link(): Promise<void> {}
  async changeLink(): Promise<void> {}
  async tally(): Promise<undefined> {}
  async charts(): Promise<undefined> {}
  async actors(): Promise<undefined> {}
  trace(): () => void {
    return () => {};
  }

  inspect(): void {}
  async [Symbol.asyncDispose](): Promise<void> {}
}

/** Resolves after all pending promise callbacks have run. */
function promiseJobs(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
