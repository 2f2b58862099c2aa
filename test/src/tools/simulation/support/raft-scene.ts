import type { RaftSettings } from '../../../../../machines/raft/settings.ts';
import { openKeyValueStore } from '../../../../../src/applications/key-value-store/client.ts';
import type { RaftRoles } from '../../../../../src/protocols/raft/simulation.ts';
import { type LedgerEntry, ledger } from '../../../../../src/protocols/replicated-log/ledger.ts';
import { type Scene, type SceneOptions, sceneOf } from './scene.ts';

export interface RaftSceneOptions extends Partial<Omit<SceneOptions, 'protocol' | 'settings'>> {
  readonly settings?: Partial<RaftSettings>;
}

/** A running Raft cluster, with access to the internal state of its servers. */
export interface RaftScene extends Scene {
  readonly roles: RaftRoles;
}

export async function raftOf(options: RaftSceneOptions): Promise<RaftScene> {
  const scene = await sceneOf({ seed: 1, nodes: 3, ...options, protocol: 'raft' });
  return scene as RaftScene;
}

/** Reads a key from the local state of a node. */
export function staleGet({ simulated, client }: Scene, node: number, key: string): Promise<unknown> {
  const value = openKeyValueStore(client).get(key, { consistency: 'stale', node });
  return simulated.runWhile(value, 1000);
}

/** Returns all nodes except the given ones. */
export function others({ simulated }: Scene, ...nodes: readonly number[]): number[] {
  return simulated.cluster.nodes.filter((node) => !nodes.includes(node));
}

/** Cuts or restores all links between two groups of nodes. */
export async function part(
  { simulated: { cluster } }: Scene,
  some: readonly number[],
  rest: readonly number[],
  cut = true,
): Promise<void> {
  for (const a of some) {
    for (const b of rest) await (cut ? cluster.disconnect(a, b) : cluster.connect(a, b));
  }
}

/** Appends numbered ledger entries in order, with a long timeout and without waiting for the results. */
export class Writer {
  readonly #scene: Scene;
  readonly #writes: Promise<unknown>[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  write(count = 1): void {
    const { client } = this.#scene;
    for (let written = 0; written < count; written++) {
      const entry: LedgerEntry = [client.name, this.#writes.length + 1];
      const write = client.execute(ledger, entry, { timeoutMs: 600_000 });
      write.catch(() => {});
      this.#writes.push(write);
    }
  }

  /** Runs the simulation until all writes so far have completed. Rejects after `limitMs`. */
  async done(limitMs = 3000): Promise<void> {
    await this.#scene.simulated.runWhile(Promise.all(this.#writes), limitMs);
  }

  /** The entries that the ledger must contain. */
  get expected(): LedgerEntry[] {
    return this.#writes.map((_, index) => [this.#scene.client.name, index + 1]);
  }

  /** Waits for the nodes to converge, then returns the local ledger of each running node. */
  async onEveryNode(): Promise<LedgerEntry[][]> {
    const { simulated, client } = this.#scene;
    await this.#scene.settle(5000);
    const ledgers: LedgerEntry[][] = [];
    for (const node of simulated.cluster.nodes.filter((up) => simulated.cluster.isUp(up))) {
      const response = client.query(ledger, null, { consistency: 'stale', node });
      ledgers.push(await simulated.runWhile(response, 1000));
    }
    return ledgers;
  }
}
