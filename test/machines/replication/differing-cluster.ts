import { type LoadProgram, loadProgram } from '../../../actors/core/program.ts';
import { pause } from '../../../actors/core/world.ts';
import { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import type { NetworkSettings } from '../../../actors/hosts/simulated/settings.ts';
import type { Client } from '../../../src/client/client.ts';
import { Cluster } from '../../../src/cluster/cluster.ts';
import type { ClusterStatus } from '../../../src/cluster/cluster-status.ts';
import { PROTOCOLS, type ProtocolName } from '../../../src/cluster/protocols.ts';
import { type Drive, driverOf } from '../../drive.ts';
import { counter } from './counter.ts';
import { faultyActors } from './faulty-actors.ts';
import { blue, green, red } from './faulty-sums.ts';

interface Options {
  readonly protocol: ProtocolName;
  readonly nodes: readonly string[];
  readonly settings: object;
  readonly hasActors: boolean;
  readonly withoutRed: ReadonlySet<string>;
}

export interface DifferingOptions {
  readonly nodes?: number;
  readonly seed?: number;
  readonly network?: Partial<NetworkSettings>;
  readonly settings?: object;
  /** Adds the application of `faulty-actors.ts`. */
  readonly hasActors?: boolean;
}

/** Long enough for every verdict, and for the election that may follow it. */
const VERDICT_MS = 1500;

export const program: LoadProgram = (world, options) => {
  const { protocol, nodes, settings, hasActors, withoutRed } = options as Options;
  const sums = withoutRed.has(world.node) ? [green, blue] : [red, green, blue];
  const faulty = hasActors ? [...sums, faultyActors] : sums;
  const copies = faulty.map(({ name, module }) => ({ name, module: `${module}?node=${world.node}` }));
  const applications = [{ name: counter.name, module: counter.module }, ...copies];
  return loadProgram(PROTOCOLS[protocol].program({ nodes, applications, settings }), world);
};

/** A simulated cluster with the deterministic `counter`, and the applications of `faulty-sums.ts`. */
export class DifferingCluster implements AsyncDisposable {
  readonly world: SimulatedHost;
  readonly cluster: Cluster;
  readonly drive: Drive;
  readonly warnings: string[] = [];
  /** The errors of the nodes that have stopped by themselves. */
  readonly stops: unknown[] = [];
  /** The nodes that start without the application `red`. */
  readonly withoutRed = new Set<string>();
  client!: Client;

  static async start(protocol: ProtocolName, options: DifferingOptions = {}): Promise<DifferingCluster> {
    const started = new DifferingCluster(protocol, options);
    await started.drive(started.cluster.start());
    started.client = await started.drive(started.cluster.client());
    return started;
  }

  constructor(
    protocol: ProtocolName,
    { nodes: count = 3, seed = 1, network = {}, settings = {}, hasActors = false }: DifferingOptions,
  ) {
    const nodes = Array.from({ length: count }, (_, node) => String(node));
    this.world = new SimulatedHost({
      nodes,
      program: { module: import.meta.url, options: { protocol, nodes, settings, hasActors } },
      sharedOptions: { withoutRed: this.withoutRed },
      seed,
      network,
    });
    this.cluster = new Cluster(protocol, this.world, {
      onNodeEnded: (_, error) => void this.stops.push(error),
      onWarning: ({ message }) => void this.warnings.push(message),
    });
    this.drive = driverOf(this.world);
  }

  wait(ms = VERDICT_MS): Promise<void> {
    return this.drive(pause(this.world.clock, ms));
  }

  /** Resolves with the sum, or with the code of the error. */
  add(application = red, wrongOn: readonly number[] = []): Promise<unknown> {
    return this.drive(this.client.execute(application, wrongOn).catch(({ code }) => code));
  }

  /** Resolves with the sum, or with the code of the error. The read is linearizable unless it names a node. */
  read(application = red, node?: number): Promise<unknown> {
    const options = node === undefined ? {} : ({ node, consistency: 'stale' } as const);
    return this.drive(this.client.query(application, null, options).catch(({ code }) => code));
  }

  /** Makes the nodes differ, and waits for the verdicts. */
  async spoil(nodes: readonly number[], application = red): Promise<void> {
    await this.add(application, nodes);
    await this.wait();
  }

  status(): Promise<ClusterStatus> {
    return this.drive(this.cluster.status());
  }

  async ready(): Promise<boolean[]> {
    return (await this.status()).nodes.map(({ ready }) => ready);
  }

  async crash(...nodes: number[]): Promise<void> {
    await this.drive(Promise.all(nodes.map((node) => this.cluster.crash(node))));
  }

  /** Stops the nodes normally, so that they save their state. */
  async close(...nodes: number[]): Promise<void> {
    await this.drive(Promise.all(nodes.map((node) => this.world.drain(String(node)))));
    await this.crash(...nodes);
  }

  async restart(...nodes: number[]): Promise<void> {
    await this.drive(Promise.all(nodes.map((node) => this.cluster.restart(node))));
  }

  /** Deletes a node's data, and starts it again. */
  async rebuild(node: number): Promise<void> {
    await this.crash(node);
    this.world.forget(String(node));
    await this.restart(node);
    await this.wait(2 * VERDICT_MS);
    // Until its next start, the simulator counts the node as lost, and would reject the rebuild of another one.
    await this.crash(node);
    await this.restart(node);
    await this.wait();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.drive(this.cluster.close());
  }
}
