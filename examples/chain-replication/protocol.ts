import assert from 'node:assert/strict';
import { defineProtocol } from 'synod/simulation';
import type { Replica } from './chain.ts';

export const protocol = defineProtocol({
  name: 'chain',
  program: new URL('./chain.ts', import.meta.url),
  sizes: [3, 4],
  messages: ['update', 'ack'],
  model: 'register',
  table: {
    title: 'Logs',
    role: 'replica',
    cells: ({ context }: { context: Replica }) => ({
      entries: context.log.length,
      committed: context.committed,
      'last value': context.log.at(-1)?.value,
    }),
  },
  async workload({ nodes, random, request, invoke }) {
    if (random.next() < 0.7) {
      const value = random.integer(1, 999);
      const end = invoke({ f: 'write', value });
      await request('0/replica', { type: 'write', value });
      end('ok');
    } else {
      const end = invoke({ f: 'read' });
      const { value } = await request<{ value: number | null }>(`${nodes.at(-1)}/replica`, { type: 'read' });
      end('ok', { value });
    }
  },
  operations: (nodes) => [
    { to: '0/replica', message: { type: 'write', value: 1 }, call: { f: 'write', value: 1 } },
    { to: '0/replica', message: { type: 'write', value: 2 }, call: { f: 'write', value: 2 } },
    {
      to: `${nodes.at(-1)}/replica`,
      message: { type: 'read' },
      call: { f: 'read' },
      result: ({ value }) => ({ value }),
    },
  ],
  invariants: {
    'committed entries are on every node'({ actors }) {
      const replicas = actors<Replica>('replica');
      // The tail counts entries before they are on its disk, so only acknowledgements are evidence.
      const committed = Math.max(...replicas.map(({ context }) => (context.next ? context.committed : 0)));
      for (const { node, context } of replicas)
        assert.ok(context.log.length >= committed, `node ${node} has ${context.log.length} of ${committed}`);
    },
  },
});
