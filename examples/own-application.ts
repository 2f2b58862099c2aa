/**
 * A custom replicated application: named counters.
 *
 * Run with: node examples/own-application.ts
 */
import { createCluster, defineApplication, RefusedError } from 'synod';

interface Add {
  readonly counter: string;
  readonly amount: number;
}

/**
 * Every node applies the same commands, so an application must be deterministic. It must not use clocks,
 * randomness or I/O, and must keep all its data in `state`.
 */
export const counters = defineApplication<Record<string, number>>()({
  name: 'counters',
  // Each node's thread loads the application from this module.
  module: import.meta.url,
  version: '1',
  operations: {
    add({ counter, amount }: Add, state) {
      const total = (state.get(counter) ?? 0) + amount;
      // An error with a code rejects the operation. The caller gets the code and the data.
      if (total < 0) throw Object.assign(new Error('too low'), { code: 'BELOW_ZERO', data: { total } });
      state.put(counter, total);
      return total;
    },
  },
  queries: {
    total: ({ counter }: { counter: string }, state) => state.get(counter) ?? 0,
  },
});

async function main(): Promise<void> {
  await using cluster = await createCluster({ protocol: 'paxos', nodes: 3, application: counters });
  const client = await cluster.client();
  // A client's operations are applied in call order, even when they are not awaited one by one.
  const totals = await Promise.all(
    [1, 2, 3].map((amount) => client.execute(counters, { type: 'add', counter: 'visits', amount })),
  );
  console.log('totals:', totals.join(' '));
  try {
    await client.execute(counters, { type: 'add', counter: 'visits', amount: -10 });
  } catch (error) {
    if (!(error instanceof RefusedError) || error.rejection === undefined) throw error;
    console.log('rejected:', error.rejection.code);
  }
  console.log('visits:', await client.query(counters, { type: 'total', counter: 'visits' }));
}

// The threads of the nodes and the tools also load this module, and must not start clusters of their own.
if (import.meta.main) void main();
