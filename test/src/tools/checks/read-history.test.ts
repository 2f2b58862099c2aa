import { expect } from 'chai';
import {
  BadHistoryError,
  checkLinearizability,
  checkSerializability,
  checkSessions,
  type History,
  type HistoryEvent,
  HistoryRecorder,
  Keyword,
  type Outcome,
  readEdnLines,
  readHistory,
  readJsonLines,
  type Value,
  writeEdnLines,
  writeJsonLines,
} from '../../../../src/tools/checks/index.ts';
import fc from '../../../fast-check.ts';

const PUT = '{:process 0, :type :invoke, :f :put, :key "x", :value "1"}';
const PUT_OK = '{:process 0, :type :ok, :f :put, :key "x", :value "1"}';

const scalars: fc.Arbitrary<Value> = fc.oneof(
  fc.constantFrom(null, true, false),
  fc.integer(),
  fc.string({ unit: 'binary' }),
);
const values: fc.Arbitrary<Value> = fc.oneof(scalars, fc.array(scalars, { maxLength: 3 }));

/** Generates recorded histories in which each operation has its own process. */
const histories: fc.Arbitrary<readonly HistoryEvent[]> = fc
  .array(
    fc.record({
      f: fc.constantFrom('get', 'put', 'cas'),
      key: fc.option(scalars, { nil: undefined }),
      value: values,
      outcome: fc.constantFrom<Outcome | undefined>('ok', 'fail', 'info', undefined),
      result: values,
      applied: fc.constantFrom(true, false, undefined),
    }),
    { maxLength: 8 },
  )
  .map((plans) => {
    const recorder = new HistoryRecorder();
    for (const [process, { f, key, value, outcome, result, applied }] of plans.entries()) {
      const end = recorder.invoke({
        process,
        value,
        // Use `cas` when there is no key: for `get` and `put`, a pair would be parsed as a key and a value.
        ...(key === undefined || key === null ? { f: 'cas' } : { f, key }),
      });
      if (outcome !== undefined)
        end(outcome, { value: result, ...(applied === undefined ? {} : { applied }) });
    }
    return recorder.history.events;
  });

describe('reading and writing histories', () => {
  it('round-trips a history through EDN and JSON lines', async () => {
    await fc.assert(
      fc.property(histories, (events) => {
        expect(readEdnLines('a.edn', writeEdnLines(events)).events).to.deep.equal(events);
        expect(readJsonLines('a.jsonl', writeJsonLines(events)).events).to.deep.equal(events);
      }),
    );
  });

  it('records plain objects, sets and maps regardless of their order', () => {
    const recorder = new HistoryRecorder();
    const value = { b: new Set([2, 1]), a: new Map([[1, { c: null }]]), d: undefined };
    recorder.invoke({ process: 0, f: 'write', value });
    expect(writeEdnLines(recorder.history.events)).to.include(':value {"a" {1 {"c" nil}}, "b" #{1 2}}');
  });

  it("writes one event per line in Jepsen's format", () => {
    const recorder = new HistoryRecorder();
    recorder.invoke({ process: 0, f: 'put', key: 'x', value: '1' })('ok');
    recorder.invoke({ process: 'b', f: 'delete', key: 'x' })('ok', { applied: false });
    const { events } = recorder.history;
    expect(writeEdnLines(events).split('\n')).to.deep.equal([
      PUT,
      PUT_OK,
      '{:process "b", :type :invoke, :f :delete, :key "x", :value nil}',
      '{:process "b", :type :ok, :f :delete, :key "x", :value nil, :applied false}',
      '',
    ]);
    expect(writeJsonLines(events).split('\n')[0]).to.equal(
      '{"process":0,"type":"invoke","f":"put","key":"x","value":"1"}',
    );
  });

  it('ignores extra fields, tags and nemesis events in Jepsen output', () => {
    const { operations } = readHistory(
      'history.edn',
      [
        '#jepsen.history.Op{:index 0, :time 3291485317000000000000, :type :invoke, :process 0, :f :read, :value nil}',
        '{:type :info, :process :nemesis, :f :start-partition, :value {"n1" #{"n2" "n3"}}}',
        '',
        '; a comment',
        '{:type :ok, :process 0, :f :read, :value 3, :error [:none "x"]}',
      ].join('\r\n'),
    );
    expect(operations).to.have.length(1);
    expect(operations[0]).to.include({ f: 'read', result: 3, outcome: 'ok' });
  });

  it('detects JSON lines from the first line and parses transactions in them', () => {
    const lines = [
      '{"process":0,"type":"invoke","f":"txn","value":[["append","x",1],["r","x",null]]}',
      '{"process":0,"type":"ok","f":"txn","value":[["append","x",1],["r","x",[1]]]}',
    ];
    expect(checkSerializability(readHistory('a', lines.join('\n'))).verdict).to.equal('ok');
  });

  it('distinguishes a keyword from a string', () => {
    const history = readEdnLines('a', '{:process 0, :type :invoke, :f :put, :key :x, :value ":x"}');
    expect(history.operations[0]!.key).to.deep.equal(new Keyword('x'));
    expect(history.operations[0]!.argument).to.equal(':x');
  });

  it('leaves a history without a success undecided in every checker', () => {
    const unsuccessful = (f: string, value: string) =>
      ['invoke', 'fail', 'invoke', 'info']
        .map(
          (type, index) =>
            `{:process 0, :type :${type}, :f :${f}, :key :x, :value ${value.replace('N', String(index >> 1))}}`,
        )
        .join('\n');
    const anything = { initial: 0, step: () => ({ state: 0 }) };
    for (const [puts, transactions] of [
      ['', '; nothing\n'],
      [unsuccessful('put', 'N'), unsuccessful('txn', '[[:w :x N]]')],
    ])
      for (const findings of [
        checkLinearizability(readHistory('a', puts!), 'kv'),
        checkLinearizability(readHistory('a', puts!), anything),
        checkSessions(readHistory('a', puts!)),
        checkSerializability(readHistory('a', transactions!)),
      ])
        expect(findings).to.deep.equal({
          verdict: 'unknown',
          violations: [],
          reason: 'no operation succeeded',
        });
  });

  it('has no verdict if its only successful transaction is empty', () => {
    const text = ['invoke', 'ok']
      .map((type) => `{:process 0, :type :${type}, :f :txn, :value []}`)
      .join('\n');
    expect(checkSerializability(readHistory('a.edn', text)).verdict).to.equal('unknown');
  });
});

