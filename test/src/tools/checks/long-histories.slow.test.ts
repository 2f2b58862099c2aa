import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import {
  checkLinearizability,
  checkSerializability,
  type EndCall,
  type History,
  HistoryRecorder,
  type Value,
} from '../../../../src/tools/checks/index.ts';
import type { Call } from '../../../../src/tools/checks/linearizability/calls.ts';
import { searchOrder } from '../../../../src/tools/checks/linearizability/order-search.ts';
import { type SimulatedRegisterOptions, simulatedRegister } from './simulated-register.ts';

const LONG = { operations: 10_000, clients: 16 };
/**
 * Maximum number of clock reads per check. A check reads the clock at regular intervals of work, so a search
 * that branches excessively exceeds this.
 */
const CLOCK_READS_MAX = 1000;

describe('checkLinearizability on 10,000 operations from 16 clients', () => {
  const good: readonly (readonly [what: string, options: Partial<SimulatedRegisterOptions>])[] = [
    ['unique values', {}],
    ['a few repeated values', { values: 5 }],
    ['some unknown outcomes', { unknown: 0.02 }],
    ['some unknown outcomes and a few repeated values', { unknown: 0.02, values: 5 }],
  ];
  for (const [what, options] of good) {
    it(`accepts a valid history within the step budget with ${what}`, () => {
      const history = simulatedRegister({ ...LONG, seed: 1, ...options });
      let clockReads = 0;
      const clock = { now: () => clockReads++ };
      const { verdict } = checkLinearizability(history, 'register', { clock, timeLimitMs: CLOCK_READS_MAX });
      expect(verdict).to.equal('ok');
    });
  }

  for (const seed of [1, 2, 3]) {
    it(`finds a single stale read and reports at most 8 operations (seed ${seed})`, () => {
      const history = simulatedRegister({ ...LONG, seed, staleAt: 7000 });
      const { verdict, violations } = checkLinearizability(history, 'register');
      expect(verdict).to.equal('violated');
      expect(violations[0]!.operations.length).to.be.within(2, 8);
    });
  }
});

/**
 * Records concurrent appends and a final read that no order explains, which forces the search to try every
 * order.
 */
function recordConcurrentAppends(recorder: HistoryRecorder, key: string): void {
  const ends = Array.from({ length: 24 }, (_, index) =>
    recorder.invoke({ process: index, f: 'append', key, value: String.fromCharCode(97 + index) }),
  );
  for (const end of ends) end('ok');
  recorder.invoke({ process: 'last', f: 'put', key, value: '' })('ok');
  recorder.invoke({ process: 'last', f: 'get', key })('ok', { value: 'never' });
}

describe('linearizability check limits', () => {
  it('returns unknown when the supplied clock passes the time limit', () => {
    let now = 0;
    const clock = { now: () => now++ };
    const history = simulatedRegister({ ...LONG, seed: 1 });
    expect(checkLinearizability(history, 'register', { clock, timeLimitMs: 5 })).to.deep.equal({
      verdict: 'unknown',
      violations: [],
      reason: 'the time limit',
    });
  });

  it('finds a violation on one key even if another key exhausts its time budget', () => {
    let now = 0;
    const clock = { now: () => now++ };
    const recorder = new HistoryRecorder();
    recordConcurrentAppends(recorder, 'hard');
    const limits = { clock, timeLimitMs: 1000 };
    expect(checkLinearizability(recorder.history, 'kv', limits).verdict).to.equal('unknown');
    recorder.invoke({ process: 'last', f: 'get', key: 'easy' })('ok', { value: 'never' });
    const { verdict, violations } = checkLinearizability(recorder.history, 'kv', limits);
    expect(verdict).to.equal('violated');
    expect(violations[0]!.key).to.equal('easy');
  });

  it('stops the search when it reaches the memory limit', () => {
    const calls = Array.from({ length: 24 }, (_, index): Call => {
      const value = String.fromCharCode(97 + index);
      return { action: { kind: 'append', value }, invoked: index, completed: 100 + index };
    });
    calls.push({ action: { kind: 'write', value: '' }, invoked: 200, completed: 201 });
    calls.push({ action: { kind: 'read', value: 'never' }, invoked: 202, completed: 203 });
    expect(searchOrder(calls, () => false, 1_000_000)).to.equal('the limit on memory');
  });
});

