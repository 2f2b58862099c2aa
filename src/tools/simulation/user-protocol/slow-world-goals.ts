import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { majorityOf } from '../../../../machines/replication/sessions/batch.ts';
import { until } from '../experiment-defaults.ts';
import type { SlowWorldGoals } from '../system.ts';
import { Violation } from '../violation.ts';
import type { ProtocolDefinition } from './definition.ts';
import type { SimulatedClients } from './simulated-clients.ts';

/** This many operations show that a protocol works. */
const OPERATIONS = 10;

/** Returns what a user's protocol must achieve in a slow world, while its workload keeps running. */
export function programGoals(
  { slowWorld = {}, assumes = {} }: ProtocolDefinition,
  host: SimulatedHost,
  clients: SimulatedClients,
): SlowWorldGoals {
  const { healthyNodes = majorityOf(host.nodes.length), bytesPerOperationMax } = slowWorld;
  const finished = (): number => clients.completed - clients.abandoned;

  const operate = (healthy: readonly string[] | undefined): Promise<void> => {
    clients.healthy = healthy;
    const goal = finished() + OPERATIONS;
    return until(host.clock, () => finished() >= goal);
  };

  const countBytes = async (): Promise<void> => {
    const before = finished();
    let bytes = 0;
    const stopWatching = host.watchFrames((frame) => {
      bytes += frame.byteLength;
    });
    await operate(undefined);
    stopWatching();
    const perOperation = Math.round(bytes / (finished() - before));
    if (perOperation > (bytesPerOperationMax ?? Number.POSITIVE_INFINITY))
      throw new Violation(
        'data is sent once',
        `${perOperation} bytes were sent for each operation, but bytesPerOperationMax is ${bytesPerOperationMax}`,
      );
  };

  return {
    suffice: (nodes) => {
      const usable = assumes.crashStop ? nodes.filter((node) => host.running.includes(node)) : nodes;
      const reliable = assumes.reliable?.filter((node) => host.nodes.includes(node)) ?? [];
      return usable.length >= healthyNodes && reliable.every((node) => nodes.includes(node));
    },
    ofMajority: (healthy) => [['operations to complete', () => operate(healthy)]],
    // The first operations include the traffic with which the healed nodes catch up.
    ofAll: () => [
      ['operations to complete', () => operate(undefined)],
      ['further operations to complete', countBytes],
    ],
  };
}
