import { expect } from 'chai';
import { bindCommand, command } from '../../../../src/tools/scenario/command.ts';
import { LineReader } from '../../../../src/tools/scenario/line-reader.ts';
import { scriptKey, scriptValue } from '../../../../src/tools/scenario/store-arguments.ts';

const put = command<unknown, string[], [string, string]>({
  arguments: [scriptKey, scriptValue],
  act: (parsed, ...values) => void parsed.push(...values),
});

describe('the keys and values of a script', () => {
  const lines: Record<string, readonly [string, string]> = {
    'k two  words': ['k', 'two  words'],
    'k "two words" # a comment': ['k', 'two words'],
    '"my key" "a # b"': ['my key', 'a # b'],
    'k v # a "comment': ['k', 'v'],
    'k issue #5 # a comment': ['k', 'issue #5'],
    '"k" two words': ['"k"', 'two words'],
    // These lines were valid before values could contain spaces.
    'k "v"': ['k', '"v"'],
    'k #': ['k', '#'],
    '"a b"': ['"a', 'b"'],
  };
  for (const [line, expected] of Object.entries(lines)) {
    it(`are ${JSON.stringify(expected)} in: ${line}`, () => {
      const parsed: string[] = [];
      void bindCommand('put', put, new LineReader(line), undefined).act(parsed);
      expect(parsed).to.deep.equal(expected);
    });
  }
});
