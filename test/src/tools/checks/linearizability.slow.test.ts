import { expect } from 'chai';
import {
  checkLinearizability,
  type EndCall,
  History,
  HistoryRecorder,
  type Operation,
  type SequentialModel,
  type Value,
} from '../../../../src/tools/checks/index.ts';
import { checkContinuedHistory } from '../../../../src/tools/checks/linearizability/linearizability.ts';
import fc from '../../../fast-check.ts';
import { expectedVerdict, mayHaveHappened, ordersOf, respectsRealTime } from './brute-force.ts';

/** Returns the register's value after an operation, or undefined if the operation's result is impossible. */
function applied(
  { f, argument, result, outcome, applied: found }: Operation,
  current: Value,
): Value | undefined {
  const [old, next] = Array.isArray(argument) ? (argument as [Value, Value]) : [null, null];
  switch (f) {
    case 'read':
    case 'get':
      return outcome === 'info' || isSame(result, current) ? current : undefined;
    case 'write':
    case 'put':
      return argument;
    case 'append':
      if (typeof argument === 'string' && (current === null || typeof current === 'string'))
        return `${current ?? ''}${argument}`;
      return current === null || Array.isArray(current) ? [...(current ?? []), argument] : undefined;
    case 'cas': {
      const matches = isSame(current, old);
      if (outcome === 'info') return matches ? next : current;
      if (matches !== (found ?? true)) return undefined;
      return matches ? next : current;
    }
    default:
      return found !== undefined && found !== (current !== null) ? undefined : null;
  }
}

function isSame(a: Value, b: Value): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** Checks linearizability by brute force. */
function isLinearizable(history: History, starts: readonly Value[] = [null]): boolean {
  const all = mayHaveHappened(history);
  return ['a', 'b'].every((name) => {
    const operations = all.filter(({ key }) => key === name);
    for (const order of ordersOf(operations, ({ outcome }) => outcome === 'ok')) {
      if (respectsRealTime(order) && starts.some((start) => explains(order, start))) return true;
    }
    return false;
  });
}

function explains(order: readonly Operation[], start: Value): boolean {
  let current: Value | undefined = start;
  for (const operation of order) {
    current = applied(operation, current);
    if (current === undefined) return false;
  }
  return true;
}

interface Plan {
  readonly f: string;
  readonly key: string;
  readonly argument: Value;
  readonly result: Value;
  readonly applied: boolean | undefined;
  readonly outcome: 'ok' | 'fail' | 'info';
  /** The number of other operations that are invoked before this one completes. */
  readonly length: number;
}

/**
 * Builds a history in which operations are invoked in order and overlap with later ones according to their
 * `length`.
 */
function historyOf(plans: readonly Plan[]): History {
  const recorder = new HistoryRecorder();
  const open: { readonly end: EndCall; readonly plan: Plan; readonly at: number }[] = [];
  for (const [index, plan] of plans.entries()) {
    for (const due of open.filter(({ at }) => at <= index)) {
      open.splice(open.indexOf(due), 1);
      finish(due.end, due.plan);
    }
    const { f, key, argument } = plan;
    const end = recorder.invoke({ process: index, f, key, value: argument });
    open.push({ end, plan, at: index + 1 + plan.length });
  }
  for (const { end, plan } of open) finish(end, plan);
  return recorder.history;
}

function finish(end: EndCall, { outcome, result, applied: found }: Plan): void {
  end(outcome, { value: result, ...(found === undefined ? {} : { applied: found }) });
}

const outcomes = fc.constantFrom(
  'ok' as const,
  'ok' as const,
  'ok' as const,
  'info' as const,
  'fail' as const,
);

