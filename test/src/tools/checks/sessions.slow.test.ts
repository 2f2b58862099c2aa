import { expect } from 'chai';
import {
  checkSessions,
  type History,
  HistoryRecorder,
  type Operation,
  SESSION_GUARANTEES,
  type SessionGuarantee,
} from '../../../../src/tools/checks/index.ts';
import fc from '../../../fast-check.ts';
import { expectedVerdict, ordersOf } from './brute-force.ts';

interface Plan {
  readonly session: number;
  readonly key: string;
  readonly puts: boolean;
  readonly isUnknown: boolean;
  /**
   * Selects the value that a get returns, as a fraction of the values put so far. The lowest range selects no
   * value.
   */
  readonly seen: number;
}

const plans = fc.array(
  fc.record({
    session: fc.nat(2),
    key: fc.constantFrom('x', 'x', 'y'),
    puts: fc.nat(9).map((roll) => roll < 4),
    isUnknown: fc.nat(7).map((roll) => roll === 0),
    seen: fc.integer({ min: 0, max: 99 }).map((part) => part / 100),
  }),
  { minLength: 3, maxLength: 8 },
);

const PUT: Plan = { session: 0, key: 'x', puts: true, isUnknown: false, seen: 0 };
/** Plans a get that returns value `number` out of `count`. 0 means no value. */
const get = (number: number, count: number): Plan => ({
  ...PUT,
  puts: false,
  seen: (number + 0.5) / (count + 1),
});

/**
 * Cases that random generation rarely produces. Each violates two guarantees in combination, but neither
 * alone.
 */
const RARE: readonly (readonly Plan[])[] = [
  [PUT, PUT, get(1, 2)],
  [{ ...PUT, isUnknown: true }, PUT, { ...PUT, session: 1 }, get(3, 3), get(2, 3)],
  [{ ...PUT, isUnknown: true }, get(0, 1), get(1, 1), PUT, get(1, 2)],
];

function historyOf(given: readonly Plan[]): History {
  const recorder = new HistoryRecorder();
  const values: { readonly key: string; readonly value: number }[] = [];
  for (const { session, key, puts, isUnknown, seen } of given) {
    if (puts) {
      const value = values.push({ key, value: values.length + 1 });
      recorder.invoke({ process: session, f: 'put', key, value })(isUnknown ? 'info' : 'ok');
    } else {
      const known = [null, ...values.filter((put) => put.key === key).map(({ value }) => value)];
      recorder.invoke({ process: session, f: 'get', key })('ok', {
        value: known[Math.floor(seen * known.length)]!,
      });
    }
  }
  return recorder.history;
}

/** Maps each get to the puts that it saw. */
type Seen = ReadonlyMap<Operation, ReadonlySet<Operation>>;

/**
 * Returns whether some order of the puts and some views of the gets satisfy the guarantees and explain the
 * results.
 */
function isExplained({ operations }: History, guarantees: readonly SessionGuarantee[]): boolean {
  const puts = operations.filter(({ f }) => f === 'put');
  const gets = operations.filter(({ f }) => f === 'get');
  const rules = guarantees.map((guarantee) => RULES[guarantee]);
  for (const order of ordersOf(puts, () => true)) {
    const position = (put: Operation) => order.indexOf(put);
    const search = (seen: Seen): boolean => {
      if (!rules.every((rule) => rule(operations, seen, position))) return false;
      const get = gets[seen.size];
      if (get === undefined) return true;
      return subsetsOf(puts).some((view) => {
        const ofKey = view.filter(({ key }) => key === get.key).sort((a, b) => position(a) - position(b));
        return (
          (ofKey.at(-1)?.argument ?? null) === get.result && search(new Map([...seen, [get, new Set(view)]]))
        );
      });
    };
    if (search(new Map())) return true;
  }
  return false;
}

function subsetsOf<Item>(items: readonly Item[]): Item[][] {
  return Array.from({ length: 2 ** items.length }, (_, subset) =>
    items.filter((_item, position) => (subset >> position) & 1),
  );
}

type Rule = (operations: readonly Operation[], seen: Seen, position: (put: Operation) => number) => boolean;

function isBefore(a: Operation, b: Operation): boolean {
  return a.process === b.process && a.invoked < b.invoked;
}

/**
 * Returns whether every view that contains `second` contains `first`, and, if they share a key, `second` is
 * ordered later.
 */
function isWith(
  first: Operation,
  second: Operation,
  seen: Seen,
  position: (put: Operation) => number,
): boolean {
  return (
    [...seen.values()].every((view) => !view.has(second) || view.has(first)) &&
    (first.key !== second.key || first === second || position(first) < position(second))
  );
}

