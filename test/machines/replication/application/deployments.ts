import { kv } from 'synod';
import type { LoadProgram } from '../../../../actors/core/program.ts';
import { loadProgram } from '../../../../actors/core/program.ts';
import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { DiskSettings, NetworkSettings } from '../../../../actors/hosts/simulated/settings.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { type Drive, driverOf } from '../../../drive.ts';
import { counters } from '../../../src/durable/counters.ts';
import { counter } from '../counter.ts';

interface Options {
  readonly protocol: ProtocolName;
  readonly withCounter: ReadonlySet<number>;
  readonly isMachine: boolean;
  readonly settings: object;
}

interface DeploymentOptions {
  readonly network?: Partial<NetworkSettings>;
  readonly disk?: Partial<DiskSettings>;
  readonly settings?: object;
  readonly isMachine?: boolean;
}

const NODES = ['0', '1', '2'];

export const program: LoadProgram = (world, options) => {
  const { protocol, withCounter, isMachine, settings } = options as Options;
  const chosen = withCounter.has(Number(world.node)) ? [kv, isMachine ? counters : counter] : [kv];
  const applications = chosen.map(({ name, module }) => ({ name, module }));
  return loadProgram(PROTOCOLS[protocol].program({ nodes: NODES, applications, settings }), world);
};

/**
 * A simulated cluster whose nodes all have `kv`, and can each be started with or without a counter: the application
 * `counter`, or with `isMachine` the actors of `counters`.
 */
export class Deployments implements AsyncDisposable {
  readonly world: SimulatedHost;
  readonly cluster: Cluster;
  readonly drive: Drive;
  /** The errors of the nodes that have stopped by themselves. */
  readonly stops: unknown[] = [];
  readonly warnings: string[] = [];
  readonly #withCounter = new Set([0, 1, 2]);

  constructor(
    protocol: ProtocolName,
    seed: number,
    { network = {}, disk = {}, settings = {}, isMachine = false }: DeploymentOptions = {},
  ) {
    this.world = new SimulatedHost({
      nodes: NODES,
      program: { module: import.meta.url, options: { protocol, isMachine } },
      sharedOptions: { withCounter: this.#withCounter, settings },
      seed,
      network,
      disk,
    });
    this.cluster = new Cluster(protocol, this.world, {
      onNodeEnded: (_, error) => void this.stops.push(error),
      onWarning: ({ message }) => void this.warnings.push(message),
    });
    this.drive = driverOf(this.world);
  }

  /** Crashes the nodes that are running, and then starts them one at a time. */
  async deploy(nodes: readonly number[], hasCounter: boolean): Promise<void> {
    await this.crash(nodes);
    for (const node of nodes) {
      if (hasCounter) this.#withCounter.add(node);
      else this.#withCounter.delete(node);
      await this.drive(this.cluster.restart(node));
    }
  }

  async crash(nodes: readonly number[]): Promise<void> {
    await this.drive(Promise.all(nodes.map((node) => this.cluster.crash(node))));
  }

  wait(ms: number): Promise<void> {
    return this.drive(pause(this.world.clock, ms));
  }

  /** Resolves with the deferred operations in each node's status. */
  async deferred(): Promise<unknown[]> {
    const { nodes } = await this.drive(this.cluster.status());
    return nodes.map(({ deferred }) => deferred);
  }

  /** Resolves with the counters of each node, once all nodes have caught up. */
  async counters(): Promise<Record<string, unknown>[]> {
    await this.drive(this.cluster.settled());
    const client = await this.drive(this.cluster.client());
    const queries = this.cluster.nodes.map((node) =>
      client.query(counter, '', { node, consistency: 'stale' }),
    );
    const lists = await this.drive(Promise.all(queries));
    return lists.map((entries) => Object.fromEntries(entries as [string, unknown][]));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.drive(this.cluster.close());
  }
}
