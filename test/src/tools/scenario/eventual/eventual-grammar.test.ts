import { expect } from 'chai';
import { BadScenarioError } from '../../../../../src/tools/scenario/errors.ts';
import { parseScenario } from '../../../../../src/tools/scenario/scenario.ts';

/** Returns the parse errors of an `eventual` script, or an empty array if it is valid. */
function mistakes(...lines: readonly string[]): string[] {
  try {
    parseScenario('f', lines.join('\n'), 'eventual');
    return [];
  } catch (error) {
    if (error instanceof BadScenarioError) return error.message.split('\n');
    throw error;
  }
}

describe('parsing scripts for the eventually consistent store', () => {
  it('accepts every command of the grammar', () => {
    expect(
      mistakes(
        'joinServer 0',
        'joinServer 4294967295',
        'joinClient 9007199254740991 0',
        'breakConnection 0 4294967295',
        'createConnection 4294967295 0',
        'breakConnection 9007199254740991 0',
        'restoreConnection 0 9007199254740991',
        'put 9007199254740991 k v',
        'get 9007199254740991 k',
        'delete 9007199254740991 k',
        'stabilize',
        'printStore 0',
        'sleep 5',
        'killServer 0',
      ),
    ).to.deep.equal([]);
  });

  it('detects the protocol from the first command or from a directive', () => {
    const protocolOf = (content: string) => parseScenario('f', content).protocol;
    for (const first of [
      'joinServer 0',
      '\n# x\njoinClient 5 0',
      'killServer 0',
      'printStore 1',
      'stabilize',
    ])
      expect(protocolOf(first)).to.equal('eventual');
    expect(protocolOf('# protocol: eventual\nput 5 k v')).to.equal('eventual');
    expect(protocolOf('start 3 1')).to.equal('paxos');
  });

  it('reports every invalid line with its number and the correct usage', () => {
    expect(
      mistakes('joinServer', 'fly 0', '', 'put 5 k', 'get x k', 'get 5 k w', 'stabilize 1', 'sleep -1'),
    ).to.deep.equal([
      'f:1: missing argument s; write "joinServer s"',
      'f:2: unknown command "fly". Use one of allClear, connect, crash, crashAfter, crashBefore, del, disconnect, drop, get, join, move, pass, printStore, restart, set, sleep',
      'f:4: missing argument value; write "put c key value"',
      'f:5: id c must be a non-negative integer, not "x"',
      'f:6: unexpected extra argument "w"; write "get c key"',
      'f:7: unexpected extra argument "1"; write "stabilize"',
      'f:8: ms must be a non-negative integer, not "-1"',
    ]);
  });

  it('rejects an id that is used as both a server and a client', () => {
    expect(
      mistakes('joinServer 0', 'joinClient 5 0', 'joinServer 5', 'get 0 k', 'joinClient 6 5', 'printStore 5'),
    ).to.deep.equal([
      'f:3: 5 is a client, not a server. An id keeps its kind for the whole script',
      'f:4: 0 is a server, not a client. An id keeps its kind for the whole script',
      'f:5: 5 is a client, not a server. An id keeps its kind for the whole script',
      'f:6: 5 is a client, not a server. An id keeps its kind for the whole script',
    ]);
  });

  it('requires a connection to have a server at one end and a known id at the other', () => {
    expect(
      mistakes(
        'joinServer 0',
        'joinClient 5 0',
        'joinClient 6 0',
        'breakConnection 5 6',
        'breakConnection 0 0',
        'createConnection 0 7',
        'createConnection 5 8',
        'createConnection 8 0',
        'createConnection 0',
      ),
    ).to.deep.equal([
      'f:4: 5 and 6 are clients; a connection needs a server',
      'f:5: 0 cannot be connected to itself',
      'f:6: 7 has not joined yet. Use join or move first',
      'f:9: missing argument b; write "createConnection a b"',
    ]);
  });

  it('rejects out-of-range server ids and too many servers or clients', () => {
    expect(mistakes('joinServer 4294967296')).to.deep.equal([
      'f:1: invalid server id 4294967296. Server ids must be below 4294967296',
    ]);
    const many = Array.from({ length: 26 }, (_, id) => `joinServer ${id}`);
    expect(mistakes(...many)).to.deep.equal(['f:26: cannot add server 25. A script may have at most 25']);
    const clients = Array.from({ length: 1001 }, (_, id) => `joinClient ${id + 1} 0`);
    expect(mistakes(...clients)).to.deep.equal([
      'f:1001: cannot add client 1001. A script may have at most 1000',
    ]);
  });

  it("rejects keys and values that exceed the store's size limits", () => {
    const [mistake, ...rest] = mistakes(`put 5 ${'k'.repeat(2000)} v`, `put 5 k ${'v'.repeat(524_280)}`);
    expect(mistake).to.match(/^f:1: key has 2000 bytes; at most \d+ are allowed/);
    expect(rest).to.deep.equal([]);
    expect(mistakes(`put 5 k ${'v'.repeat(524_281)}`)).to.have.length(1);
  });
});
