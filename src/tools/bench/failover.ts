import type { KeyValueStore } from '../../applications/key-value-store/client.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { ClosedLoop } from './closed-loop.ts';
import type { Workload } from './workload.ts';

/** Writes in flight when the leader is killed. */
export const FAILOVER_IN_FLIGHT = 16;

/**
 * Kills the leader under load and returns the milliseconds until a write started after the kill commits.
 * Before resolving, restarts the node and waits until the cluster is idle.
 */
export async function measureFailover(
  cluster: Cluster,
  store: KeyValueStore,
  { keyCount, key, value }: Workload,
): Promise<number> {
  const write = (number: number) => store.put(key(number % keyCount), value(number));
  const load = new ClosedLoop(write);
  load.start(FAILOVER_IN_FLIGHT);
  while (load.completed < FAILOVER_IN_FLIGHT) await write(0);
  let { leader } = await cluster.status();
  while (leader === undefined) {
    // A write waits for the election, and fails if no leader can be elected.
    await write(0);
    ({ leader } = await cluster.status());
  }
  const killedMs = performance.now();
  await cluster.crash(leader);
  await write(0);
  const tookMs = performance.now() - killedMs;
  await load.stop();
  await cluster.restart(leader);
  await cluster.settled();
  return tookMs;
}
