import type { SimulatedHost, TraceRecord } from '../../../../actors/hosts/simulated/index.ts';
import { chatService } from '../../../applications/chat-service/application.ts';
import { chatroom } from '../../../applications/chatroom/application.ts';
import { kv } from '../../../applications/key-value-store/application.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { EventualCluster } from '../../../cluster/eventual/eventual-cluster.ts';
import type { TransactionCluster } from '../../../cluster/transactions/transaction-cluster.ts';
import type { Prompt } from '../../shell/page-prompt.ts';
import { createSimulatedCluster } from '../../simulation/simulated-cluster.ts';
import { viewOf } from '../protocol-views.ts';
import { SimulatedSession } from './simulated-session.ts';

/** A protocol that the inspector can run as a simulated cluster. */
export type InspectedProtocol = 'paxos' | 'raft' | '2pc' | 'paxos-commit' | 'eventual';

export interface SimulatedClusterSessionOptions {
  readonly protocol: InspectedProtocol;
  readonly nodes: number;
  readonly seed: number;
  readonly prompt: (cluster: Cluster | TransactionCluster | EventualCluster) => Prompt;
}

/** Creates a session for a simulated cluster whose only faults are those that the user injects. */
export function simulatedClusterSession(options: SimulatedClusterSessionOptions): SimulatedSession {
  const { protocol, seed, prompt } = options;
  const view = viewOf(protocol);
  return new SimulatedSession({
    introduction: { title: view.title, subtitle: `seed ${seed}`, view },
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
  switch (protocol) {
    case 'eventual':
      return createSimulatedCluster({ ...world, protocol });
    case '2pc':
      return createSimulatedCluster({ ...world, protocol });
    case 'paxos-commit':
      return createSimulatedCluster({ ...world, protocol: '2pc', coordinator: 'replicated' });
    default:
      return createSimulatedCluster({ ...world, protocol, application: [kv, chatroom, chatService] });
  }
}
