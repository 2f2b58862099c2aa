/**
 * A custom replicated application: named counters.
 *
 * Run with: node examples/own-application.ts
 */
import { isMainThread } from 'node:worker_threads';
import { type Application, createCluster } from 'synod';

interface Add {
  readonly counter: string;
  readonly amount: number;
}

/**
 * Every node applies the same commands, so an application must be deterministic. It must not use clocks,
 * randomness or I/O, and must keep all its data in `state`.
 */
export const counters: Application<Add, number, string, number> = {
  name: 'counters',
  // Each node's thread loads the application from this module.
  module: import.meta.url,
  apply({ counter, amount }, state) {
    const total = numberOf(state.get(counter)) + amount;
    state.put(counter, total);
    return total;
  },
  query: (counter, state) => numberOf(state.get(counter)),
};

function numberOf(value: unknown): number {
  return typeof value === 'number' ? value : 0;
}

async function main(): Promise<void> {
  await using cluster = await createCluster({ protocol: 'paxos', nodes: 3, application: counters });
  const client = await cluster.client();
  // A client's operations are applied in call order, even when they are not awaited one by one.
  const totals = await Promise.all(
    [1, 2, 3].map((amount) => client.execute(counters, { counter: 'visits', amount })),
  );
  console.log('totals:', totals.join(' '));
  console.log('visits:', await client.query(counters, 'visits'));
}

// The worker threads of the nodes also load this module, and must not start clusters of their own.
if (isMainThread) void main();
