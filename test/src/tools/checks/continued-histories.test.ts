import { expect } from 'chai';
import { HistoryRecorder } from '../../../../src/tools/checks/index.ts';
import { checkContinuedHistory } from '../../../../src/tools/checks/linearizability/linearizability.ts';
import { simulatedRegister } from './simulated-register.ts';

function verdictOf(calls: string): string {
  const recorder = new HistoryRecorder();
  for (const call of calls.split(', ')) {
    const [f, value = null] = call.split(' ');
    recorder.invoke({ process: 0, f: f!, key: 'k', value })('ok');
  }
  return checkContinuedHistory(recorder.history, 'kv').verdict;
}

describe('the history of a cluster that was in use before', () => {
  for (const [verdict, what, calls] of [
    ['ok', 'an earlier value', 'get old, put a, get a'],
    ['ok', 'appends to an earlier value', 'append a, append b, get oldab'],
    ['unknown', 'an earlier write that arrives first', 'get old, get late, put a, get a'],
    ['unknown', 'an earlier append that arrives first', 'get old, append a, get oldlatea'],
    ['unknown', 'an earlier write that arrives last', 'put a, get a, get late'],
    ['violated', 'a stale read', 'put a, put b, get a'],
    ['violated', 'a stale read of the earlier value', 'get old, put a, get old'],
    ['violated', 'writes that never arrive', 'put a, get old, put b, get old'],
    ['violated', 'lost data', 'put a, get'],
    ['violated', 'a lost append', 'append a, get olda, append b, get olda'],
  ])
    it(`is ${verdict} with ${what}`, () => {
      expect(verdictOf(calls!)).to.equal(verdict);
    });

  it('looks up each character of a growing value only a few times', () => {
    const calls = Array.from({ length: 500 }, (_, index) => `append x, get ${'x'.repeat(index + 1)}`);
    const { get } = Map.prototype;
    let lookups = 0;
    Map.prototype.get = function (key) {
      if (typeof key === 'string' && /^\d+ x$/.test(key)) lookups += 1;
      return get.call(this, key);
    };
    try {
      expect(verdictOf(calls.join(', '))).to.equal('ok');
    } finally {
      Map.prototype.get = get;
    }
    expect(lookups).to.be.within(calls.length, 20 * calls.length);
  });

  it('has one stale read among many operations reduced to a few', () => {
    const history = simulatedRegister({ seed: 1, operations: 3000, clients: 3, staleAt: 2000 });
    const { verdict, violations } = checkContinuedHistory(history, 'register');
    expect(verdict).to.equal('violated');
    expect(violations[0]!.operations.length).to.be.below(8);
  });
});
