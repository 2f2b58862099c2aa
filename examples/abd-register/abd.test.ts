import assert from 'node:assert/strict';
import { checkProtocol, exploreProtocol } from 'synod/simulation';

const correct = new URL('./protocol.ts', import.meta.url);
const faulty = new URL('./planted-bug.ts', import.meta.url);

describe('the ABD register', () => {
  it('survives crashes and network faults', () => checkProtocol(correct, { seeds: 10 }));

  it('is linearizable in every run with two surprises', () =>
    exploreProtocol(correct, { surprises: 2, timers: 1 }));

  it('is not linearizable if a read does not store its value', () =>
    assert.rejects(exploreProtocol(faulty, { surprises: 4 }), { invariant: 'linearizable' }));
});
