import { expect } from 'chai';
import {
  type CustomModel,
  checkLinearizability,
  type EndCall,
  HistoryRecorder,
  readHistory,
} from '../../../../src/tools/checks/index.ts';
import { checkContinuedHistory } from '../../../../src/tools/checks/linearizability/linearizability.ts';
import fc from '../../../fast-check.ts';

const register: CustomModel = {
  initial: null,
  step(state, { f, value }) {
    if (f === 'read') return { state, value: state };
    if (f === 'write') return { state: value };
    return state === value[0] ? { state: value[1], applied: true } : { state, applied: false };
  },
};

const queue: CustomModel<unknown[]> = {
  initial: [],
  step(items, { f, value }) {
    if (f === 'enqueue') return { state: [...items, value] };
    // The checker passes a copy, so a model may change it.
    const first = items.shift();
    return { state: items, value: first };
  },
};

const lock: CustomModel<boolean> = {
  initial: false,
  step: (isHeld, { f }) => (isHeld === (f === 'acquire') ? undefined : { state: !isHeld }),
};

/** Returns a history of operations that do not overlap. */
function inTurn(...calls: readonly (readonly [f: string, value?: unknown, result?: unknown])[]) {
  const recorder = new HistoryRecorder();
  for (const [f, value, result] of calls)
    recorder.invoke({ process: 0, f, value: value as object })(result === 'info' ? 'info' : 'ok', {
      value: result as object,
    });
  return recorder.history;
}

