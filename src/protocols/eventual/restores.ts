import type { Injector, WeightedInjections } from '../../tools/simulation/faults/fault.ts';
import { pick } from '../../tools/simulation/pick.ts';
import { hasDamagedDisk } from '../../tools/simulation/watch/disk-watch.ts';
import type { ServerCopy, WatchedServers } from './watched-servers.ts';

/**
 * Injects the fault `restore`, for one server or for all. A server gets its disks from the last copy, or an empty folder
 * that looks new. The clients keep their sessions.
 */
export class Restores {
  readonly #world: WatchedServers;
  readonly #copies = new Map<string, ServerCopy>();
  #count = 0;

  constructor(world: WatchedServers) {
    this.#world = world;
  }

  /** The number of restores so far. */
  get count(): number {
    return this.#count;
  }

  injections(weight: number): WeightedInjections {
    return [
      [weight, async () => this.#copy()],
      [weight, (injector) => this.#restore(injector, injector.nodes)],
      [weight, (injector) => this.#restore(injector, [pick(injector.random, injector.nodes)])],
    ];
  }

  #copy(): void {
    const { host, nodes } = this.#world;
    for (const node of nodes)
      if (!hasDamagedDisk(host, node)) this.#copies.set(node, this.#world.copyOf(node));
  }

  async #restore(injector: Injector, nodes: readonly string[]): Promise<void> {
    for (const node of nodes) await injector.crash(node);
    for (const node of nodes) this.#world.restore(node, this.#copies.get(node));
    this.#count += 1;
    for (const node of injector.shuffled(nodes)) await injector.restart(node);
  }
}
