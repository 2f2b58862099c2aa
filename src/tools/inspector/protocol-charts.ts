import type { Chart } from '../../../actors/core/inspection/chart.ts';
import { nodeNames } from '../../cluster/cluster-plan.ts';
import type { SimulatedProtocol } from '../simulation/system.ts';
import { isVariant } from '../simulation/variant.ts';

const START_MS_MAX = 60_000;

/** Returns the statecharts of a protocol's roles, by starting a simulated cluster. */
export async function chartsOf(protocol: SimulatedProtocol): Promise<Readonly<Record<string, Chart>>> {
  await using system = protocol.create({
    seed: 1,
    nodes: nodeNames((isVariant(protocol) && protocol.nodes) || 3),
    faults: {},
    world: { seed: 1 },
    markedForCrash: new Set(),
    settings: {},
    instruments: [],
  });
  await system.host.runWhile(system.start(), START_MS_MAX);
  const charts = await Promise.all(system.host.nodes.map((node) => system.host.charts(node)));
  return Object.assign({}, ...charts);
}
