import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import { showValue } from '../../traces/show-record.ts';

const ACTORS_PER_NODE_MAX = 12;

/** Lists the state of each actor, which shows where a system that makes no progress has stopped. */
export function describeActors(host: SimulatedHost): string {
  const lines = host.nodes.flatMap((node) => {
    const actors = host.stateOf(node)?.actors;
    if (actors === undefined) return [`node ${node} is down`];
    const omitted = actors.length - ACTORS_PER_NODE_MAX;
    return [
      ...actors
        .slice(0, ACTORS_PER_NODE_MAX)
        .map(({ address, snapshot }) => `${address}: ${showValue(snapshot.value)}`),
      ...(omitted > 0 ? [`and ${omitted} more on node ${node}`] : []),
    ];
  });
  return ['the actors are in these states:', ...lines.map((line) => `  ${line}`)].join('\n');
}
