import type { Injector, WeightedInjections } from '../../tools/simulation/faults/fault.ts';
import { Runner } from '../../tools/simulation/runner.ts';
import type { ClientRecords, RecordLengths } from './client-records.ts';
import type { ClusterCopy, WatchedTransactions } from './watched-transactions.ts';

/** No connection outlives its node, so the nodes stay down until `loseLate` has removed every earlier frame. */
const DOWN_MS = 101;

/** Injects the fault `restore` into a transaction cluster. The clients keep their sessions and open transactions. */
export class Restores {
  readonly #world: WatchedTransactions;
  readonly #records: ClientRecords;
  #copy: { readonly cluster: ClusterCopy; readonly records: RecordLengths } | undefined;
  #count = 0;

  constructor(world: WatchedTransactions, records: ClientRecords) {
    this.#world = world;
    this.#records = records;
  }

  /** The number of restores so far. */
  get count(): number {
    return this.#count;
  }

  injections(weight: number): WeightedInjections {
    return [
      [weight, async () => this.copy()],
      [weight, (injector) => this.#restore(injector)],
    ];
  }

  copy(): void {
    this.#copy = { cluster: this.#world.copy(), records: this.#records.lengths };
  }

  async #restore(injector: Injector): Promise<void> {
    const copy = this.#copy;
    if (copy === undefined) return;
    const { host, nodes } = injector;
    const runner = new Runner(this.#world.host, this.#world.violations);
    for (const node of nodes) await injector.crash(node);
    await runner.run(1);
    host.loseLate();
    await runner.run(DOWN_MS);
    this.#records.checkHistories();
    this.#records.goBack(copy.records);
    this.#world.restore(copy.cluster);
    this.#count += 1;
    for (const node of injector.shuffled(nodes)) await injector.restart(node);
  }
}