/** The guarantees as defined by Terry et al. (1994). */
const RULES: Readonly<Record<SessionGuarantee, Rule>> = {
  'read your writes': (operations, seen) =>
    [...seen].every(([get, view]) =>
      operations.every(
        (put) => put.f !== 'put' || put.outcome !== 'ok' || !isBefore(put, get) || view.has(put),
      ),
    ),
  'monotonic reads': (_operations, seen) =>
    [...seen].every(([later, view]) =>
      [...seen].every(([get, before]) => !isBefore(get, later) || [...before].every((put) => view.has(put))),
    ),
  'monotonic writes': (operations, seen, position) =>
    operations.every(
      (second) =>
        second.f !== 'put' ||
        operations.every(
          (first) =>
            first.f !== 'put' ||
            first.outcome !== 'ok' ||
            !isBefore(first, second) ||
            isWith(first, second, seen, position),
        ),
    ),
  'writes follow reads': (operations, seen, position) =>
    operations.every(
      (second) =>
        second.f !== 'put' ||
        [...seen].every(
          ([get, view]) =>
            !isBefore(get, second) || [...view].every((first) => isWith(first, second, seen, position)),
        ),
    ),
};

/** Returns the minimal sets of guarantees that cannot all hold. */
function brokenSets(history: History): SessionGuarantee[][] {
  const least: SessionGuarantee[][] = [];
  for (const guarantees of subsetsOf(SESSION_GUARANTEES).sort((a, b) => a.length - b.length)) {
    const isKnown = least.some((known) => known.every((guarantee) => guarantees.includes(guarantee)));
    if (!isKnown && !isExplained(history, guarantees)) least.push(guarantees);
  }
  return least;
}

