import { extname } from 'node:path';
import type { NodeGroup } from '../../../cluster/node-group.ts';
import type { ActorSystem } from '../../../durable/system/actor-system.ts';
import type { BenchOptions } from '../bench.ts';
import type { TurnOptions } from '../turns.ts';

export type WorkloadMachines = typeof import('./workload-machines.ts');
export type CounterMachine = 'counter' | 'cart' | 'replyingCart' | 'blocker';

/** Runs the machines of the workloads. Each promise resolves only when its result is on disk. */
export interface Runtime extends AsyncDisposable {
  /** Starts a counter, and returns a function that increments it and resolves with its count. */
  startCounter(machine: CounterMachine, id: string): Promise<() => Promise<number>>;
  /** Starts a workflow, and resolves with its output. */
  runWorkflow(id: string, input: number): Promise<number>;
  /** Returns the number of flushes so far, summed over all nodes. */
  flushes(): Promise<number>;
}

/** The options of every actor benchmark. */
export interface ActorBenchOptions extends TurnOptions, Pick<BenchOptions, 'inFlight' | 'dataDir'> {
  /** The number of executors on each host. */
  readonly threads: number;
}

/** The module that exports the machines of all actor benchmarks. */
export const MACHINES: string = new URL(`./workload-machines${extname(import.meta.url)}`, import.meta.url)
  .href;

/** The settings of the actor systems that run a workload. */
export const SYSTEM_SETTINGS = {
  machines: MACHINES,
  // The baseline keeps no history.
  history: false,
  // Counters must not be evicted while the other systems have their turns.
  idleMs: 3_600_000,
} as const;

/** A slow response is a result of the benchmark, so it must not time out. */
export const LIMITS = { timeoutMs: 120_000 };

/** Adapts an actor system. Disposing of the runtime closes the system. */
export function runtimeOf(
  system: Pick<ActorSystem<WorkloadMachines>, 'start'> & AsyncDisposable,
  nodes: Pick<NodeGroup, 'tally'>,
): Runtime {
  return {
    async startCounter(machine, id) {
      // All counters accept the same event and have a count.
      const actor = await system.start(machine as 'counter', { id, ...LIMITS });
      if (machine === 'replyingCart') return () => actor.request<number>({ type: 'increment' }, LIMITS);
      return async () => (await actor.ask({ type: 'increment' }, LIMITS)).context.count;
    },
    async runWorkflow(id, input) {
      const actor = await system.start('workflow', { id, input, ...LIMITS });
      return actor.output(LIMITS);
    },
    flushes: async () => (await nodes.tally()).flushes,
    [Symbol.asyncDispose]: async () => system[Symbol.asyncDispose](),
  };
}
