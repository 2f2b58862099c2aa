import { CLIENTS } from '../../../actors/core/host.ts';
import { SynodError } from '../../../actors/support/errors.ts';
import type { LinkEndpoint } from '../../cluster/link-controls.ts';
import type { NodeGroup } from '../../cluster/node-group.ts';
import type { CrashMoment, Faults } from './fault-commands.ts';

export type FaultTarget = Pick<NodeGroup, 'crash' | 'restart' | 'disconnect' | 'connect' | CrashMoment>;

/** The waits that keep the output of a script independent of timing. */
export interface FaultWaits {
  /** Waits for the earlier commands. */
  beforeChange(): Promise<void>;
  /** Waits until the nodes have also sent all messages that those commands cause. */
  beforeCountdown(): Promise<void>;
}

const NO_WAITS: FaultWaits = { beforeChange: async () => {}, beforeCountdown: async () => {} };

/** Injects the faults of a script into its cluster. */
export class ScriptFaults implements Faults {
  readonly #cluster: () => FaultTarget;
  readonly #waits: FaultWaits;
  /** The directions between the clients and the servers that are cut, each as `from to`. */
  readonly #clientCuts = new Set<string>();

  constructor(cluster: () => FaultTarget, waits = NO_WAITS) {
    this.#cluster = cluster;
    this.#waits = waits;
  }

  async crash(node: number): Promise<void> {
    await this.#waits.beforeChange();
    await this.#cluster().crash(node);
  }

  async restart(node: number): Promise<void> {
    await this.#waits.beforeChange();
    await this.#cluster().restart(node);
  }

  async setLink(a: number, b: number, isConnected: boolean): Promise<void> {
    await this.#waits.beforeChange();
    await this.#cluster()[isConnected ? 'connect' : 'disconnect'](a, b);
  }

  /** Unlike {@link setLink}, this does not wait, so it can interrupt work in progress. */
  setDirection(from: LinkEndpoint, to: LinkEndpoint, isConnected: boolean): Promise<void> {
    if (isConnected) this.#clientCuts.delete(`${from} ${to}`);
    else if ([from, to].includes(CLIENTS)) this.#clientCuts.add(`${from} ${to}`);
    return this.#cluster()[isConnected ? 'connect' : 'disconnect'](from, to, { oneWay: true });
  }

  async crashAt(moment: CrashMoment, node: number, message: string): Promise<void> {
    await this.#waits.beforeCountdown();
    this.#cluster()[moment](node, message);
  }

  /** Whether all links of the clients work. */
  get isReachable(): boolean {
    return this.#clientCuts.size === 0;
  }

  /** Only the clients can find out whether the servers are done, so a wait would otherwise never end. */
  assertReachable(): void {
    const [cut] = this.#clientCuts;
    if (cut !== undefined)
      throw new SynodError(
        'SYNOD_UNREACHABLE',
        `this command waits for the servers, but a link of the clients is cut. Write "pass ${cut}" before it`,
      );
  }
}