describe('a custom model', () => {
  it('agrees with the built-in register on random histories', async () => {
    const value = fc.integer({ min: 1, max: 2 });
    const event = fc.record({
      process: fc.nat(2),
      f: fc.constantFrom('read', 'write', 'cas'),
      values: fc.tuple(value, value),
      outcome: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'fail', 'info'),
      applied: fc.boolean(),
    });
    const verdicts = new Set<string>();
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 16, size: 'max' }), (events) => {
        const recorder = new HistoryRecorder();
        const open = new Map<number, { readonly f: string; readonly end: EndCall }>();
        for (const [index, { process, f, values, outcome, applied }] of events.entries()) {
          const call = open.get(process);
          open.delete(process);
          if (call !== undefined) call.end(outcome, { read: { value: values[0] }, cas: { applied } }[call.f]);
          else
            open.set(process, {
              f,
              end: recorder.invoke({
                process: index,
                f,
                value: { write: values[0], cas: values }[f as string] ?? null,
              }),
            });
        }
        const { verdict } = checkLinearizability(recorder.history, register);
        verdicts.add(verdict);
        expect(verdict).to.equal(checkLinearizability(recorder.history, 'register').verdict);
      }),
      { numRuns: 500 },
    );
    expect([...verdicts]).to.have.members(['ok', 'violated', 'unknown']);
  });

  it('checks the order of a queue, and reports the first result that it cannot explain', () => {
    const filled = Array.from({ length: 20 }, (_, id) => ['enqueue', { id }] as const);
    expect(checkLinearizability(inTurn(...filled, ['dequeue', null, { id: 0 }]), queue).verdict).to.equal(
      'ok',
    );
    const [anomaly] = checkLinearizability(
      inTurn(...filled, ['dequeue', null, { id: 1 }], ...filled),
      queue,
    ).violations;
    expect(anomaly!.operations.at(-1)).to.include({ f: 'dequeue' });
    expect(anomaly!.drawing).to.include('and of the 13 before them').and.include('dequeue → {"id" 1}');
  });

  it('lets an operation wait, and one with an unknown outcome take effect or not', () => {
    const verdictOf = (...calls: Parameters<typeof inTurn>) =>
      checkLinearizability(inTurn(...calls), lock).verdict;
    expect(verdictOf(['acquire'], ['release'], ['acquire'])).to.equal('ok');
    expect(verdictOf(['acquire'], ['acquire'])).to.equal('violated');
    expect(verdictOf(['acquire'], ['release', null, 'info'], ['acquire'])).to.equal('ok');
    expect(verdictOf(['acquire'], ['release', null, 'info'], ['release'])).to.equal('ok');
  });

  it('sees a result of undefined as null, and not as the argument', () => {
    const swap: CustomModel = { initial: null, step: (state, { value }) => ({ state: value, value: state }) };
    expect(checkLinearizability(inTurn(['swap', 5], ['swap', 6, 5]), swap).verdict).to.equal('ok');
  });

  it('may have several outcomes', () => {
    const bag: CustomModel<number[]> = {
      initial: [1, 2],
      step: (items) => items.map((item) => ({ state: items.filter((other) => other !== item), value: item })),
    };
    expect(checkLinearizability(inTurn(['take', null, 2], ['take', null, 1]), bag).verdict).to.equal('ok');
    expect(checkLinearizability(inTurn(['take', null, 2], ['take', null, 2]), bag).verdict).to.equal(
      'violated',
    );
  });

  it('treats each key as a separate object, and a keyword as its name', () => {
    const event = (type: string, f: string, key: string, value: string) =>
      `{:process 0, :type :${type}, :f :${f}, :key ${key}, :value ${value}}`;
    const lines = [
      ...['invoke', 'ok'].map((type) => event(type, 'enqueue', '1', ':a')),
      ...['invoke', 'ok'].map((type) => event(type, 'dequeue', '2', 'nil')),
      event('invoke', 'dequeue', '1', 'nil'),
      event('ok', 'dequeue', '1', ':a'),
    ];
    expect(checkLinearizability(readHistory('file', lines.join('\n')), queue).verdict).to.equal('ok');
  });

  const collections: Record<
    string,
    readonly [make: (keys: string[]) => unknown, keysOf: (state: never) => string[]]
  > = {
    'a Map': [(keys) => new Map(keys.map((key) => [key, 1])), (state: Map<string, 1>) => [...state.keys()]],
    'a Set': [(keys) => new Set(keys), (state: Set<string>) => [...state]],
    'an object': [(keys) => Object.fromEntries(keys.map((key) => [key, 1])), Object.keys],
  };
  for (const [what, [make, keysOf]] of Object.entries(collections))
    it(`may keep an order in ${what}`, () => {
      const cache: CustomModel = {
        initial: [make([])],
        step([state], { f, value }) {
          const keys = keysOf(state as never).filter((key) => key !== value);
          return f === 'use' ? { state: [make([...keys, value])] } : { state: [state], value: keys[0] };
        },
      };
      const verdictOf = (oldest: string) =>
        checkLinearizability(
          inTurn(['use', 'a'], ['use', 'b'], ['use', 'a'], ['oldest', null, oldest]),
          cache,
        ).verdict;
      expect(['b', 'a'].map(verdictOf)).to.deep.equal(['ok', 'violated']);
    });

  /** Enqueues two values, and dequeues one. */
  const dequeued = (first: string, second: string, result: string) => {
    const calls = [
      ['enqueue', first],
      ['enqueue', second],
      ['dequeue', result],
    ];
    const lines = calls.flatMap(([f, value]) =>
      ['invoke', 'ok'].map((type) => `{:process 0, :type :${type}, :f :${f}, :value ${value}}`),
    );
    return checkLinearizability(readHistory('h', lines.join('\n'), { independent: false }), queue).verdict;
  };
  for (const [one, other] of [
    [':a', '"a"'],
    ['a', '"a"'],
    [':a', 'a'],
    ['{:a 1}', '{"a" 1}'],
    ['#t [1]', '[1]'],
    ['#{1}', '[1]'],
  ] as const)
    it(`distinguishes ${one} from ${other}`, () => {
      expect([
        dequeued(one, other, one),
        dequeued(one, '":a"', other),
        dequeued(other, 'nil', one),
      ]).to.deep.equal(['ok', 'violated', 'violated']);
    });

  it('receives 1.0 as a number, unless the history also has 1', () => {
    expect(dequeued('1.0', '2', '1.0')).to.equal('ok');
    expect(() => dequeued('1.0', '2', '1')).to.throw('h:5: 1 differs from 1.0 on line 1');
  });

  it('cannot blame a system that was in use before', () => {
    expect(checkContinuedHistory(inTurn(['release']), lock).verdict).to.equal('unknown');
  });

  it('is rejected if it is incomplete, or returns a bare state', () => {
    expect(() => checkLinearizability(inTurn(['add']), { initial: 0 } as CustomModel)).to.throw('model.step');
    const bare = { initial: 0, step: (count: number) => count + 1 } as unknown as CustomModel;
    expect(() => checkLinearizability(inTurn(['add']), bare)).to.throw(
      'the model has a mistake in its step for "add"',
    );
  });
});
