import type { Injector, WeightedInjections } from '../../tools/simulation/faults/fault.ts';
import { hasDamagedDisk } from '../../tools/simulation/watch/disk-watch.ts';
import type { ClientHistory } from './client-history.ts';
import type { DiskCopy } from './disk-history.ts';
import type { WatchedCluster } from './watched-cluster.ts';
import type { Progress, Workload } from './workload.ts';

export interface RestoresOptions {
  readonly simulated: WatchedCluster;
  readonly history: ClientHistory;
  /** A live list of the clients' workloads. */
  readonly workloads: readonly Workload[];
  /** Begins to connect another client. */
  readonly addClient: () => void;
  /** Called when the disks have gone back, before any node starts. */
  readonly onRestored: () => void;
}

interface Copy {
  readonly disks: DiskCopy;
  /** The length of the history. */
  readonly events: number;
  readonly progress: ReadonlyMap<Workload, Progress>;
}

/** No connection outlives its node, so the nodes stay down until `loseLate` has removed every earlier frame. */
const DOWN_MS = 101;

/** Injects the fault `restore`. The clients are not notified, as when an operator copies data folders back. */
export class Restores {
  readonly #options: RestoresOptions;
  #copy: Copy | undefined;
  #count = 0;

  constructor(options: RestoresOptions) {
    this.#options = options;
  }

  /** The number of restores so far. */
  get count(): number {
    return this.#count;
  }

  injections(weight: number): WeightedInjections {
    const copyAndConnect = async () => {
      this.copy();
      this.#options.addClient();
    };
    return [
      [weight, copyAndConnect],
      [weight, (injector) => this.#restore(injector)],
    ];
  }

  /** Replaces the copy, unless a node lacks its files. */
  copy(): void {
    const { simulated, history, workloads } = this.#options;
    const { host } = simulated;
    if (host.nodes.some((node) => hasDamagedDisk(host, node) || host.diskOf(node).size === 0)) return;
    const progress = new Map(workloads.map((workload) => [workload, workload.progress]));
    this.#copy = { disks: simulated.copyDisks(), events: history.length, progress };
  }

  async #restore(injector: Injector): Promise<void> {
    const { simulated, history, workloads, addClient, onRestored } = this.#options;
    const { host, nodes, random } = injector;
    const copy = this.#copy;
    if (copy === undefined) return;
    for (const node of nodes) await injector.crash(node);
    // A workload that is idle now sends none of its earlier calls again, and the network loses their frames.
    const settled = new Set(workloads.flatMap((workload) => workload.settledCalls));
    await simulated.run(1);
    host.loseLate();
    await simulated.run(DOWN_MS);
    history.check();
    history.goBack(copy.events, (process) => !settled.has(process));
    for (const workload of workloads) workload.goBack(copy.progress.get(workload));
    simulated.restoreDisks(copy.disks);
    this.#count += 1;
    onRestored();
    // An old client notices the restore only when it reaches a node. Until then, new clients can take its place.
    for (let count = random.integer(0, 2); count > 0; count--) addClient();
    for (const node of injector.shuffled(nodes)) await injector.restart(node);
  }
}
