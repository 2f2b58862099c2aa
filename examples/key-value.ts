/**
 * A replicated key-value store that stays available when its leader crashes.
 *
 * Run with: node examples/key-value.ts
 */
import { createCluster, kv, openKeyValueStore } from 'synod';

// Start three nodes, each on its own worker thread. Without `dataDir`, the data is stored in a temporary
// folder that is removed when the cluster closes.
await using cluster = await createCluster({ protocol: 'paxos', nodes: 3, application: kv });
const store = openKeyValueStore(await cluster.client());

await store.put('colour', 'blue');
console.log('colour is', await store.get('colour'));
console.log('blue to green:', await store.compareAndSet('colour', 'blue', 'green'));
console.log('blue to red:', await store.compareAndSet('colour', 'blue', 'red'));

// Node 0 is the first leader. `crash()` terminates its thread without warning. The other two nodes elect a
// new leader, and the client retries automatically.
await cluster.crash(0);
await store.put('size', 'large');
for await (const [key, value] of store.scan()) console.log(key, '=', value);

await cluster.restart(0);
console.log('up:', (await cluster.status()).nodes.filter(({ up }) => up).length, 'of', cluster.nodes.length);
