import type { Random } from '../../../../actors/core/world.ts';
import { pause } from '../../../../actors/core/world.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { TransactionCluster } from '../../../cluster/transactions/transaction-cluster.ts';

const DELAY_MS_MAX = 60;
/** Keeps a round trip plus a flush shorter than `learnerTimeoutMs`, as that setting requires. */
const TIMEOUT_SHARE_MAX = 1 / 4;
/** A polling interval shorter than the time needed to respond to a joining node. */
const POLL_MS = 0.05;
/** This timeout never expires, because the experiment has a shorter time limit. */
const CHANGE = { timeoutMs: 60_000 };

/** Checks that a joining node becomes a follower even if its links are slower than the retry interval. */
export async function addOverSlowLinks(
  cluster: TransactionCluster,
  host: SimulatedHost,
  random: Random,
  learnerTimeoutMs: number,
): Promise<void> {
  const others = host.nodes;
  const delayMs = random.next() * Math.min(DELAY_MS_MAX, learnerTimeoutMs * TIMEOUT_SHARE_MAX);
  const adding = cluster.addNode(CHANGE);
  while (host.nodes.length === others.length) await pause(host.clock, POLL_MS);
  const joiningNode = host.nodes.find((node) => !others.includes(node))!;
  for (const other of others) {
    await host.changeLink(other, joiningNode, { delayMs });
    await host.changeLink(joiningNode, other, { delayMs });
  }
  await adding;
  host.mendLinks();
}
