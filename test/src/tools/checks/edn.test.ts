import { expect } from 'chai';
import { DocumentReader, readEdn } from '../../../../src/tools/checks/formats/document-reader.ts';
import {
  type Edn,
  EdnLiteral,
  EdnMap,
  EdnNumber,
  EdnSet,
  EdnTagged,
  Keyword,
  writeEdn,
} from '../../../../src/tools/checks/formats/edn.ts';
import { DocumentError } from '../../../../src/tools/checks/formats/text-scanner.ts';
import fc from '../../../fast-check.ts';

const keywords = fc.stringMatching(/^[a-z][a-z0-9*!?<>.-]{0,8}$/).map((name) => new Keyword(name));
const plain: fc.Arbitrary<Edn> = fc.oneof(
  fc.constantFrom(null, true, false),
  fc.integer(),
  fc.bigInt({ min: 2n ** 53n, max: 2n ** 80n }),
  fc.double().map((number) => number + 0),
  fc.string({ unit: 'grapheme' }),
  fc.string({ unit: 'binary' }),
  keywords,
  fc.constantFrom('some-symbol', '\\a', '\\newline', '22/7', '#"a\\d+"').map((text) => new EdnLiteral(text)),
);
const { value: values } = fc.letrec<{ value: Edn }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    plain,
    fc.array(tie('value'), { maxLength: 4 }),
    fc.array(tie('value'), { maxLength: 4 }).map((elements) => new EdnSet(elements)),
    fc
      .uniqueArray(fc.tuple(plain, tie('value')), { maxLength: 4, selector: ([key]) => writeEdn(key) })
      .map((entries) => new EdnMap(entries)),
  ),
}));

describe('EDN reader and writer', () => {
  it('round-trips arbitrary values', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        expect(readEdn(writeEdn(value))).to.deep.equal(value);
      }),
    );
  });

  it('writes every value on a single line', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        expect(writeEdn(value)).to.not.match(/[\n\r]/);
      }),
    );
  });

  const read: readonly (readonly [text: string, value: Edn])[] = [
    ['nil', null],
    [' , true ; and a comment', true],
    ['-0', 0],
    ['+7', 7],
    ['12345678901234567890', 12345678901234567890n],
    ['7N', 7],
    ['1.5e3', new EdnNumber('1500.0', 1500)],
    ['1.5', 1.5],
    ['2.50M', new EdnNumber('2.5M', 2.5)],
    ['100M', new EdnNumber('100M', 100)],
    ['100.0M', new EdnNumber('100M', 100)],
    ['1.5e10M', new EdnNumber('15000000000M', 1.5e10)],
    ['"a\\n\\"b\\"\\u00e9\\\\"', 'a\n"b"é\\'],
    ['2.50000000000000000001M', new EdnNumber('2.50000000000000000001M', 2.5)],
    ['\\a', new EdnLiteral('\\a')],
    ['[\\( \\space \\u0041]', ['\\(', '\\space', '\\u0041'].map((text) => new EdnLiteral(text))],
    ['[22/7 0x1f 36rZZ]', ['22/7', '0x1f', '36rZZ'].map((text) => new EdnLiteral(text))],
    ['[##Inf ##-Inf ##NaN]', [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN]],
    [':jepsen/op', new Keyword('jepsen/op')],
    ['::here', new Keyword(':here')],
    ['some-symbol', new EdnLiteral('some-symbol')],
    ['[1 (2 3) #{4}]', [1, [2, 3], new EdnSet([4])]],
    ['[#"a\\d\\"b" 1]', [new EdnLiteral('#"a\\d\\"b"'), 1]],
    ['[^:fresh [1] ^{:a 1} {} ^String x]', [[1], new EdnMap([]), new EdnLiteral('x')]],
    ["['a #'b]", [new EdnLiteral('a'), new EdnLiteral('b')]],
    ['[#<Thread <init> main> 1]', [new EdnLiteral('#<Thread <init> main>'), 1]],
    [
      '#object[java.lang.Object 0x1f "a"]',
      new EdnTagged('object', [new EdnLiteral('java.lang.Object'), new EdnLiteral('0x1f'), 'a']),
    ],
    [
      '#:net{:port 1, :a/b 2, :_/c 3, "d" 4}',
      new EdnMap([
        [new Keyword('net/port'), 1],
        [new Keyword('a/b'), 2],
        [new Keyword('c'), 3],
        ['d', 4],
      ]),
    ],
    ['#::{:port 1}', new EdnMap([[new Keyword('port'), 1]])],
    ['[1 #_2 #_ [3 4] 5]', [1, 5]],
    ['#inst "2026-11-21"', new EdnTagged('inst', '2026-11-21')],
    [
      '#jepsen.history.Op{:f :read}',
      new EdnTagged('jepsen.history.Op', new EdnMap([[new Keyword('f'), new Keyword('read')]])),
    ],
    ['{}', new EdnMap([])],
  ];
  for (const [text, value] of read) {
    it(`parses ${text}`, () => {
      expect(readEdn(text)).to.deep.equal(value);
    });
  }

  const invalid: readonly (readonly [text: string, column: number, what: RegExp])[] = [
    ['', 1, /expected a value/],
    ['  [1 2', 3, /missing closing \]/],
    ['[1 2)', 5, /unmatched [)}\]]/],
    ['}', 1, /unmatched [)}\]]/],
    ['{:a}', 1, /a key of this map has no value/],
    ['{:a 1 :a 2}', 1, /duplicate map key :a/],
    ['[1 "abc]', 4, /unterminated string/],
    ['"a\\q"', 3, /\\q is not a valid escape/],
    ['1 2', 3, /expected only one value/],
    ['01', 1, /01 is not a valid number/],
    ['1.2.3', 1, /1\.2\.3 is not a valid number/],
    ['[:::x]', 2, /:::x is not a valid keyword/],
    ['##Infinity', 1, /##Infinity is not a valid symbolic value/],
    ['[1 #"a]', 4, /unterminated regular expression/],
    ['#:net[1]', 1, /expected a map after #:net/],
    ['#<Thread', 1, /missing closing >/],
    ['{:a', 1, /missing closing }/],
    ['[: x]', 2, /: is not a valid keyword/],
    ['\\unicorn', 1, /\\unicorn is not a valid character/],
    ['[#1]', 2, /#1 is not a valid tag/],
    ['[1 #_]', 6, /unmatched [)}\]]/],
    ['['.repeat(200), 102, /nested more than 100 levels/],
    ['#_'.repeat(200), 203, /nested more than 100 levels/],
  ];
  for (const [text, column, message] of invalid) {
    it(`rejects ${text.slice(0, 20)} and reports the error position`, () => {
      const error = errorOf(() => readEdn(text));
      expect(error.message).to.match(message);
      expect(error).to.include({ line: 1, column });
    });
  }

  it('reports the line and column of an error in multi-line input', () => {
    expect(errorOf(() => readEdn('\n\n{:a 1,\n :b 01}'))).to.include({ line: 4, column: 5 });
  });

  it('truncates long invalid input in the error message', () => {
    const error = errorOf(() => readEdn(`:${':'.repeat(1_000_000)}`));
    expect(error.message).to.have.length.below(120);
  });
});

