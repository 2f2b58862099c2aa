import { expect } from 'chai';
import {
  BadHistoryError,
  checkLinearizability,
  checkSerializability,
  checkSessions,
  Keyword,
  readHistory,
} from '../../../../src/tools/checks/index.ts';

const events = (read: string, write = read) => [
  `{:process 0, :type :invoke, :f :write, :value ${write}}`,
  `{:process 0, :type :ok, :f :write, :value ${write}}`,
  '{:process 1, :type :invoke, :f :read, :value nil}',
  `{:process 1, :type :ok, :f :read, :value ${read}}`,
];

function verdictOf(text: string): string {
  return checkLinearizability(readHistory('h', text), 'register').verdict;
}

/** Returns the same events as JSON objects. */
const json = (read: number) =>
  [
    { process: 0, type: 'invoke', f: 'write', value: 3 },
    { process: 0, type: 'ok', f: 'write', value: 3 },
    { process: 1, type: 'invoke', f: 'read', value: null },
    { process: 1, type: 'ok', f: 'read', value: read },
  ] as const;

describe('history file formats', () => {
  const forms: readonly (readonly [what: string, write: (read: number) => string])[] = [
    ['one event per line', (read) => events(String(read), '3').join('\n')],
    ['all events on one line', (read) => events(String(read), '3').join(' ')],
    ['a vector', (read) => `[${events(String(read), '3').join('\n ')}]`],
    [
      'a list of tagged events',
      (read) => `(#jepsen.history.Op${events(String(read), '3').join('\n #x/Op ')})`,
    ],
    ['a tagged vector', (read) => `#jepsen.history.DenseHistory [${events(String(read), '3').join('\n')}]`],
    ['multi-line events', (read) => events(String(read), '3').join('\n').replaceAll(', ', ',\n  ')],
    [
      'EDN with string keys',
      (read) =>
        events(String(read), '3')
          .join('\n')
          .replace(/:(process|type)/g, '"$1"'),
    ],
    [
      'JSON lines',
      (read) =>
        json(read)
          .map((event) => JSON.stringify(event))
          .join('\n'),
    ],
    ['a JSON array', (read) => JSON.stringify(json(read))],
    ['a multi-line JSON array', (read) => JSON.stringify(json(read), null, 2)],
    [
      'multi-line JSON objects',
      (read) =>
        json(read)
          .map((event) => JSON.stringify(event, null, 2))
          .join('\n'),
    ],
    [
      'a Jepsen log',
      (read) =>
        [
          'INFO  jepsen.core - Worker 0 starting',
          'INFO  jepsen.util - 0\t:invoke\t:write\t3',
          'INFO  jepsen.util - :nemesis\t:info\t:start\t"Cut off {:n1 #{:n2}}"',
          'INFO  jepsen.util - 0\t:ok\t:write\t3',
          'INFO  jepsen.util - 2\t:invoke\t:write\t4',
          'INFO  jepsen.util - 2\t:fail\t:write\t4\tjava.net.ConnectException: [refused',
          'WARN  jepsen.core - Process 5 indeterminate',
          '2026-02-26 23:39:01,300{GMT}\tINFO\t[jepsen worker 1] jepsen.util: 1\t:invoke\t:read\tnil',
          `control | INFO [2026-03-01 00:02:11,276] jepsen worker 1 - jepsen.print 1  :ok  :read  ${read}  :late`,
          '',
        ].join('\n'),
    ],
    [
      'columns',
      (read) => `0\t:invoke\t:write\t3\n0\t:ok\t:write\t3\n1\t:invoke\t:read\n1\t:ok\t:read\t${read}`,
    ],
  ];
  for (const [what, write] of forms) {
    for (const [how, change] of [
      ['', (text: string) => text],
      [
        ', with a BOM and CRLF line endings',
        (text: string) => `\uFEFF${text.replaceAll('\n', '\r\n')}\r\n\r\n`,
      ],
      [', with CR line endings', (text: string) => text.replaceAll('\n', '\r')],
    ] as const) {
      it(`gives the correct verdicts for a history written as ${what}${how}`, () => {
        expect(verdictOf(change(write(3)))).to.equal('ok');
        expect(verdictOf(change(write(4)))).to.equal('violated');
      });
    }
  }

  it('reports the line on which each event starts', () => {
    const { operations } = readHistory('h', `; two\n[${events('3').join('\n').replaceAll(', ', ',\n')}]`);
    expect(operations).to.have.length(2);
    const history = readHistory('h', `; two\n[${events('3').join('\n').replaceAll(', ', ',\n')}]`);
    expect(history.operations.map(({ invoked }) => history.lineOf(invoked))).to.deep.equal([2, 10]);
    const log = readHistory('h', 'x\n\n0 :invoke :read nil\r\n\n 0 :ok :read 1');
    expect([0, 1].map((index) => log.lineOf(index))).to.deep.equal([3, 5]);
  });
});