describe('checkSerializability with a time limit', () => {
  it('reports an invalid history as unknown or violated, never ok, at every time limit', () => {
    const recorder = new HistoryRecorder();
    const blind = [1, 2].map((value) => {
      const steps = [
        ['w', 'x', value],
        ['w', 'y', value],
      ];
      return { steps, end: recorder.invoke({ process: value, f: 'txn', value: steps }) };
    });
    for (const { steps, end } of blind) end('ok', { value: steps });
    const requested = ['x', 'y'].map((key) => ['r', key, null]);
    const returned = [
      ['r', 'x', 1],
      ['r', 'y', 2],
    ];
    recorder.invoke({ process: 'reader', f: 'txn', value: requested })('ok', { value: returned });
    const found = new Set<string>();
    for (let timeLimitMs = 0; timeLimitMs < 40; timeLimitMs++) {
      let now = 0;
      const limits = { clock: { now: () => now++ }, timeLimitMs };
      const { verdict, violations } = checkSerializability(recorder.history, { limits, realTime: true });
      found.add([verdict, ...violations.map(({ name }) => name)].join(': '));
    }
    expect([...found]).to.have.members(['unknown', 'violated: no serial order', 'violated: G-single']);
  });
});

type Store = Map<string, Value>;

/**
 * Simulates overlapping transactions that each take effect atomically. With `isStale`, a final transaction
 * reads an outdated value.
 */
function simulatedTransactions(seed: number, f: 'append' | 'w', isStale: boolean): History {
  const random = seededRandom(seed);
  const recorder = new HistoryRecorder();
  const store: Store = new Map();
  const clients = Array.from({ length: LONG.clients }, (_, process) => ({
    process,
    turn: 0,
    end: NOTHING,
    steps: [] as Step[],
  }));
  let values = 0;
  let invoked = 0;
  let old: Value | undefined;
  while (invoked < LONG.operations) {
    const client = clients[random.integer(0, clients.length - 1)]!;
    if (client.turn === 0) {
      invoked += 1;
      client.steps = Array.from({ length: random.integer(1, 4) }, (): Step => {
        // Use a few keys at a time, so that lists stay short.
        const key = `k${random.integer(0, 2) + 3 * Math.floor(invoked / 500)}`;
        return random.next() < 0.5 ? ['r', key, null] : [f, key, ++values];
      });
      client.end = recorder.invoke({ process: client.process, f: 'txn', value: client.steps });
    } else if (client.turn === 1) {
      client.steps = client.steps.map((step) => applyStep(step, store));
      if (invoked === 9600) old = store.get('k57') ?? null;
    } else {
      client.end('ok', { value: client.steps });
    }
    client.turn = (client.turn + 1) % 3;
  }
  if (isStale) {
    const end = recorder.invoke({ process: 'stale', f: 'txn', value: [['r', 'k57', null]] });
    end('ok', { value: [['r', 'k57', old ?? null]] });
  }
  return recorder.history;
}

type Step = readonly [f: string, key: string, value: Value];
const NOTHING: EndCall = () => {};

function applyStep([f, key, value]: Step, store: Store): Step {
  const current = store.get(key) ?? null;
  if (f === 'r') return [f, key, current];
  store.set(key, f === 'w' ? value : [...(Array.isArray(current) ? current : []), value]);
  return [f, key, value];
}

describe('checkSerializability on 10,000 transactions from 16 clients', () => {
  for (const f of ['append', 'w'] as const) {
    it(`accepts a valid history and detects a stale read on ${f === 'w' ? 'registers' : 'lists'}`, () => {
      for (const realTime of [false, true]) {
        const { verdict } = checkSerializability(simulatedTransactions(1, f, false), { realTime });
        expect(verdict).to.equal('ok');
      }
      const stale = simulatedTransactions(1, f, true);
      const { verdict, violations } = checkSerializability(stale, { realTime: true });
      expect(verdict).to.equal('violated');
      expect(violations.map(({ name }) => name)).to.deep.equal(['G-single-realtime']);
    });
  }
});
