import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { ACTIONS, actionNamed } from '../../../../src/tools/scenario/actions.ts';
import { parseJson } from '../../../../src/tools/scenario/programs/program-values.ts';
import { dialectOf, parseScenario } from '../../../../src/tools/scenario/scenario.ts';
import { ScriptWriter } from '../../../../src/tools/shell/script-writer.ts';
import { ROOT } from '../../../files.ts';

describe('the names of commands', () => {
  for (const [line, advice] of [
    ['gte 0 a', 'Did you mean get?'],
    ['kil 0', 'Did you mean crash?'],
    ['disconect 0 1', 'Did you mean disconnect?'],
    [
      'voteNo 1',
      'voteNo is a command of 2pc and paxos-commit, not of paxos. Begin the script with "# protocol: 2pc"',
    ],
    ['joinServer 0', 'join is a command of eventual'],
    ['status', 'It works at the prompt of `npx synod start`'],
  ] as const)
    it(`explain the mistake in "${line}"`, () => {
      expect(() => parseScenario('a', `start 3 1\n${line}`)).to.throw(advice);
    });

  it('select eventual by each first command that has always selected it', () => {
    for (const name of 'joinServer killServer joinClient breakConnection createConnection restoreConnection stabilize printStore'.split(
      ' ',
    ))
      expect(dialectOf('a', name).protocol, name).to.equal('eventual');
    for (const name of ['start', 'crashServer', 'allClear'])
      expect(dialectOf('a', name).protocol).to.equal('paxos');
  });

  it('are all in the manual, with their aliases', () => {
    const page = readFileSync(new URL('docs/reference/scripts.md', ROOT), 'utf8');
    for (const { name, aliases = [] } of ACTIONS)
      expect(page).to.include(`| \`${name}\` |${aliases.map((alias) => ` \`${alias}\``).join()} |`);
  });
});

describe('a directive', () => {
  it('may end with a comment', () => {
    expect(parseScenario('a', '# protocol: raft # the simpler one\nstart 1 0')).to.deep.include({
      protocol: 'raft',
    });
  });

  it('is named among the errors if it was ignored', () => {
    expect(() => parseScenario('a', '# protocl: 2pc\nstart 2 1\nbegin 0')).to.throw(/^a:1: .*\na:3: /);
  });
});

describe('typed JSON', () => {
  it('is refused if an integer would be rounded, or if it is too deep to be sent', () => {
    expect(() => parseJson('{"id":9007199254740993}', '')).to.throw('would round');
    expect(() => parseJson('['.repeat(20_000) + ']'.repeat(20_000), '')).to.throw('levels');
    expect(parseJson('["9007199254740993"] # 9007199254740993', '')).to.deep.equal(['9007199254740993']);
  });
});

describe("a prompt's command in a saved script", () => {
  for (const [text, values, line] of [
    ['"a" "1"', ['a', '1'], 'set 0 a 1'],
    ['"a b" c # d', ['a b', 'c # d'], 'set 0 "a b" "c # d"'],
    ['a "b\\n c"', ['a', 'b\n c'], 'set 0 a "b\\n c"'],
    ['a ""', ['a', ''], undefined],
  ] as const)
    it(`has the same key and value, or is left out: set ${text}`, () => {
      const writer = new ScriptWriter(dialectOf('a', '').grammar);
      writer.addLine('start 1 1');
      const reason = writer.add({ action: actionNamed('set')!, text, values }, 0);
      expect([writer.lines[1], reason === undefined]).to.deep.equal([line, line !== undefined]);
    });
});