describe('values in a history', () => {
  const same: readonly (readonly [written: string, read: string])[] = [
    ['#{3 5}', '#{5 3}'],
    ['#{#{1 2} [3]}', '#{[3] #{2 1}}'],
    ['{:a 1, :b #{2 3}}', '{:b #{3 2}, :a 1}'],
    ['[1 2]', '(1 2)'],
    ['12345678901234567890', '12345678901234567890N'],
    ['##NaN', '##NaN'],
    ['1e300', '1e300'],
    ['1.0', '1.00'],
    ['1.5M', '1.50M'],
    ['#t #{1 2}', '#t #{2 1}'],
    ['{a 1, "a" 2}', '{"a" 2, a 1}'],
    ['\\a', '\\a'],
  ];
  for (const [written, read] of same)
    it(`treats ${written} and ${read} as equal`, () => {
      expect(verdictOf(events(read, written).join('\n'))).to.equal('ok');
    });

  const others: readonly (readonly [written: string, read: string])[] = [
    ['#{3 5}', '[3 5]'],
    ['#{3 5}', '#{3}'],
    ['{:a 1}', '{:a 2}'],
    ['12345678901234567890', '12345678901234567891'],
    ['0.12345678901234567890M', '0.12345678901234567891M'],
    ['\\a', '"a"'],
    ['a', '"a"'],
    [':a', '"a"'],
    ['1', '1.0'],
    ['1.5', '1.5M'],
    ['#inst "2026"', '"2026"'],
    ['#a/t [1]', '#b/t [1]'],
  ];
  for (const [written, read] of others)
    it(`treats ${written} and ${read} as different`, () => {
      expect(verdictOf(events(read, written).join('\n'))).to.equal('violated');
    });

  it('treats 1 and 1.0 as equal in JSON, which has one kind of number', () => {
    expect(verdictOf(JSON.stringify(json(4)).replace(':4', ':3.0'))).to.equal('ok');
  });

  it('keeps processes apart whose names differ only in their type', () => {
    const names = [':a', '"a"', 'a', '1', '"1"'];
    const text = ['invoke', 'ok'].flatMap((type) =>
      names.map((name) => `{:process ${name}, :type :${type}, :f :read}`),
    );
    const { operations } = readHistory('h', text.join('\n'));
    expect(operations.map(({ process }) => process)).to.deep.equal(['a', '"a"', "'a", 1, '1']);
  });

  it('accepts arbitrary EDN in fields that the checker ignores', () => {
    const odd =
      '{:a ##Inf, :b #:net{:port 1}, :c #"\\d\\"+", :d #object[java.lang.Object 0x1f "x"], :e \\{, :f 1/3, :g 1.5M, ' +
      ':h ^:x [#_ gone], :i #<Thread main>, :j \'k, :l #inst "2026-12-01", :m 99999999999999999999}';
    const text = events('3').join('\n').replaceAll('}', `, :latency ##-Inf, :error ${odd}}`);
    expect(verdictOf(text)).to.equal('ok');
  });
});

