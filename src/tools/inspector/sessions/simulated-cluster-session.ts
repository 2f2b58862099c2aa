import type { SimulatedHost, TraceRecord } from '../../../../actors/hosts/simulated/index.ts';
import { BUILT_IN_APPLICATIONS } from '../../../applications/built-in.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { EventualCluster } from '../../../cluster/eventual/eventual-cluster.ts';
import type { TransactionCluster } from '../../../cluster/transactions/transaction-cluster.ts';
import { type ClusterProtocolName, choiceOf } from '../../built-in-protocols.ts';
import type { Prompt } from '../../shell/page-prompt.ts';
import { createSimulatedCluster } from '../../simulation/simulated-cluster.ts';
import { loadDisplay } from '../protocol-display.ts';
import { SimulatedSession } from './simulated-session.ts';

export interface SimulatedClusterSessionOptions {
  readonly protocol: ClusterProtocolName;
  readonly nodes: number;
  readonly seed: number;
  readonly prompt: (cluster: Cluster | TransactionCluster | EventualCluster) => Prompt;
}

/** Creates a session for a simulated cluster whose only faults are those that the user injects. */
export async function simulatedClusterSession(
  options: SimulatedClusterSessionOptions,
): Promise<SimulatedSession> {
  const { protocol, seed, prompt } = options;
  const { view, sampler } = await loadDisplay(protocol);
  return new SimulatedSession({
    introduction: { title: view.title, subtitle: `seed ${seed}`, view },
    sampler,
    make: (trace) => {
      const { cluster, world } = clusterOf(options, trace);
      void cluster.start().catch(() => {});
      return { cluster, world, prompt: prompt(cluster) };
    },
  });
}

function clusterOf(
  { protocol, nodes, seed }: SimulatedClusterSessionOptions,
  trace: (record: TraceRecord) => void,
): { readonly cluster: Cluster | TransactionCluster | EventualCluster; readonly world: SimulatedHost } {
  // The inspector shows heartbeats.
  const world = { nodes, seed, trace, skipIdle: false };
  const choice = choiceOf(protocol);
  switch (choice.protocol) {
    case 'eventual':
      return createSimulatedCluster({ ...world, ...choice });
    case '2pc':
      return createSimulatedCluster({ ...world, ...choice });
    default:
      return createSimulatedCluster({ ...world, ...choice, application: BUILT_IN_APPLICATIONS });
  }
}
