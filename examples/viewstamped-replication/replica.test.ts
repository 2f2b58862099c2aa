import { checkProtocol } from 'synod/simulation';

const protocol = new URL('./protocol.ts', import.meta.url);

describe('Viewstamped Replication', () => {
  it('survives crashes and network faults', () => checkProtocol(protocol, { seeds: 10 }));
});
