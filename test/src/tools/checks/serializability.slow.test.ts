import { expect } from 'chai';
import {
  checkSerializability,
  type EndCall,
  type History,
  HistoryRecorder,
  type Operation,
  type Outcome,
  type Value,
} from '../../../../src/tools/checks/index.ts';
import fc from '../../../fast-check.ts';
import { expectedVerdict, mayHaveHappened, ordersOf, respectsRealTime } from './brute-force.ts';

type Kind = 'append' | 'w';
type Step = readonly [f: string, key: string, value: Value];
type Store = Map<string, Value>;

/** Describes a transaction and how far its read results deviate from those of a serial execution. */
interface Plan {
  readonly steps: readonly { readonly key: string; readonly reads: boolean; readonly noise: number }[];
  /** The sort key that determines its position in the serial execution. */
  readonly rank: number;
  readonly outcome: Outcome;
  /** The number of other transactions that are invoked before this one completes. */
  readonly length: number;
}

const plans = fc.array(
  fc.record({
    steps: fc.array(fc.record({ key: fc.constantFrom('x', 'y'), reads: fc.boolean(), noise: fc.nat(11) }), {
      minLength: 1,
      maxLength: 3,
    }),
    rank: fc.nat(3),
    outcome: fc.constantFrom<Outcome>('ok', 'ok', 'ok', 'ok', 'ok', 'info', 'fail'),
    length: fc.nat(3),
  }),
  { maxLength: 6 },
);

/** Executes the plans serially by rank, and records them as overlapping transactions. */
function historyOf(given: readonly Plan[], kind: Kind): History {
  let values = 0;
  const requested = given.map(({ steps }) =>
    steps.map(({ key, reads }): Step => (reads ? ['r', key, null] : [kind, key, ++values])),
  );
  const returned = [...requested];
  const store: Store = new Map();
  for (const plan of given.toSorted((a, b) => a.rank - b.rank)) {
    const index = given.indexOf(plan);
    if (plan.outcome === 'fail') continue;
    returned[index] = requested[index]!.map((step, position): Step => {
      const [f, key] = step;
      applyStep(step, store);
      return f === 'r' ? [f, key, disturbed(store.get(key) ?? null, plan.steps[position]!.noise)] : step;
    });
  }
  const recorder = new HistoryRecorder();
  const open: { readonly end: EndCall; readonly index: number; readonly at: number }[] = [];
  for (const [index, { length }] of given.entries()) {
    for (const due of open.filter(({ at }) => at <= index)) {
      open.splice(open.indexOf(due), 1);
      due.end(given[due.index]!.outcome, { value: returned[due.index]! });
    }
    open.push({
      end: recorder.invoke({ process: index, f: 'txn', value: requested[index]! }),
      index,
      at: index + 1 + length,
    });
  }
  for (const { end, index } of open) end(given[index]!.outcome, { value: returned[index]! });
  return recorder.history;
}

function disturbed(value: Value, noise: number): Value {
  if (noise === 0) return null;
  if (typeof value === 'number') return noise < 3 ? Math.max(1, value - 1) : value;
  if (!Array.isArray(value)) return value;
  if (noise === 1) return value.slice(0, -1);
  return noise === 2 && value.length > 1 ? value.toReversed() : value;
}

/** Applies a step to the store. Returns false if the step is a read whose value does not match. */
function applyStep([f, key, value]: Step, store: Store): boolean {
  const current = store.get(key) ?? null;
  if (f === 'w') store.set(key, value);
  if (f === 'append') store.set(key, [...(Array.isArray(current) ? current : []), value]);
  const isEmpty = (given: Value) => given === null || (Array.isArray(given) && given.length === 0);
  return (
    f !== 'r' || JSON.stringify(current) === JSON.stringify(value) || (isEmpty(current) && isEmpty(value))
  );
}

function isSerializable(history: History, realTime: boolean): boolean {
  for (const order of ordersOf(mayHaveHappened(history), ({ outcome }) => outcome === 'ok')) {
    if ((!realTime || respectsRealTime(order)) && explains(order)) return true;
  }
  return false;
}

function explains(order: readonly Operation[]): boolean {
  const store: Store = new Map();
  return order.every(({ outcome, argument, result }) => {
    const steps = (outcome === 'ok' ? result : argument) as readonly Step[];
    return steps.every((step) => applyStep(step, store) || outcome !== 'ok');
  });
}

describe('checkSerializability', () => {
  for (const kind of ['append', 'w'] as const) {
    for (const realTime of [false, true]) {
      const what = `${kind === 'append' ? 'lists' : 'registers'}${realTime ? ' with real-time order' : ''}`;
      it(`agrees with a brute-force search for ${what}`, async () => {
        let violated = 0;
        await fc.assert(
          fc.property(plans, (given) => {
            const history = historyOf(given, kind);
            const { verdict, violations } = checkSerializability(history, { realTime });
            expect(verdict).to.equal(expectedVerdict(history, isSerializable(history, realTime)));
            if (verdict !== 'violated') return;
            violated += 1;
            for (const { operations, drawing } of violations) {
              expect(operations).to.not.have.length(0);
              expect(drawing).to.not.equal('');
            }
          }),
          { numRuns: 2000 },
        );
        expect(violated).to.be.within(200, 1800);
      });
    }
  }
});
