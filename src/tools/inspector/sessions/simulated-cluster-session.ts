import type { SimulatedHost, TraceRecord } from '../../../../actors/hosts/simulated/index.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { EventualCluster } from '../../../cluster/eventual/eventual-cluster.ts';
import type { TransactionCluster } from '../../../cluster/transactions/transaction-cluster.ts';
import { type ClusterProtocolName, choiceOf } from '../../built-in-protocols.ts';
import type { Prompt } from '../../shell/page-prompt.ts';
import { simulateCluster } from '../../simulation/simulated-cluster.ts';
import { withBuiltIns } from '../../simulation/user-applications.ts';
import { loadDisplay } from '../protocol-display.ts';
import { SimulatedSession } from './simulated-session.ts';

export interface SimulatedClusterSessionOptions {
  readonly protocol: ClusterProtocolName;
  /** The URL of a variant of that protocol. */
  readonly variant?: string;
  readonly applications?: readonly Application[];
  readonly nodes: number;
  readonly seed: number;
  readonly prompt: (cluster: Cluster | TransactionCluster | EventualCluster) => Prompt;
}

/** Creates a session for a simulated cluster whose only faults are those that the user injects. */
export async function simulatedClusterSession(
  options: SimulatedClusterSessionOptions,
): Promise<SimulatedSession> {
  const { protocol, variant, seed, prompt } = options;
  const { view, sampler } = await loadDisplay(variant ?? protocol);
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
  { protocol, variant, applications = [], nodes, seed }: SimulatedClusterSessionOptions,
  trace: (record: TraceRecord) => void,
): { readonly cluster: Cluster | TransactionCluster | EventualCluster; readonly world: SimulatedHost } {
  // The inspector shows heartbeats.
  const world = { nodes, seed, trace, skipIdle: false };
  const options = { ...world, ...choiceOf(protocol), application: withBuiltIns(applications) };
  return simulateCluster(options, variant);
}
