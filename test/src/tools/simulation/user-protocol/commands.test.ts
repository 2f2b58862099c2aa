import { expect } from 'chai';
import { replayCommandFor } from '../../../../../src/tools/simulation/swarm/commands.ts';
import { needs } from '../../../../requirements.ts';

describe('the command that replays a finding', () => {
  before(function () {
    needs(this, 'a POSIX system, whose shell the expected commands are for', process.platform !== 'win32');
  });

  const { execArgv, env } = process;
  beforeEach(() => Object.assign(process, { execArgv: ['--import', 'tsx', '--inspect'], env: {} }));
  afterEach(() => Object.assign(process, { execArgv, env }));

  it('has the loader of this process for a TypeScript protocol', () => {
    expect(replayCommandFor('file:///protocol.ts', 'a.jsonl')).to.equal(
      "NODE_OPTIONS='--import tsx' npx synod replay a.jsonl",
    );
  });

  it('quotes a path for the shell', () => {
    expect(replayCommandFor('raft', "it's here.jsonl")).to.equal(`npx synod replay 'it'\\''s here.jsonl'`);
  });
});
