import type { Actors } from '../../actor-system/references/actors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import { TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import type { Prompt } from '../shell/page-prompt.ts';
import { LiveSession } from './live-session.ts';
import { viewOf } from './protocol-views.ts';

/** Creates an inspector session for a cluster that runs on threads, and for its `actors` if it hosts any. */
export function liveClusterSession(
  cluster: Cluster | TransactionCluster | EventualCluster,
  prompt: Prompt,
  actors?: Actors,
): LiveSession {
  const isReplicated = cluster instanceof TransactionCluster && cluster.coordinator === 'replicated';
  const view = viewOf(isReplicated ? 'paxos-commit' : cluster.protocol);
  const names =
    actors === undefined
      ? { title: view.title, subtitle: 'live' }
      : { title: 'Actors', subtitle: `live, on ${view.title}` };
  return new LiveSession({ introduction: { ...names, view }, cluster, prompt, actors });
}