const asKv = (history: History) => checkLinearizability(history, 'kv');
const asRegister = (history: History) => checkLinearizability(history, 'register');
const asTransactions = (history: History) => checkSerializability(history);
const asSessions = (history: History) => checkSessions(history);

describe('malformed histories', () => {
  const invalid: readonly (readonly [
    what: string,
    lines: readonly string[],
    message: RegExp,
    check?: (history: History) => unknown,
  ])[] = [
    ['invalid EDN', [PUT, '{:process 0, :type'], /^h:2: column 1: missing closing \}$/],
    [
      'invalid JSON',
      ['{"process":0,"type":"invoke","f":"get","value":null}', '{"process":0,'],
      /^h:2: column 1: missing closing }/,
    ],
    ['an empty event map', ['[{} 2 3]'], /^h:1: :process must be/],
    ['an EDN event that is not a map', [PUT, '[1 2 3]'], /^h:2: an event must be a map .*, not 1$/],
    [
      'a JSON event that is not an object',
      ['{"process":0,"type":"invoke","f":"get"}', '[1]'],
      /^h:2: an event must be an object .*, not 1$/,
    ],
    [
      'an unknown file format',
      ['', 'Dear reader'],
      /^h:1: unknown history format\. Expected EDN, JSON or a Jepsen log, but the file starts with "Dear reader"$/,
    ],
    ['a missing :process', ['{:type :invoke, :f :get, :value nil}'], /^h:1: :process must be/],
    [
      'a fractional :process',
      ['{:process 1.5, :type :invoke, :f :get, :value nil}'],
      /^h:1: :process must be/,
    ],
    [
      'an unknown :type',
      ['{:process 0, :type :begin, :f :get, :value nil}'],
      /^h:1: :type must be one of :invoke, :ok, :fail, :info/,
    ],
    ['a missing :f', ['{:process 0, :type :invoke, :value nil}'], /^h:1: :f is required/],
    ['a numeric :f', ['{:process 0, :type :invoke, :f 7}'], /^h:1: :f must be a name .*, not 7/],
    [
      'a non-boolean :applied',
      ['{:process 0, :type :ok, :f :cas, :value [1 2], :applied 1}'],
      /^h:1: :applied must be true or false/,
    ],
    [
      'a completion without an invocation',
      [PUT_OK],
      /^h:1: process 0 completes :put \(:ok\) without an invocation/,
    ],
    [
      'a duplicate completion',
      [PUT, PUT_OK, '', PUT_OK],
      /^h:4: process 0 completes :put \(:ok\) without an invocation/,
    ],
    [
      'two concurrent operations of one process',
      [PUT, PUT],
      /^h:2: process 0 invokes :put, but is still running :put of "x", invoked on line 1/,
    ],
    [
      'a completion of a different operation',
      [PUT, '{:process 0, :type :ok, :f :get, :key "x", :value "1"}'],
      /^h:2: process 0 completes :get of "x", but is running :put of "x", invoked on line 1/,
    ],
    [
      'a completion with a different key',
      [PUT, '{:process 0, :type :ok, :f :put, :key "y", :value "1"}'],
      /^h:2: process 0 completes :put of "y", but is running :put of "x"/,
    ],
    [
      'a put that completes with a different value',
      [PUT, '{:process 0, :type :ok, :f :put, :key "x", :value "2"}'],
      /^h:2: :put completed with "2", but was invoked with "1" on line 1/,
      asKv,
    ],
    [
      'an operation that the model does not support',
      [PUT],
      /^h:1: the register model does not support :put\. Use one of :read, :write, :cas/,
      asRegister,
    ],
    [
      'a get without a key',
      ['{:process 0, :type :invoke, :f :get, :value nil}'],
      /^h:1: :get requires a :key in the kv model/,
      asKv,
    ],
    [
      'a cas with only one value',
      ['{:process 0, :type :invoke, :f :cas, :value [1]}'],
      /^h:1: the value of :cas must be \[old new\], not \[1\]/,
      asRegister,
    ],
    [
      'a put in the transactions model',
      [PUT],
      /^h:1: the transactions model does not support :put\. Use :txn/,
      asTransactions,
    ],
    [
      'a transaction without steps',
      ['{:process 0, :type :invoke, :f :txn, :value nil}'],
      /^h:1: the value of :txn must be a list of steps/,
      asTransactions,
    ],
    [
      'an unknown transaction step',
      ['{:process 0, :type :invoke, :f :txn, :value [[:add :x 1]]}'],
      /^h:1: \[:add :x 1\] is not a valid step/,
      asTransactions,
    ],
    [
      'a transaction that writes nil',
      ['{:process 0, :type :invoke, :f :txn, :value [[:w :x nil]]}'],
      /^h:1: \[:w :x nil\]: nil cannot be written/,
      asTransactions,
    ],
    [
      'a transaction that completes with different steps',
      [
        '{:process 0, :type :invoke, :f :txn, :value [[:w :x 1]]}',
        '{:process 0, :type :ok, :f :txn, :value [[:w :x 2]]}',
      ],
      /^h:2: the transaction completed with different steps than it was invoked with on line 1/,
      asTransactions,
    ],
    [
      'a value written twice',
      [
        '{:process 0, :type :invoke, :f :txn, :value [[:w :x 1]]}',
        '{:process 1, :type :invoke, :f :txn, :value [[:w :x 1]]}',
      ],
      /^h:2: 1 was already written to :x on line 1/,
      asTransactions,
    ],
    [
      'a key used as both a register and a list',
      [
        '{:process 0, :type :invoke, :f :txn, :value [[:w :x 1]]}',
        '{:process 1, :type :invoke, :f :txn, :value [[:append :x 2]]}',
      ],
      /^h:2: :x is used with both :append and :w/,
      asTransactions,
    ],
    [
      'an append in the sessions model',
      ['{:process 0, :type :invoke, :f :append, :key "x", :value "1"}'],
      /^h:1: the sessions model does not support :append\. Use :get or :put/,
      asSessions,
    ],
    [
      'a get without a key in the sessions model',
      ['{:process 0, :type :invoke, :f :get, :value nil}'],
      /^h:1: :get requires a :key in the sessions model/,
      asSessions,
    ],
    [
      'a put of nil in the sessions model',
      ['{:process 0, :type :invoke, :f :put, :key "x", :value nil}'],
      /^h:1: nil cannot be written/,
      asSessions,
    ],
    ['a value put twice', [PUT, PUT_OK, PUT], /^h:3: "1" was already written to "x" on line 1/, asSessions],
    [
      'a put that completes with a different value in the sessions model',
      [PUT, '{:process 0, :type :ok, :f :put, :key "x", :value "2"}'],
      /^h:2: :put completed with "2", but was invoked with "1"/,
      asSessions,
    ],
  ];
  for (const [what, lines, message, check = () => {}] of invalid) {
    it(`reports the file and line of ${what}`, () => {
      expect(() => check(readHistory('h', lines.join('\n')))).to.throw(BadHistoryError, message);
    });
  }

  it('reports the event number as the line if the history has no source file', () => {
    const recorder = new HistoryRecorder();
    recorder.invoke({ process: 0, f: 'get', key: 'x' });
    recorder.invoke({ process: 0, f: 'get', key: 'x' });
    expect(() => recorder.history).to.throw(BadHistoryError, /^history:2: process 0 invokes :get/);
  });
});
