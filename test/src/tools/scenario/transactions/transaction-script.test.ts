import { expect } from 'chai';
import { BadScenarioError } from '../../../../../src/tools/scenario/errors.ts';
import { parseScenario } from '../../../../../src/tools/scenario/scenario.ts';

/** Returns the parse errors of a 2pc script without running it. */
function mistakes(...script: readonly string[]): string[] {
  try {
    parseScenario('script', ['# protocol: 2pc', ...script].join('\n'));
    return [];
  } catch (error) {
    if (!(error instanceof BadScenarioError)) throw error;
    return error.message.split('\n');
  }
}

describe('transaction scripts', () => {
  it('selects the 2pc grammar only by directive or by the protocol argument', () => {
    expect(parseScenario('script', '# protocol: 2pc\nstart 1 1\nbegin 0\n').protocol).to.equal('2pc');
    expect(parseScenario('script', 'start 1 1\nbegin 0\n', '2pc').protocol).to.equal('2pc');
    expect(() => parseScenario('script', 'start 1 1\nbegin 0\n')).to.throw(/begin is a command of 2pc/);
  });

  it('accepts every command and alias', () => {
    const script = [
      'start 3 2',
      'begin 0',
      'put 0 key value',
      'del 0 key',
      'delete 0 key',
      'get 1 key',
      'commit 0',
      'begin 0',
      'begin 1',
      'abort 1',
      'abort 0',
      'voteNo 1',
      'delayVote 3 250',
      'crashServer 0',
      'restartServer 0',
      ...['VOTE-REQ', 'PREPARE', 'COMMIT', 'ABORT', 'ROLLBACK'].map((name) => `crashBefore 0 ${name}`),
      ...['VOTE-YES', 'VOTE-NO', 'VOTE-READ', 'ACK', 'DECISION-REQ', 'UNCERTAIN', 'END-REQ'].map(
        (name) => `crashAfter 3 ${name}`,
      ),
      'crashAfter 0 END',
      'disconnect 0 1',
      'connect 0 1',
      'sleep 5',
      'allClear',
      'printStore 0',
      'printJournal 3',
    ];
    expect(mistakes(...script)).to.deep.equal([]);
  });

  const invalid: readonly (readonly [what: string, script: readonly string[], message: string])[] = [
    ['zero followers', ['start 0 1'], '2: F is 0; it must be at least 1'],
    ['too many followers', ['start 25 1'], '2: F is 25; it must be at most 24'],
    ['a command before start', ['begin 0'], '2: begin before start; the first command must be "start F C"'],
    ['an unknown server', ['start 3 1', 'crashServer 4'], '3: there is no server 4: valid ids are 0 to 3'],
    ['an unknown client', ['start 3 1', 'get 1 key'], '3: there is no client 1: valid ids are 0 to 0'],
    [
      'voteNo on the leader',
      ['start 3 1', 'voteNo 0'],
      '3: server 0 is the leader and does not vote. Follower ids start at 1',
    ],
    ['an unknown follower', ['start 3 1', 'delayVote 4 1'], '3: there is no server 4: valid ids are 0 to 3'],
    [
      'a commit without a transaction',
      ['start 1 1', 'commit 0'],
      '3: client 0 has no open transaction; begin one first',
    ],
    [
      'an abort without a transaction',
      ['start 1 1', 'abort 0'],
      '3: client 0 has no open transaction; begin one first',
    ],
    [
      'a second begin',
      ['start 1 1', 'begin 0', 'begin 0'],
      '4: client 0 already has an open transaction; commit or abort it first',
    ],
    [
      'a commit after an abort',
      ['start 1 1', 'begin 0', 'abort 0', 'commit 0'],
      '5: client 0 has no open transaction; begin one first',
    ],
    [
      'an unknown message type',
      ['start 1 1', 'crashAfter 0 VOTE'],
      '3: 2pc has no message "VOTE". Use one of VOTE-REQ, VOTE-YES, VOTE-NO, VOTE-READ, COMMIT, ABORT, ACK, ' +
        'DECISION-REQ, UNCERTAIN, END, END-REQ, PREPARE, ROLLBACK',
    ],
    ['a missing value', ['start 1 1', 'put 0 key'], '3: missing argument value; write "put c key value"'],
    [
      'an unquoted two-word key',
      ['start 1 1', 'get 0 two words'],
      '3: unexpected extra argument "words"; write "get c key"',
    ],
    [
      'an oversized key',
      ['start 1 1', `get 0 ${'x'.repeat(513)}`],
      '3: key has 513 bytes; at most 512 are allowed',
    ],
    ['a chat command', ['start 1 1', 'timeBombLeader 1'], '3: timeBombLeader is a command of paxos and raft'],
  ];
  for (const [what, script, message] of invalid) {
    it(`rejects a script with ${what} at parse time`, () => {
      const [first, ...others] = mistakes(...script);
      expect(others).to.deep.equal([]);
      expect(first?.slice(0, `script:${message}`.length)).to.equal(`script:${message}`);
    });
  }

  it('reports all errors of a script together', () => {
    expect(mistakes('start 1 1', 'begin 1', 'commit 0', 'jump')).to.have.length(3);
  });
});