function plansFor(
  model: SequentialModel,
  values: fc.Arbitrary<Value>,
  hasAppends: boolean,
): fc.Arbitrary<Plan[]> {
  const value = fc.option(values, { nil: null, freq: 4 });
  const [read, write] = model === 'register' ? ['read', 'write'] : ['get', 'put'];
  const common = {
    key: model === 'kv' ? fc.constantFrom('a', 'b') : fc.constant('a'),
    outcome: outcomes,
    length: fc.nat(3),
  };
  const found = fc.constantFrom(true, false, undefined);
  const reads = fc.record({
    ...common,
    f: fc.constant(read),
    argument: fc.constant(null),
    result: value,
    applied: fc.constant(undefined),
  });
  const kept = (f: string, arguments_: fc.Arbitrary<Value>, applied: fc.Arbitrary<boolean | undefined>) =>
    fc
      .record({ ...common, f: fc.constant(f), argument: arguments_, applied })
      .map((plan) => ({ ...plan, result: plan.argument }));
  const pairs: fc.Arbitrary<Value> = fc.tuple(value, values);
  const never = fc.constant(undefined);
  const kinds = [reads, reads, kept(write, values, never), kept('cas', pairs, found)];
  if (model === 'kv') kinds.push(kept('delete', fc.constant(null), found));
  if (hasAppends) kinds.push(kept('append', values, never), kept('append', values, never));
  return fc.array(fc.oneof(...kinds), { maxLength: 6 });
}

/** Returns the sub-history that contains only `operations`. */
function partOf({ events }: History, operations: readonly Operation[]): History {
  const indexes = new Set(operations.flatMap(({ invoked, completed }) => [invoked, completed]));
  return new History(events.filter((_event, index) => indexes.has(index)));
}

/** The generated values, their prefixes, and some others. */
const STARTS: readonly Value[] = [
  null,
  1,
  2,
  3,
  4,
  '',
  'x',
  'y',
  'xy',
  'yx',
  'z',
  [],
  [1],
  [2],
  [1, 2],
  [2, 1],
  [9],
];

describe('checkLinearizability', () => {
  const cases: readonly (readonly [what: string, plans: fc.Arbitrary<Plan[]>, model: SequentialModel])[] = [
    ['registers', plansFor('register', fc.integer({ min: 1, max: 3 }), false), 'register'],
    ['key-value stores', plansFor('kv', fc.constantFrom('x', 'y'), false), 'kv'],
    ['string appends', plansFor('kv', fc.constantFrom('x', 'y', 'xy', 'yx'), true), 'kv'],
    ['list appends', plansFor('kv', fc.constantFrom<Value>(1, 2, [1], [1, 2], [2, 1], 'x'), true), 'kv'],
  ];
  for (const [what, plans, model] of cases) {
    it(`agrees with a brute-force search and reports a non-linearizable subset for ${what}`, async () => {
      let violated = 0;
      await fc.assert(
        fc.property(plans, (given) => {
          const history = historyOf(given);
          const { verdict, violations } = checkLinearizability(history, model);
          expect(verdict).to.equal(expectedVerdict(history, isLinearizable(history)));
          if (verdict === 'violated') {
            violated += 1;
            expect(checkLinearizability(partOf(history, violations[0]!.operations), model).verdict).to.equal(
              'violated',
            );
          }
        }),
        { numRuns: 3000 },
      );
      expect(violated).to.be.within(300, 2700);
    });

    it(`agrees with a brute-force search from an initial value, for ${what}`, async () => {
      await fc.assert(
        fc.property(plans, fc.constantFrom(...STARTS), (given, initial) => {
          const history = historyOf(given);
          expect(checkLinearizability(history, { name: model, initial }).verdict).to.equal(
            expectedVerdict(history, isLinearizable(history, [initial])),
          );
        }),
        { numRuns: 500 },
      );
    });

    it(`accepts a continued history exactly if some initial value explains it, for ${what}`, async () => {
      await fc.assert(
        fc.property(plans, (given) => {
          const history = historyOf(given);
          expect(checkContinuedHistory(history, model).verdict === 'ok').to.equal(
            expectedVerdict(history, isLinearizable(history, STARTS)) === 'ok',
          );
        }),
        { numRuns: 3000 },
      );
    });
  }
});
