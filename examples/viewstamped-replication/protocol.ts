import assert from 'node:assert/strict';
import { defineProtocol } from 'synod/simulation';
import type { Replica } from './context.ts';

export const protocol = defineProtocol({
  name: 'viewstamped-replication',
  program: new URL('./replica.ts', import.meta.url),
  messages: [
    'prepare',
    'prepareOk',
    'commit',
    'startViewChange',
    'doViewChange',
    'startView',
    'getState',
    'newState',
  ],
  sizes: [3, 5],
  model: 'register',
  recoveryMsMax: 2000,
  table: {
    title: 'Replicas',
    role: 'replica',
    cells: ({ context }: { context: Replica }) => ({
      view: context.view,
      'op-number': context.log.length,
      'commit-number': context.commitNumber,
      'last operation': context.log.at(-1)?.operation,
    }),
  },

  async workload({ nodes, random, request, invoke }) {
    const to = `${nodes[random.integer(0, nodes.length - 1)]}/replica` as const;
    const call = random.next() < 0.5 ? { f: 'read' } : { f: 'write', value: random.integer(1, 999) };
    const end = invoke(call);
    const { value } = await request<{ value: number | null }>(to, { ...call, type: call.f });
    end('ok', { value });
  },

  invariants: {
    'committed entries agree'({ actors }) {
      const [furthest, ...others] = actors<Replica>('replica').sort(
        (a, b) => b.context.commitNumber - a.context.commitNumber,
      );
      for (const { node, context } of others) {
        const index = context.log.findIndex(
          ({ client }, at) => at < context.commitNumber && client !== furthest!.context.log[at]?.client,
        );
        assert(
          index < 0,
          `nodes ${furthest!.node} and ${node} have committed different entries at op-number ${index + 1}`,
        );
      }
    },
    'a new primary has every committed entry'({ actors }) {
      const replicas = actors<Replica>('replica');
      for (const { node, context: primary } of replicas.filter(({ value }) => value === 'primary'))
        for (const { context: other } of replicas.filter(({ context }) => context.view <= primary.view))
          assert(
            primary.log.length >= other.commitNumber,
            `node ${node} leads view ${primary.view} with ${primary.log.length} entries, but ${other.commitNumber} are committed`,
          );
    },
  },

  eventually: {
    'all replicas are in the same view': ({ actors }) =>
      actors<Replica>('replica').every(
        ({ context }, _, [first]) => context.lastNormalView === first!.context.view,
      ),
  },

  // For the model checker: a write before and after a view change, and a read.
  operations: [
    { to: '0/replica', message: { type: 'write', value: 1 }, call: { f: 'write', value: 1 } },
    { to: '1/replica', message: { type: 'write', value: 2 }, call: { f: 'write', value: 2 } },
    { to: '2/replica', message: { type: 'read' }, call: { f: 'read' }, result: ({ value }) => ({ value }) },
  ],
  constraint: ({ actors }) => actors<Replica>('replica').every(({ context }) => context.view <= 2),
});
