import { Roles } from '../chart/chart-view.tsx';
import { sample } from '../connection.ts';
import { introduction, isPlaying, moment, past, timeline, version } from '../state.ts';
import { useAtMoment } from '../use-look.ts';
import { PaxosSlots, RaftLogs } from './logs.tsx';
import { Network } from './network.tsx';
import type { ShownNode } from './node-table.tsx';
import { OwnTable } from './own-table.tsx';
import { Transactions } from './transactions.tsx';
import { Versions } from './versions.tsx';

const TABLES = {
  raft: RaftLogs,
  paxos: PaxosSlots,
  transactions: Transactions,
  versions: Versions,
  table: OwnTable,
};

/** Shows the nodes and their messages, and below them the data that the algorithm is about. */
export function ClusterView() {
  version.value;
  const { world, view } = introduction.value!;
  const { result, isOutdated } = useAtMoment(sample);
  // Nodes on threads can only be sampled in the present.
  const at = world === 'threads' ? timeline.end : moment.value;
  const traced = new Map(timeline.nodesAt(at).map(({ node, isUp }) => [node, isUp]));
  // A node on another host is not traced, but counts towards a majority.
  const names = world === 'threads' && result ? Object.keys(result.nodes) : [...traced.keys()];
  const nodes = names.map(
    (node): ShownNode => ({
      ...result?.nodes[node],
      node,
      isUp: traced.get(node) ?? result!.nodes[node]!.isUp,
    }),
  );
  const Table = view.sampled && TABLES[view.sampled];
  const hasNoData = result !== undefined && Object.keys(result.nodes).length === 0;
  return (
    <main class="chart">
      <nav class="tools">
        <Roles />
        {world === 'threads' && past.value !== undefined ? (
          <small>This view always shows the present.</small>
        ) : null}
      </nav>
      <section class="cluster" aria-label="Cluster" aria-busy={isOutdated && !isPlaying.value}>
        <Network nodes={nodes} at={at} sampledMs={result?.atMs ?? 0} />
        {Table && hasNoData ? (
          <p class="hint">
            The data of the nodes is unknown, because this moment of the trace cannot be replayed.
          </p>
        ) : null}
        {Table && result && !hasNoData ? <Table nodes={nodes} at={at} /> : null}
      </section>
    </main>
  );
}
