import type { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';

const SAMPLE_MS = 250;

export interface Costs {
  readonly messages: number;
  readonly flushes: number;
}

const NO_COSTS: Costs = { messages: 0, flushes: 0 };

/** Sums the counters of all nodes. It samples them often, because a restart resets them. */
export class CostMeter implements Disposable {
  /** The nodes that were down at any sample, or did not respond. */
  readonly missed = new Set<number>();
  readonly #cluster: Pick<ProgramCluster, 'nodes' | 'report'>;
  readonly #last = new Map<number, Costs>();
  readonly #sampling = new Map<number, Promise<void>>();
  // A sample fails only if the cluster closes.
  readonly #timer = setInterval(() => void this.read().catch(() => {}), SAMPLE_MS);
  #messages = 0;
  #flushes = 0;

  constructor(cluster: Pick<ProgramCluster, 'nodes' | 'report'>) {
    this.#cluster = cluster;
  }

  /** Returns the costs since the first sample of each node. */
  async read(): Promise<Costs> {
    for (const node of this.#cluster.nodes)
      if (!this.#sampling.has(node)) this.#sampling.set(node, this.#sample(node));
    await Promise.all(this.#sampling.values());
    return { messages: this.#messages, flushes: this.#flushes };
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  async #sample(node: number): Promise<void> {
    const { tally } = await this.#cluster.report(node);
    this.#sampling.delete(node);
    if (tally === undefined) {
      this.missed.add(node);
      return;
    }
    const last = this.#last.get(node) ?? tally;
    const hasRestarted = tally.messages < last.messages || tally.flushes < last.flushes;
    const before = hasRestarted ? NO_COSTS : last;
    this.#messages += tally.messages - before.messages;
    this.#flushes += tally.flushes - before.flushes;
    this.#last.set(node, tally);
  }
}
