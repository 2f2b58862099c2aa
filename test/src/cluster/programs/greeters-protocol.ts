import { defineProtocol } from 'synod/simulation';
import { moduleBeside } from '../../../files.ts';

export const protocol = defineProtocol({
  // It must not be mistaken for the built-in protocol.
  name: 'raft',
  program: moduleBeside('./greeters', import.meta.url),
  sizes: [2],
  messages: ['hello'],
  model: 'register',
  async workload({ random, request, invoke }) {
    const value = random.integer(1, 999_999);
    const end = invoke({ f: 'write', value });
    await request('0/peer', { type: 'write', value }, { retryMs: Number.POSITIVE_INFINITY });
    end('ok');
    invoke({ f: 'read' })('ok', await request('0/peer', { type: 'read' }));
  },
});
