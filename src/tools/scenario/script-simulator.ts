import type { TraceRecord } from '../../../actors/core/inspection/trace.ts';
import { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { nodeNames } from '../../cluster/cluster-plan.ts';
import type { ClusterEvents } from '../../cluster/node-group.ts';
import { ProgramCluster } from '../../cluster/programs/program-cluster.ts';
import { type ProgramOptions, referenceTo } from '../../cluster/programs/start-program.ts';
import {
  type SimulatedCluster,
  type SimulatedClusterOptions,
  type SimulatedWorldOptions,
  simulateCluster,
} from '../simulation/simulated-cluster.ts';

/** Starts the cluster of one script in the simulator. Its owner makes the time of that world advance. */
export class ScriptSimulator {
  /** Resolves when the script creates its cluster. */
  readonly created: Promise<SimulatedCluster<AnyCluster>>;
  world: SimulatedHost | undefined;
  readonly #options: Pick<SimulatedWorldOptions, 'seed' | 'skipIdle' | 'trace'>;
  #resolve!: (created: SimulatedCluster<AnyCluster>) => void;

  constructor(seed: number, trace?: (record: TraceRecord) => void) {
    // The inspector shows every heartbeat, and a test must have the same run.
    this.#options = { seed, skipIdle: false, ...(trace && { trace }) };
    this.created = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  startCluster(options: object, variant?: string): Promise<AnyCluster> {
    return this.#start(simulateCluster({ ...options, ...this.#options } as SimulatedClusterOptions, variant));
  }

  startProgram(program: ProgramOptions, nodes: number, events: ClusterEvents): Promise<ProgramCluster> {
    const world = new SimulatedHost({
      ...this.#options,
      nodes: nodeNames(nodes),
      program: referenceTo(program),
    });
    return this.#start({
      world,
      cluster: new ProgramCluster(world, {
        ...events,
        protocol: program.name,
        messages: program.messages,
        requestPrefix: 'request',
      }),
    });
  }

  /** Runs the world as fast as possible until the script has ended. */
  async runWhile(script: Promise<void>): Promise<void> {
    await Promise.race([this.created, script]);
    await this.world?.runWhile(script, Number.POSITIVE_INFINITY);
  }

  async #start<Group extends AnyCluster>(created: SimulatedCluster<Group>): Promise<Group> {
    this.world = created.world;
    this.#resolve(created);
    await created.cluster.start();
    return created.cluster;
  }
}
