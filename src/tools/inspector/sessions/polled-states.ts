import { isDeepStrictEqual } from 'node:util';
import type { Address } from '../../../../actors/core/address.ts';
import type { NodeEvent, TraceRecord } from '../../../../actors/core/inspection/trace.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import { pause } from '../../../../actors/core/world.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';
import type { NodeGroup } from '../../../cluster/node-group.ts';

const POLL_MS = 200;

export type PolledSource = Pick<NodeGroup, 'nodes' | 'charts' | 'actors'>;

/** The state values of a node's actors. Undefined for a node that is down or does not respond. */
type States = ReadonlyMap<Address, unknown> | undefined;

/** Reports the differences between samples of all actors as trace records, until the returned function is called. */
export function pollStates(cluster: PolledSource, listener: (record: TraceRecord) => void): Cancel {
  const known = new Map<string, States>();
  let isStopped = false;
  const poll = async (): Promise<void> => {
    while (!isStopped) {
      const views = await cluster.actors({ depth: 0 });
      if (isStopped) return;
      const atMs = performance.now();
      for (const node of cluster.nodes.map(String)) {
        const states = views[node] && new Map(views[node].map(({ address, value }) => [address, value]));
        const staysDown = states === undefined && known.has(node) && known.get(node) === undefined;
        if (!staysDown)
          for (const event of changesOf(node, known.get(node), states)) listener({ atMs, ...event });
        known.set(node, states);
      }
      await pause(realClock, POLL_MS, false);
    }
  };
  // This fails only if the cluster closes.
  poll().catch(() => {});
  return () => {
    isStopped = true;
  };
}

function* changesOf(node: string, earlier: States, later: States): Generator<NodeEvent> {
  if (later === undefined) {
    yield { event: 'crash', node, life: 1, reason: 'killed' };
    return;
  }
  if (earlier === undefined) yield { event: 'start', node, life: 1 };
  for (const actor of new Set([...(earlier?.keys() ?? []), ...later.keys()])) {
    const before = earlier?.get(actor) ?? null;
    const after = later.get(actor) ?? null;
    if (!isDeepStrictEqual(before, after))
      yield { event: 'state', node, actor, on: '(sample)', before, after };
  }
}
