/**
 * A whole cluster simulated in virtual time. The seed determines every event, so each run is reproducible.
 *
 * Run with: node examples/simulation.ts
 */
import { kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';

const { cluster, world } = createSimulatedCluster({
  protocol: 'paxos',
  nodes: 3,
  application: kv,
  seed: 7,
  network: { lossProbability: 0.1, duplicateProbability: 0.1 },
});
// Virtual time advances only while the world runs. `runWhile()` runs it until the promise settles, and
// rejects if that takes longer than the limit, in virtual milliseconds.
await world.runWhile(cluster.start(), 10_000);
const store = openKeyValueStore(await world.runWhile(cluster.client(), 10_000));
await world.runWhile(store.put('colour', 'blue'), 10_000);
await world.runWhile(cluster.crash(0), 10_000);
console.log('colour is', await world.runWhile(store.get('colour'), 10_000));
