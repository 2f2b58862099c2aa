import { expect } from 'chai';
import { LineReader } from '../../../../src/tools/scenario/line-reader.ts';
import { key, prefix, value } from '../../../../src/tools/scenario/store-arguments.ts';
import { entryLine } from '../../../../src/tools/shell/shell-values.ts';
import fc from '../../../fast-check.ts';

function typed(line: string): readonly [key: string, value: string] {
  const reader = new LineReader(line);
  return [key.read(reader, undefined), value.read(reader, undefined)];
}

describe('keys and values in the shell', () => {
  const shown: readonly (readonly [key: string, held: Parameters<typeof entryLine>[1], line: string])[] = [
    ['a', 'two  words', 'a = two  words'],
    ['a key', 'plain', '"a key" = plain'],
    ['a', undefined, 'a = None'],
    ['a', 'None', 'a = "None"'],
    ['a', '', 'a = ""'],
    ['a', ' edge', 'a = " edge"'],
    ['a', 'say "hi"', 'a = say "hi"'],
    ['a', '"hi"', 'a = "\\"hi\\""'],
    ['a', 'one\ntwo', 'a = "one\\ntwo"'],
    ['a', '\u001B[2J', 'a = "\\u001b[2J"'],
    ['a', '<1 bytes> 00', 'a = "<1 bytes> 00"'],
    ['a', Uint8Array.of(0, 255), 'a = <2 bytes> 00ff'],
    ['a', new Uint8Array(40), `a = <40 bytes> ${'00'.repeat(32)}…`],
    ['a', { b: [1, null] }, 'a = {"b":[1,null]}'],
  ];
  for (const [name, stored, line] of shown) {
    it(`formats an entry unambiguously as ${line}`, () => {
      expect(entryLine(name, stored)).to.equal(line);
    });
  }

  it('parses keys and values with and without quotes', () => {
    expect(typed('"a key" some  text')).to.deep.equal(['a key', 'some  text']);
    expect(typed('a ""')).to.deep.equal(['a', '']);
    expect(typed('a " b "')).to.deep.equal(['a', ' b ']);
    expect(typed('a "b" and "c"')).to.deep.equal(['a', '"b" and "c"']);
    expect(typed('a "b')).to.deep.equal(['a', '"b']);
    expect(typed('C:\\new C:\\new')).to.deep.equal(['C:\\new', 'C:\\new']);
    expect(prefix.read(new LineReader('"a k"'), undefined)).to.equal('a k');
    expect(prefix.read(new LineReader(''), undefined)).to.equal('');
  });

  it('parses any printed string key and value back to the original', async () => {
    const text = fc.string({ unit: 'binary' });
    await fc.assert(
      fc.property(text, text, (name, stored) => {
        const shownKey = entryLine(name, 'x').slice(0, -' = x'.length);
        const shownValue = entryLine('x', stored).slice('x = '.length);
        expect(typed(`${shownKey} ${shownValue}`)).to.deep.equal([name, stored]);
      }),
    );
  });
});
