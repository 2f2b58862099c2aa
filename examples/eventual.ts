/**
 * An eventually consistent store: every server accepts writes on its own, and a client can move between
 * servers.
 *
 * Run with: node examples/eventual.ts
 */
import { createCluster, DependencyError } from 'synod';

await using cluster = await createCluster({ protocol: 'eventual', nodes: 3 });
await using client = await cluster.client({ node: 0 });

// Isolate server 0. It still accepts writes, because a write needs no quorum.
await cluster.disconnect(0, 1);
await cluster.disconnect(0, 2);
await client.put('colour', 'blue');

// The client keeps its session when it moves, so it always reads its own writes. Server 1 lacks the write, so
// it rejects the read instead of returning stale data.
await client.moveTo(1);
try {
  await client.get('colour');
} catch (error) {
  if (!(error instanceof DependencyError)) throw error;
  console.log('server 1 has not received the write yet');
}

// Restoring one link is enough: the write reaches server 1 through server 2. `stabilize()` waits until the
// connected servers have converged.
await cluster.connect(0, 2);
await cluster.stabilize();
console.log('colour is', await client.get('colour'));

// A server can join the running cluster. It receives the existing data from its peers.
await cluster.join(7);
await cluster.stabilize();
for await (const [key, value] of cluster.entries(7)) console.log('server 7 has', key, '=', value);