describe('the order of events', () => {
  /** A read of nil on lines 1 and 2, and a write on lines 3 and 4. */
  const placed = (...fields: string[]) => {
    const lines = events('nil', '3');
    return [2, 3, 0, 1].map((event, index) => lines[event]!.replace('}', `, ${fields[index]}}`)).join('\n');
  };
  const timed = (...times: unknown[]) => placed(...times.map((time) => `:time ${time}`));
  const indexed = (...indexes: number[]) => placed(...indexes.map((index) => `:index ${index}`));
  const both = (times: number[], indexes: number[]) =>
    placed(...times.map((time, at) => `:time ${time}, :index ${indexes[at]}`));
  const late = [3, 4, 1, 2];
  const log = ['1 :invoke :read nil', '1 :ok :read nil', '0 :invoke :write 3', '0 :ok :write 3'];

  for (const [what, text, verdict] of [
    ['times', timed(...late), 'violated'],
    ['times beyond 2^53', timed(...late.map((time) => 2n ** 62n + BigInt(time))), 'violated'],
    ['fractional times', timed('2.0', '2.5', '1.0', '1.5'), 'violated'],
    ['instants', timed(...late.map((time) => `#inst "2026-01-01T00:00:00.00000${time}Z"`)), 'violated'],
    ['indexes', indexed(...late), 'violated'],
    ['times if each client has its own indexes', both(late, [0, 1, 0, 1]), 'violated'],
    ['indexes if the times are equal', both([1, 1, 1, 1], late), 'violated'],
    ['the lines if the times are equal', timed(1, 1, 1, 1), 'ok'],
    ['overlapping operations at a tie between clients', timed(2, 3, 1, 2), 'ok'],
    ['times that differ slightly from the indexes', both([1, 3, 2, 4], [0, 1, 2, 3]), 'ok'],
    ['times in JSON', JSON.stringify(json(3).map((event, at) => ({ ...event, time: late[at] }))), 'violated'],
    [
      'the timestamps of a log',
      log.map((line, at) => `INFO [2026-01-01 10:00:00,00${late[at]}] jepsen.util - ${line}`).join('\n'),
      'violated',
    ],
  ])
    it(`follows ${what}`, () => {
      expect(verdictOf(text!)).to.equal(verdict);
    });

  it('pairs events after sorting them, and keeps their lines', () => {
    const history = readHistory(
      'h',
      '{:process 0, :type :ok, :index 1}\n{:process 0, :type :invoke, :f :read, :index 0}',
    );
    expect(history.operations[0]).to.include({ f: 'read', outcome: 'ok' });
    expect(history.lineOf(0)).to.equal(2);
  });

  for (const [what, text, message] of [
    [
      'a missing time',
      timed(3, 4, 1, 'nil'),
      /^h:3: the :time is less than that on line 2.*line 4 has no :time/,
    ],
    ['repeated indexes', indexed(0, 1, 0, 1), /^h:3: the :index is less.*the same :index/],
    ['times that contradict the indexes', both(late, [0, 1, 2, 3]), /^h:3: .*follows that of line 1/],
    [
      'a completion before its invocation',
      timed(2, 1, 3, 4),
      /^h:2: in the order of :time, process 1 completes/,
    ],
  ] as const)
    it(`names the line for ${what}`, () => {
      expect(() => readHistory('h', text)).to.throw(BadHistoryError, message);
    });
});

describe('an initial value', () => {
  const read = (value: string) => events(value).slice(2);
  const check = (lines: string[], initial: number | null = null) =>
    checkLinearizability(readHistory('h', lines.join('\n')), { name: 'register', initial });

  it('is the only value that a read may return before the first write', () => {
    expect(['0', 'nil', '1'].map((value) => check(read(value), 0).verdict)).to.deep.equal([
      'ok',
      'violated',
      'violated',
    ]);
    expect(check([...events('3'), ...read('0')], 0).verdict).to.equal('violated');
  });

  it('is suggested if it explains the first read, even if a later one is stale', () => {
    for (const later of [[], events('0'), events('nil', '3')])
      expect(check([...read('0'), ...later]).violations[0]!.drawing).to.match(
        /If the register starts as 0, .*--initial/,
      );
  });

  it('is not suggested for a read after a write', () => {
    for (const value of ['nil', '0'])
      expect(check(events(value, '3')).violations[0]!.drawing).to.not.include('initial');
  });
});

describe('redundant event fields', () => {
  it('allows a completion to omit :f and the written value', () => {
    const text = (read: number) =>
      `{:process 0, :type :invoke, :f :write, :value 3} {:process 0, :type :ok}
       {:process 0, :type :invoke, :f :cas, :value [3 4]} {:process 0, :type :ok, :value nil}
       {:process 1, :type :invoke, :f :read} {:process 1, :type :ok, :value ${read}}`;
    expect(verdictOf(text(4))).to.equal('ok');
    expect(verdictOf(text(3))).to.equal('violated');
  });

  it('allows a completion in a session history to omit the written value or the key', () => {
    const text = (read: number) =>
      `{:process 0, :type :invoke, :f :put, :key :x, :value 3} {:process 0, :type :ok, :f :put, :key :x}
       {:process 0, :type :invoke, :f :get, :key :x} {:process 0, :type :ok, :f :get, :value ${read}}`;
    expect(checkSessions(readHistory('h', text(3))).verdict).to.equal('ok');
    expect(checkSessions(readHistory('h', text(4))).verdict).to.equal('violated');
  });

  it('allows a write-only transaction to complete without a value', () => {
    const text = (seen: string) =>
      `{:process 0, :type :invoke, :value [[:append :x 1]]} {:process 0, :type :ok}
       {:process 1, :type :invoke, :value [[:r :x nil]]} {:process 1, :type :ok, :value [[:r :x ${seen}]]}`;
    expect(checkSerializability(readHistory('h', text('[1]'))).verdict).to.equal('ok');
    expect(checkSerializability(readHistory('h', text('[2]'))).verdict).to.equal('violated');
  });

  it('rejects a transaction with reads that completes without a value', () => {
    const text = `{:process 1, :type :invoke, :value [[:r :x nil]]}\n{:process 1, :type :ok}`;
    expect(() => checkSerializability(readHistory('h', text))).to.throw(
      BadHistoryError,
      /^h:2: .* list of steps/,
    );
  });
});

