import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import type { EventualClient } from '../../../src/client/eventual/eventual-client.ts';
import { createCluster } from '../../../src/cluster/create-cluster.ts';
import type { EventualCluster } from '../../../src/cluster/eventual/eventual-cluster.ts';
import { DependencyError, TimeoutError, UnknownOutcomeError, UnreachableError } from '../../../src/errors.ts';
import { checkSessions, HistoryRecorder } from '../../../src/tools/checks/index.ts';
import { difference, Violation } from '../../../src/tools/simulation/violation.ts';
import type { ChaosSystem, ChaosSystemOptions } from './chaos.ts';
import { assertOk, LIMITS } from './judge.ts';
import { MovingKeys } from './moving-keys.ts';
import { sleep } from './nemesis.ts';

const CLIENTS = 5;
const NODES = 4;
const KEY_MS = 500;
const PAUSE_MS_MAX = 25;

/** An eventually consistent store, with clients that put, get and move between servers. */
export class EventualSystem implements ChaosSystem {
  readonly cluster: EventualCluster;
  readonly #seed: number;
  readonly #recorder = new HistoryRecorder();
  readonly #keys = new MovingKeys(KEY_MS);
  /** Acknowledged puts to unique keys. Each of these keys is written once, so its value must survive. */
  readonly #acknowledged = new Map<string, string>();
  #stopped = false;

  private constructor(cluster: EventualCluster, seed: number) {
    this.cluster = cluster;
    this.#seed = seed;
  }

  static async start({ seed, onNodeEnded }: ChaosSystemOptions): Promise<EventualSystem> {
    const cluster = await createCluster({ protocol: 'eventual', nodes: NODES, seed, onNodeEnded });
    return new EventualSystem(cluster, seed);
  }

  get counts(): Readonly<Record<string, number>> {
    const { operations } = this.#recorder.history;
    const count = (f: string, outcome: string) =>
      operations.filter((operation) => operation.f === f && operation.outcome === outcome).length;
    return {
      puts: count('put', 'ok'),
      putsUnknown: count('put', 'info'),
      gets: count('get', 'ok'),
      getsFailed: count('get', 'fail'),
    };
  }

  async work(): Promise<void> {
    await Promise.all(Array.from({ length: CLIENTS }, (_, number) => this.#runClient(number)));
  }

  stop(): void {
    this.#keys.stop();
    this.#stopped = true;
  }

  async verify(): Promise<void> {
    const { cluster } = this;
    await cluster.stabilize();
    const views = new Set<string>();
    for (const node of cluster.nodes) {
      const entries: unknown[] = [];
      for await (const entry of cluster.entries(node)) entries.push(entry);
      views.add(JSON.stringify(entries));
    }
    const [view = '[]', another] = views;
    if (another !== undefined) throw new Violation('equal states', difference(view, another));
    const entries = new Map(JSON.parse(view) as [string, string][]);
    for (const [key, value] of this.#acknowledged)
      if (entries.get(key) !== value)
        throw new Violation('acknowledged writes survive', `${key} is ${entries.get(key)}, not ${value}`);
    assertOk('session guarantees', checkSessions(this.#recorder.history, LIMITS, { perKey: true }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stop();
    await this.cluster[Symbol.asyncDispose]();
  }

  async #runClient(number: number): Promise<void> {
    const random = derivedRandom(this.#seed, 'client', number);
    const { nodes } = this.cluster;
    const node = () => nodes[random.integer(0, nodes.length - 1)]!;
    await using client = await this.cluster.client({ node: node(), timeoutMs: random.integer(200, 2000) });
    for (let turn = 0; !this.#stopped; turn++) {
      await sleep(random.next() * PAUSE_MS_MAX);
      const draw = random.next();
      const value = `${number}.${turn}`;
      const key = this.#keys.now[random.integer(0, this.#keys.now.length - 1)]!;
      if (draw < 0.45) await this.#put(client, number, key, value);
      else if (draw < 0.5) {
        const own = `own-${value}`;
        if (await this.#put(client, number, own, value)) this.#acknowledged.set(own, value);
      } else if (draw > 0.9 || !(await this.#get(client, number, key))) await client.moveTo(node());
    }
  }

  /** Puts a value and records the operation. Returns whether the put was acknowledged. */
  async #put(client: EventualClient, process: number, key: string, value: string): Promise<boolean> {
    const end = this.#recorder.invoke({ process, f: 'put', key, value });
    try {
      await client.put(key, value);
      end('ok');
      return true;
    } catch (error) {
      if (error instanceof UnreachableError) end('fail');
      else if (error instanceof TimeoutError || error instanceof UnknownOutcomeError) end('info');
      else throw error;
      return false;
    }
  }

  /** Gets a value and records the operation. Returns whether a response arrived. */
  async #get(client: EventualClient, process: number, key: string): Promise<boolean> {
    const end = this.#recorder.invoke({ process, f: 'get', key });
    try {
      end('ok', { value: String((await client.get(key)) ?? '') || null });
      return true;
    } catch (error) {
      const isExpected =
        error instanceof UnreachableError ||
        error instanceof TimeoutError ||
        error instanceof DependencyError;
      if (!isExpected) throw error;
      end('fail');
      return false;
    }
  }
}
