import { Roles } from '../chart/chart-view.tsx';
import { sample } from '../connection.ts';
import { introduction, isPlaying, moment, past, timeline, version } from '../state.ts';
import { useAtMoment, whyUnknown } from '../use-look.ts';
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
  // Nodes on threads can only be sampled in the present.
  const canSample = world !== 'threads' || past.value === undefined;
  const { result, isLoading, isOutdated } = useAtMoment(async (when, signal) =>
    canSample ? sample(when, signal) : undefined,
  );
  const at = moment.value;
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
  const isKnown = Object.keys(result?.nodes ?? {}).length > 0;
  return (
    <main class="chart">
      <nav class="tools">
        <Roles />
      </nav>
      <section class="cluster" aria-label="Cluster" aria-busy={isLoading || (isOutdated && !isPlaying.value)}>
        <Network nodes={nodes} at={at} sampledMs={result?.atMs ?? 0} />
        {Table && !isKnown && !isLoading ? <p class="hint">{whyUnknown('The data of the nodes')}</p> : null}
        {Table && isKnown ? <Table nodes={nodes} at={at} /> : null}
      </section>
    </main>
  );
}