describe('Jepsen histories with independent keys', () => {
  const step = (process: number, f: string, invoked: string, completed = invoked) =>
    `{:process ${process}, :type :invoke, :f ${f}, :value ${invoked}}\n{:process ${process}, :type :ok, :f ${f}, :value ${completed}}`;

  it('checks each key as a separate register', () => {
    const text = (read: string) =>
      [step(0, ':write', '[:a 1]'), step(0, ':write', '[:b 2]'), step(1, ':read', '[:a nil]', read)].join(
        '\n',
      );
    expect(verdictOf(text('[:a 1]'))).to.equal('ok');
    expect(verdictOf(text('[:a 2]'))).to.equal('violated');
    expect(readHistory('h', text('[:a 1]')).operations[2]).to.deep.include({
      key: new Keyword('a'),
      result: 1,
    });
  });

  it('detects key-value pairs from compare-and-set operations', () => {
    const text = (old: number) => [step(0, ':write', '[7 1]'), step(1, ':cas', `[7 [${old} 2]]`)].join('\n');
    expect(verdictOf(text(1))).to.equal('ok');
    expect(verdictOf(text(2))).to.equal('violated');
  });

  it('accepts completions that carry nil or a failure reason instead of a pair', () => {
    const text = [
      step(0, ':write', '[7 1]', 'nil'),
      '{:process 1, :type :invoke, :f :write, :value [7 2]}\n{:process 1, :type :info, :f :write, :value :timed-out}',
      step(2, ':read', '[7 nil]', '[7 1]'),
    ];
    expect(verdictOf(text.join('\n'))).to.equal('ok');
  });

  it('supports independent keys in the kv and sessions models', () => {
    const text = (read: string) =>
      [step(0, ':put', '["x" 1]'), step(0, ':get', '["x" nil]', read)].join('\n');
    for (const [read, verdict] of [
      ['["x" 1]', 'ok'],
      ['["x" nil]', 'violated'],
    ] as const) {
      const history = readHistory('h', text(read));
      expect(checkLinearizability(history, 'kv').verdict).to.equal(verdict);
      expect(checkSessions(history).verdict).to.equal(verdict);
    }
  });

  it('treats the transactions of each key as a separate database', () => {
    const text = (key: number) =>
      [
        step(0, ':txn', '[1 [[:append :x 1]]]'),
        step(0, ':txn', '[2 [[:append :x 1]]]'),
        step(1, ':txn', `[${key} [[:r :x nil]]]`, `[${key} [[:r :x [1]]]]`),
      ].join('\n');
    expect(checkSerializability(readHistory('h', text(2)), { realTime: true }).verdict).to.equal('ok');
    expect(checkSerializability(readHistory('h', text(3))).verdict).to.equal('violated');
  });

  it('rejects a history in which only some operations have a key', () => {
    const text = [
      step(0, ':write', '[7 1]'),
      step(1, ':read', 'nil', '1'),
      step(1, ':read', '[7 nil]', '[7 1]'),
    ];
    expect(() => verdictOf(text.join('\n'))).to.throw(
      BadHistoryError,
      /^h:3: the value of :read is nil, but other values are \[key value\] pairs/,
    );
  });

  it('does not mistake a register that stores pairs for independent keys', () => {
    const text = (read: string) => [step(0, ':write', '[7 1]'), step(1, ':read', 'nil', read)].join('\n');
    expect(verdictOf(text('[7 1]'))).to.equal('ok');
    expect(verdictOf(text('[8 1]'))).to.equal('violated');
    expect(verdictOf(text('nil'))).to.equal('violated');
  });

  it('does not mistake a two-step transaction for a key-value pair', () => {
    const text = step(0, ':txn', '[[:append :x 1] [:append :y [[1 2 3]]]]');
    expect(readHistory('h', text).operations[0]!.argument).to.have.length(2);
    expect(checkSerializability(readHistory('h', text)).verdict).to.equal('ok');
  });
});
