import { CLIENTS } from '../../../actors/core/host.ts';
import { TimeoutError } from '../../errors.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import type { WatchedCluster } from './watched-cluster.ts';

/** Longer than the longest time between two retries of a client. */
const DELAY_MS = 2200;
const TIMEOUT_MS = 3 * DELAY_MS;

/**
 * Checks that a client gets a session although each response arrives after its next retry.
 * @throws Violation if it does not.
 */
export async function connectSlowly({ cluster, host, nodes }: WatchedCluster): Promise<void> {
  for (const node of nodes) await host.changeLink(node, CLIENTS, { delayMs: DELAY_MS });
  const client = await cluster.client({ timeoutMs: TIMEOUT_MS }).catch((error: unknown) => {
    if (!(error instanceof TimeoutError)) throw error;
    throw new Violation('a slow client is served', `no session opens if responses take ${DELAY_MS} ms`);
  });
  host.mendLinks();
  await client.close();
}