function readJson(text: string): Edn {
  return new DocumentReader(text, 'JSON').value();
}

describe('JSON reader', () => {
  it('parses the output of JSON.stringify with or without indentation', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ noUnicodeString: false }), fc.constantFrom(0, 2), (value, indent) => {
        expect(toPlain(readJson(JSON.stringify(value, null, indent)))).to.deep.equal(
          JSON.parse(JSON.stringify(value)),
        );
      }),
    );
  });

  it("accepts Python's NaN and Infinity, and integers of any length", () => {
    expect(readJson('[NaN, Infinity, -Infinity, 12345678901234567890]')).to.deep.equal([
      Number.NaN,
      Number.POSITIVE_INFINITY,
      Number.NEGATIVE_INFINITY,
      12345678901234567890n,
    ]);
  });

  it('keeps the last value of a duplicate key', () => {
    expect(readJson('{"a":1,"a":2}')).to.deep.equal(new EdnMap([['a', 2]]));
  });

  const invalid: readonly (readonly [text: string, column: number, what: RegExp])[] = [
    ['{"a":1', 1, /missing closing }/],
    ['{"a" 1}', 2, /expected a colon after "a"/],
    ['{a:1}', 2, /a:1 is not valid JSON/],
    ['{1:1}', 2, /1:1 is not valid JSON/],
    ['[nil]', 2, /nil is not valid JSON/],
    ['[1;2]', 3, /; is not valid JSON/],
  ];
  for (const [text, column, message] of invalid) {
    it(`rejects ${text} and reports the error position`, () => {
      const error = errorOf(() => readJson(text));
      expect(error.message).to.match(message);
      expect(error).to.include({ line: 1, column });
    });
  }
});

/** Converts a value to the form that JSON.parse returns. */
function toPlain(value: Edn): unknown {
  if (value instanceof EdnMap)
    return Object.fromEntries(value.entries.map(([key, item]) => [key, toPlain(item)]));
  if (typeof value === 'bigint') return Number(value);
  return Array.isArray(value) ? value.map(toPlain) : value;
}

function errorOf(run: () => unknown): DocumentError {
  try {
    run();
  } catch (error) {
    if (error instanceof DocumentError) return error;
    throw error;
  }
  throw new Error('expected a DocumentError');
}
