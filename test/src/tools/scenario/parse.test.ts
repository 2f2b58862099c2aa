import { expect } from 'chai';
import { BadScenarioError } from '../../../../src/tools/scenario/errors.ts';
import { commandLines } from '../../../../src/tools/scenario/parse.ts';
import { parseScenario } from '../../../../src/tools/scenario/scenario.ts';

/** Returns the parse errors of a script, or an empty array if it is valid. */
function mistakes(content: string, protocol?: string): string[] {
  try {
    parseScenario('f', content, protocol);
    return [];
  } catch (error) {
    if (error instanceof BadScenarioError) return error.message.split('\n');
    throw error;
  }
}

describe('script parser', () => {
  it('skips blank lines and comments but counts them in line numbers', () => {
    expect(commandLines('# a\n\n start 3 1 \n  # b\nallClear')).to.deep.equal([
      { line: 3, source: 'start 3 1' },
      { line: 5, source: 'allClear' },
    ]);
  });

  it('accepts LF, CRLF and CR line endings, a byte order mark and an unterminated last line', () => {
    expect(
      commandLines('\uFEFFstart 3 1\r\nallClear\rallClear\nallClear').map(({ line }) => line),
    ).to.deep.equal([1, 2, 3, 4]);
  });

  it('accepts every chat command', () => {
    const script = [
      'start 3 2',
      'sendMessage 1 some text  with spaces',
      'crashServer 2',
      'restartServer 2',
      'allClear',
      'timeBombLeader 0',
      'printChatLog 1',
      'skipSlots 4',
      'put 0 k v',
      'get 0 k',
      'delete 0 k',
      'disconnect 0 1',
      'connect 0 1',
      'sleep 5',
      'create anna',
      'check "two words"',
      'delete anna',
      'delete "two words"',
      'list [a-c]*',
      'message anna "two words" some  "text"',
      'fetch anna -1',
      'fetch anna 99999999999999999999',
    ];
    expect(mistakes(script.join('\n'))).to.deep.equal([]);
  });

  it('reports every invalid line with its file and line number', () => {
    const reported = mistakes('start 3 1\nfoo\n\nallClear\nsendMessage 0\ncrashServer 3');
    expect(reported.map((line) => line.slice(0, 4))).to.deep.equal(['f:2:', 'f:5:', 'f:6:']);
  });

  const invalid: readonly (readonly [what: string, line: string, message: RegExp])[] = [
    ['an unknown command', 'jump 1', /unknown command "jump"/],
    ['an Object.prototype member as a command', 'toString', /unknown command "toString"/],
    ['a server out of range', 'crashServer 3', /no server 3: valid ids are 0 to 2/],
    ['a client out of range', 'printChatLog 2', /no client 2: valid ids are 0 to 1/],
    ['a client out of range in put', 'put 2 k v', /no client 2/],
    ['a negative id', 'crashServer -1', /non-negative integer, not "-1"/],
    ['a non-numeric id', 'crashServer one', /non-negative integer, not "one"/],
    ['a fractional number', 'timeBombLeader 1.5', /non-negative integer/],
    ['a number in exponent notation', 'skipSlots 1e3', /non-negative integer/],
    ['a missing id', 'crashServer', /missing argument s; write "crashServer s"/],
    ['a missing message text', 'sendMessage 0   ', /missing argument text; write "sendMessage c text"/],
    ['a missing value', 'put 0 k', /missing argument value; write "put c key value"/],
    ['an extra argument', 'crashServer 1 2', /unexpected extra argument "2"/],
    ['a comment instead of a value', 'put 0 k # v', /missing argument value/],
    ['a second start', 'start 3 1', /duplicate start/],
    ['an unquoted name with spaces', 'create two words', /unexpected extra argument "words"/],
    ['an unclosed quote', 'create "two words', /missing closing quote: "two words/],
    ['an unclosed quote in delete', 'delete "two words', /missing closing quote/],
    ['a closing quote inside a word', 'list "a"b', /a space must follow the closing quote of "a"/],
    ['a message without text', 'message anna bob', /missing argument TEXT; write "message FROM TO TEXT"/],
    ['a non-numeric message id', 'fetch anna last', /ID must be an integer, not "last"/],
    ['a delete without arguments', 'delete', /missing argument NAME; write "delete NAME"/],
    ['a delete with three arguments', 'delete 0 a b', /unexpected extra argument "b"/],
    ['a client out of range in delete', 'delete 2 k', /no client 2/],
    ['a sleep above the maximum', 'sleep 99999999', /at most/],
  ];
  for (const [what, line, message] of invalid) {
    it(`rejects ${what}`, () => {
      const reported = mistakes(`start 3 2\n${line}`);
      expect(reported).to.have.length(1);
      expect(reported[0])
        .to.match(/^f:2: /)
        .and.to.match(message);
    });
  }

  it('rejects a start command with zero servers', () => {
    expect(mistakes('start 0 1')).to.deep.equal(['f:1: S is 0; it must be at least 1']);
  });

  it('reports only the first command that precedes start', () => {
    expect(mistakes('allClear\ncrashServer 7')).to.deep.equal([
      'f:1: allClear before start; the first command must be "start S C"',
    ]);
  });

  it('does not report follow-up errors after an invalid start command', () => {
    expect(mistakes('start three 1\ncrashServer 2')).to.have.length(1);
  });

  it('rejects a script without commands', () => {
    for (const content of ['', '# nothing\n'])
      expect(mistakes(content).join()).to.match(/^f: the script is empty/);
  });
});

describe('protocol selection', () => {
  it('infers the protocol from the first command', () => {
    expect(parseScenario('f', '\n# hello\nstart 3 1').protocol).to.equal('paxos');
  });

  it('uses the protocol directive at the top of the script and rejects unknown protocols', () => {
    expect(parseScenario('f', '# about\n# protocol: paxos\nstart 3 1').protocol).to.equal('paxos');
    expect(mistakes('# about\n# protocol: pigeons\nstart 3 1')).to.have.length(1);
    expect(mistakes('# about\n# protocol: pigeons\nstart 3 1')[0]).to.match(
      /^f:2: unknown protocol "pigeons"/,
    );
  });

  for (const heading of ['# Protocol: raft', '#protocol:RAFT', '# protocol raft', '## PROTOCOL = Raft ']) {
    it(`accepts the directive spelling ${heading}`, () => {
      expect(parseScenario('f', `\uFEFF${heading}\r\nstart 3 1`).protocol).to.equal('raft');
      expect(mistakes(`${heading}\nstart 3 1`)).to.deep.equal([]);
    });
  }

  const doubtful: readonly (readonly [script: string, problem: RegExp])[] = [
    ['# protocl: raft', /^f:1: "# protocl: raft" resembles a directive\. Write "# protocol: NAME"/],
    ['# protocol rafft', /"# protocol rafft" resembles a directive/],
    ['# protocol: raft, as in the paper', /resembles a directive/],
    ['\n# co-ordinator: replicated', /^f:2: .*Write "# coordinator: NAME" with one of single, replicated/],
    [
      '# protocol: paxos\n# protocol: raft',
      /^f:2: "# protocol: raft" would be ignored: line 1 already sets it/,
    ],
    [
      'start 3 1\n# protocol: raft',
      /^f:2: "# protocol: raft" would be ignored: it follows the first command/,
    ],
    ['# coordinator: replicated', /^f:1: the coordinator directive applies only to 2pc, not to paxos/],
  ];
  for (const [heading, problem] of doubtful) {
    it(`rejects the ineffective directive ${JSON.stringify(heading)}`, () => {
      const script = heading.startsWith('start') ? heading : `${heading}\nstart 3 1`;
      expect(() => parseScenario('f', script)).to.throw(BadScenarioError, problem);
    });
  }

  it('accepts ordinary comments', () => {
    for (const comment of ['protocol messages count', 'a raft', 'protocol', 'note: raft', 'see the protocol'])
      expect(mistakes(`# ${comment}\nstart 3 1`)).to.deep.equal([]);
  });

  it('ignores a protocol directive after the first command', () => {
    expect(mistakes('start 3 1\n# protocol: pigeons')).to.deep.equal([]);
  });

  it('prefers the protocol argument over the directive', () => {
    expect(parseScenario('f', '# protocol: pigeons\nstart 3 1', 'paxos').protocol).to.equal('paxos');
    expect(mistakes('start 3 1', 'pigeons')[0]).to.match(/unknown protocol "pigeons"/);
  });
});

describe('coordinator directive', () => {
  const parse = (coordinator: string) =>
    parseScenario('f', `# protocol: 2pc\n# coordinator: ${coordinator}\nstart 2 1`);

  it('accepts single and replicated, and rejects other coordinators', () => {
    for (const known of ['single', 'replicated']) expect(() => parse(known)).not.to.throw();
    expect(() => parse('doubled')).to.throw(/f:2: unknown coordinator "doubled"/);
  });
});