describe('checkSessions', () => {
  it('agrees with a brute-force search over all put orders and get views', async () => {
    const found = new Set<string>();
    await fc.assert(
      fc.property(plans, (given) => {
        const history = historyOf(given);
        const { verdict, violations } = checkSessions(history);
        const names = violations.map(({ guarantees }) => guarantees.join(' or '));
        expect(names).to.have.members(brokenSets(history).map((guarantees) => guarantees.join(' or ')));
        expect(verdict).to.equal(expectedVerdict(history, names.length === 0));
        for (const name of names) found.add(name);
        for (const { operations } of violations) expect(operations).to.not.have.length(0);
      }),
      { numRuns: 1000, examples: RARE.map((given) => [[...given]]) },
    );
    expect(found.size).to.be.greaterThan(4);
  });

  it('reports no violation with siblings enabled that would not also exist with totally ordered puts', async () => {
    let broken = 0;
    await fc.assert(
      fc.property(plans, (given) => {
        const history = historyOf(given);
        const { verdict, violations } = checkSessions(history, undefined, { siblings: true });
        if (verdict !== 'violated') return;
        broken += 1;
        const all = brokenSets(history).map((guarantees) => guarantees.join(' or '));
        for (const { guarantees } of violations)
          expect(
            all.some((known) => known.split(' or ').every((one) => guarantees.some((name) => name === one))),
          ).to.equal(true);
      }),
      { numRuns: 500 },
    );
    expect(broken).to.be.above(50);
  });

  describe('with the perKey option', () => {
    type Step = readonly [session: string, f: 'put' | 'get', key: string, value: number | null];
    const recorded = (steps: readonly Step[]) => {
      const recorder = new HistoryRecorder();
      for (const [process, f, key, value] of steps)
        recorder.invoke({ process, f, key, value: f === 'put' ? value : null })('ok', { value });
      return recorder.history;
    };
    const PER_KEY = { perKey: true };
    const ACROSS_KEYS: readonly Step[] = [
      ['a', 'put', 'x', 1],
      ['a', 'put', 'y', 2],
      ['b', 'get', 'y', 2],
      ['b', 'get', 'x', null],
    ];
    const RETURNING: readonly Step[] = [
      ['a', 'put', 'z', 1],
      ['b', 'put', 'z', 2],
      ['c', 'get', 'z', 1],
      ['c', 'get', 'z', 2],
      ['c', 'get', 'z', 1],
    ];

    for (const siblings of [false, true])
      it(`agrees with separate checks of each key's history, ${siblings ? 'with' : 'without'} siblings`, async () => {
        const verdicts = new Set<string>();
        await fc.assert(
          fc.property(plans, plans, (first, second) => {
            const given = [...first, ...second];
            const history = historyOf(given);
            const separate = ['x', 'y'].flatMap((key) => {
              const ofKey = historyOf(given.filter((plan) => plan.key === key));
              return checkSessions(ofKey, undefined, { siblings }).violations.map(
                (found) => found.guarantees,
              );
            });
            const minimal = separate.filter(
              (set) =>
                !separate.some(
                  (other) => other.length < set.length && other.every((one) => set.includes(one)),
                ),
            );
            const { verdict, violations } = checkSessions(history, undefined, { siblings, perKey: true });
            expect(verdict).to.equal(expectedVerdict(history, separate.length === 0));
            expect(violations.map(({ name }) => name)).to.have.members([
              ...new Set(minimal.map((set) => set.join(' or '))),
            ]);
            for (const { operations } of violations)
              expect(history.operations).to.include.members(operations);
            verdicts.add(verdict);
          }),
          {
            numRuns: 1000,
            examples: [
              [
                [PUT, { ...PUT, key: 'y' }],
                [
                  { ...get(1, 1), session: 1, key: 'y' },
                  { ...get(0, 1), session: 1 },
                ],
              ],
            ],
          },
        );
        expect([...verdicts]).to.include.members(['ok', 'violated']);
      });

    it('rejects a session that reads a value, another value and the first again, unless siblings is set too', () => {
      const history = recorded(RETURNING);
      const { violations } = checkSessions(history, undefined, PER_KEY);
      expect(violations.map(({ name }) => name)).to.deep.equal(['monotonic reads']);
      expect(checkSessions(history, undefined, { ...PER_KEY, siblings: true }).verdict).to.equal('ok');
    });

    it("accepts a session that sees another session's put but not its earlier put to another key", () => {
      const history = recorded(ACROSS_KEYS);
      expect(checkSessions(history).verdict).to.equal('violated');
      expect(checkSessions(history, undefined, PER_KEY).verdict).to.equal('ok');
    });

    it('reports the processes and lines of the original history', () => {
      const history = recorded([...ACROSS_KEYS, ['b', 'put', 'y', 3], ['b', 'get', 'y', null]]);
      const [violation] = checkSessions(history, undefined, PER_KEY).violations;
      expect(violation?.drawing).to.include('process b ran put "y" 3 (line 9) before get "y" nil (line 11)');
    });

    it('reports the first read of a value that was never written, whichever key it has', () => {
      const history = recorded([
        ['a', 'put', 'x', 1],
        ['a', 'get', 'y', 7],
        ['a', 'get', 'x', 8],
      ]);
      const { violations } = checkSessions(history, undefined, PER_KEY);
      expect(violations).to.have.length(1);
      expect(violations[0]).to.deep.include({ name: 'garbage read', operations: [history.operations[1]] });
    });

    it('applies the memory limit to each key, and still checks the keys that fit', () => {
      const puts = (keys: number) =>
        Array.from({ length: 30_000 }, (_, value): Step => ['a', 'put', `k${value % keys}`, value]);
      const spread = recorded(puts(1000));
      expect(checkSessions(spread).verdict).to.equal('unknown');
      expect(checkSessions(spread, undefined, PER_KEY).verdict).to.equal('ok');
      expect(checkSessions(recorded([...puts(1), ...ACROSS_KEYS]), undefined, PER_KEY).verdict).to.equal(
        'unknown',
      );
      expect(checkSessions(recorded([...puts(1), ...RETURNING]), undefined, PER_KEY).verdict).to.equal(
        'violated',
      );
    });
  });

  describe('with the siblings option', () => {
    const recorded = (
      ...steps: readonly (readonly [session: string, f: 'put' | 'get', value: number | null])[]
    ) => {
      const recorder = new HistoryRecorder();
      for (const [process, f, value] of steps) {
        const end = recorder.invoke({ process, f, key: 'x', value: f === 'put' ? value : null });
        end('ok', { value });
      }
      return recorder.history;
    };

    it('accepts reads of concurrent puts that no total order explains', () => {
      // 1 is written on the highest server, 2 on the middle one, and 3, which supersedes 1, on the lowest.
      const history = recorded(
        ['a', 'put', 1],
        ['b', 'put', 2],
        ['b', 'get', 1],
        ['a', 'put', 3],
        ['a', 'get', 2],
      );
      expect(checkSessions(history).verdict).to.equal('violated');
      expect(checkSessions(history, undefined, { siblings: true }).verdict).to.equal('ok');
    });

    for (const [guarantees, history] of [
      ['read your writes', recorded(['a', 'put', 1], ['a', 'put', 2], ['a', 'get', 1])],
      ['monotonic reads', recorded(['a', 'put', 1], ['a', 'put', 2], ['b', 'get', 2], ['b', 'get', 1])],
      [
        'writes follow reads',
        recorded(['a', 'put', 1], ['b', 'get', 1], ['b', 'put', 2], ['c', 'get', 2], ['c', 'get', 1]),
      ],
      ['read your writes', recorded(['a', 'put', 1], ['a', 'get', null])],
    ] as const) {
      it(`detects a violation of ${guarantees}`, () => {
        const { violations } = checkSessions(history, undefined, { siblings: true });
        expect(violations.flatMap((violation) => violation.guarantees)).to.include(guarantees);
        expect(violations[0]?.drawing).to.match(/but get .* (returned|found nothing)/);
      });
    }
  });
});
