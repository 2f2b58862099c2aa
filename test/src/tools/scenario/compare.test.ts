import { expect } from 'chai';
import picocolors from 'picocolors';
import {
  compareLines,
  drawComparison,
  expectedLines,
} from '../../../../src/tools/scenario/output/compare.ts';

describe('output comparison', () => {
  it('returns undefined for identical output', () => {
    expect(compareLines(['a', 'b'], ['a', 'b'])).to.equal(undefined);
    expect(compareLines([], [])).to.equal(undefined);
  });

  it('distinguishes missing lines from unexpected lines', () => {
    expect(compareLines(['a', 'b'], ['a', 'c'])).to.deep.equal([
      { kind: 'same', text: 'a' },
      { kind: 'missing', text: 'b' },
      { kind: 'unexpected', text: 'c' },
    ]);
  });

  it('treats differences in order, line count and whitespace as mismatches', () => {
    expect(compareLines(['a', 'b'], ['b', 'a'])).to.not.equal(undefined);
    expect(compareLines(['a'], ['a', 'a'])).to.not.equal(undefined);
    expect(compareLines(['a'], ['a '])).to.not.equal(undefined);
  });

  it('accepts LF and CRLF in expected output and ignores trailing blank lines', () => {
    expect(expectedLines('a\r\n\r\nb')).to.deep.equal(['a', '', 'b']);
    expect(expectedLines('a\nb\n\n\n')).to.deep.equal(['a', 'b']);
    expect(expectedLines('')).to.deep.equal([]);
  });

  it('draws differences with context lines and marks trailing spaces', () => {
    const same = Array.from({ length: 10 }, (_, index) => `line ${index}`);
    const comparison = compareLines([...same, 'x'], [...same, 'x ']);
    if (comparison === undefined) throw new Error('expected a difference');
    expect(drawComparison(comparison, picocolors.createColors(false)).split('\n')).to.deep.equal([
      '- expected   + printed',
      '  … 7 equal',
      '  line 7',
      '  line 8',
      '  line 9',
      '- x',
      '+ x·',
    ]);
  });

  const alike: readonly (readonly [
    what: string,
    expected: string,
    printed: string,
    drawn: readonly string[],
  ])[] = [
    ['a no-break space', 'a b', 'a\u00A0b', ['- a b', '+ a<U+00A0>b']],
    ['zero-width characters', 'ab', 'a\u200Bb\uFEFF', ['- ab', '+ a<U+200B>b<U+FEFF>']],
    ['a combining accent', 'é', 'e\u0301', ['- é', '+ e<U+0301>']],
    ['decomposed Hangul syllables', '한', '한'.normalize('NFD'), ['- 한', '+ <U+1112><U+1161><U+11AB>']],
    ['a look-alike letter', 'Å', '\u212B', ['- Å', '+ <U+212B>']],
    ['a tab', 'a b', 'a\tb', ['- a b', '+ a→b']],
    ['a tab in place of an arrow', 'a→b', 'a\tb', ['- a<U+2192>b', '+ a→b']],
    ['a trailing space in place of a middle dot', 'a·b·', 'a·b ', ['- a·b<U+00B7>', '+ a·b·']],
    ['a control character', 'a', 'a\u001B', ['- a', '+ a<U+001B>']],
  ];
  for (const [what, expected, printed, drawn] of alike) {
    it(`makes ${what} visible in a diff`, () => {
      const comparison = compareLines([expected], [printed]) ?? [];
      expect(drawComparison(comparison, picocolors.createColors(false)).split('\n').slice(1)).to.deep.equal(
        drawn,
      );
    });
  }

  describe('with 20,000 lines', () => {
    const MANY = 20_000;
    const lines = Array.from({ length: MANY }, (_, index) => `${index} 0: ${index}`);
    const kinds = (expected: readonly string[], printed: readonly string[]) => {
      const compared = compareLines(expected, printed) ?? [];
      const without = (kind: string) => compared.filter((line) => line.kind !== kind).map(({ text }) => text);
      expect(without('unexpected')).to.deep.equal(expected);
      expect(without('missing')).to.deep.equal(printed);
      return compared.filter(({ kind }) => kind === 'same').length;
    };

    it('diffs quickly when every line differs', () => {
      expect(
        kinds(
          lines,
          lines.map((line) => `1${line}`),
        ),
      ).to.equal(0);
    });

    it('matches all other lines when a few differ', () => {
      const changed = lines.map((line, index) => (index % 100 === 99 ? 'other' : line));
      expect(kinds(lines, changed)).to.equal(MANY - MANY / 100);
    });

    it('matches the lines up to the first difference when thousands differ', () => {
      const changed = lines.map((line, index) => (index >= 500 && index % 2 === 0 ? 'other' : line));
      expect(kinds(lines, changed)).to.equal(500);
      expect(kinds(lines.slice(0, 500), lines)).to.equal(500);
      expect(kinds(lines, lines.slice(0, 500))).to.equal(500);
    });
  });
});
