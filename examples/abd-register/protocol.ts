import { defineProtocol } from 'synod/simulation';

export const protocol = defineProtocol({
  name: 'abd',
  program: new URL('./abd.ts', import.meta.url),
  messages: ['query', 'version', 'store', 'stored'],
  model: 'register',
  table: {
    title: 'Versions',
    role: 'replica',
    cells: ({ context: { version } }) => ({
      value: version.value,
      count: version.count,
      writer: version.writer,
    }),
  },
  async workload({ nodes, random, request, invoke }) {
    const call = random.next() < 0.5 ? { f: 'read' } : { f: 'write', value: random.integer(1, 999) };
    const end = invoke(call);
    const node = random.integer(0, nodes.length - 1);
    end(
      'ok',
      await request<{ value: number | null }>(`${node}/replica`, { type: call.f, value: call.value }),
    );
  },
  operations: [
    { to: '0/replica', message: { type: 'write', value: 1 }, call: { f: 'write', value: 1 } },
    { to: '1/replica', message: { type: 'read' }, call: { f: 'read' }, result: ({ value }) => ({ value }) },
    { to: '2/replica', message: { type: 'read' }, call: { f: 'read' }, result: ({ value }) => ({ value }) },
  ],
});
