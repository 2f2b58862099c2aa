import { checkProtocol } from 'synod/simulation';

describe('chain replication', () => {
  it('survives crashes and network faults', () =>
    checkProtocol(new URL('./protocol.ts', import.meta.url), { seeds: 10 }));
});
