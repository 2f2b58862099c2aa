import { checkProtocol, exploreProtocol } from 'synod/simulation';

const protocol = new URL('./protocol.ts', import.meta.url);

describe('chain replication', () => {
  it('survives crashes and network faults', () => checkProtocol(protocol, { seeds: 10 }));
  it('is correct in every run with two surprises', () => exploreProtocol(protocol, { surprises: 2 }));
});
