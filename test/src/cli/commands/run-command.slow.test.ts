import { once } from 'node:events';
import { expect } from 'chai';
import { ended, Workplace } from '../synod-process.ts';

const GREETING = 'start 1 1\nsendMessage 0 hello\nallClear\nprintChatLog 0\n';
const NO_SUCH_SERVER = 'start 3 1\nprintChatLog 0\ncrashServer 3\n';

describe('synod run', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  it('prints only the output of the script and leaves no temporary files', async () => {
    const outcome = await workplace.run(['run', workplace.file('a.test', GREETING)]);
    expect(outcome).to.deep.equal({ status: 0, stdout: '0 0: hello\n', stderr: '' });
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('runs a single script and a folder of scripts with --journal memory', async () => {
    const args = ['run', '--journal', 'memory'];
    const outcome = await workplace.run([...args, '-'], GREETING);
    expect(outcome).to.deep.equal({ status: 0, stdout: '0 0: hello\n', stderr: '' });
    workplace.file('b.test', `${GREETING}crashServer 0\nrestartServer 0\nget 0 key\n`);
    // The only server has no peer to recover its data from. With a journal on disk, the read would succeed.
    workplace.file('b.sol', '0 0: hello\nkey:ERR_CONN\n');
    const folder = await workplace.run([...args, '--json', workplace.path]);
    expect(folder.stdout).to.match(/"result":"passed"/);
  });

  it('reads a script from standard input', async () => {
    const outcome = await workplace.run(['run', '-'], GREETING);
    expect(outcome).to.deep.equal({ status: 0, stdout: '0 0: hello\n', stderr: '' });
  });

  it('logs each command to stderr with --verbose', async () => {
    const { stdout, stderr } = await workplace.run(['run', '--verbose', '-'], GREETING);
    expect(stdout).to.equal('0 0: hello\n');
    expect(stderr)
      .to.match(/1: start 1 1 +leader 0/)
      .and.to.match(/4: printChatLog 0/);
  });

  it('prints no diff when the output matches --expect', async () => {
    const expected = workplace.file('a.sol', '0 0: hello');
    const outcome = await workplace.run(['run', '--expect', expected, '-'], GREETING);
    expect(outcome).to.deep.equal({ status: 0, stdout: '0 0: hello\n', stderr: '' });
  });

  it('prints a diff and exits with status 1 when the output differs from --expect', async () => {
    const expected = workplace.file('a.sol', '0 0: goodbye\n');
    const { status, stdout, stderr } = await workplace.run(['run', '--expect', expected, '-'], GREETING);
    expect(status).to.equal(1);
    expect(stdout).to.equal('0 0: hello\n');
    expect(stderr.trim().split('\n').slice(1)).to.deep.equal([
      '- expected   + printed',
      '- 0 0: goodbye',
      '+ 0 0: hello',
    ]);
  });

  it('validates the whole script before running it, and reports the file and line with status 2', async () => {
    const file = workplace.file('bad.test', NO_SUCH_SERVER);
    const { status, stdout, stderr } = await workplace.run(['run', file]);
    expect(status).to.equal(2);
    expect(stdout).to.equal('');
    expect(stderr).to.equal(`${file}:3: there is no server 3: valid ids are 0 to 2\n`);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('reports an unclosed quote as a script error', async () => {
    const { status, stdout, stderr } = await workplace.run(
      ['run', '-'],
      'start 1 0\nlist *\ncreate "two words\n',
    );
    expect({ status, stdout, stderr }).to.deep.equal({
      status: 2,
      stdout: '',
      stderr: '<stdin>:3: missing closing quote: "two words\n',
    });
  });

  const usages: readonly (readonly [what: string, args: readonly string[], message: RegExp])[] = [
    ['a file that does not exist', ['run', 'nowhere.test'], /nowhere\.test: no such file/],
    [
      'an --expect file that does not exist',
      ['run', '--expect', 'nowhere.sol', '-'],
      /nowhere\.sol: .*no such file/,
    ],
    ['an unknown protocol', ['run', '--protocol', 'pigeons', '-'], /neither a file nor one of paxos/],
    ['an unknown option', ['run', '--fast', '-'], /unknown option/],
    ['an unknown command', ['walk'], /unknown command/],
  ];
  for (const [what, args, message] of usages) {
    it(`rejects ${what} with status 2`, async () => {
      const { status, stdout, stderr } = await workplace.run(args, GREETING);
      expect(status).to.equal(2);
      expect(stdout).to.equal('');
      expect(stderr).to.match(message);
    });
  }

  it('rejects a missing script argument with status 2 if standard input is empty', async () => {
    const { status, stdout, stderr } = await workplace.run(['run'], '');
    expect({ status, stdout }).to.deep.equal({ status: 2, stdout: '' });
    expect(stderr).to.include("missing required argument 'path'");
  });

  it('prints a line per script in a folder and the totals, with status 2 if a script is invalid', async () => {
    workplace.file('b-differs.test', GREETING);
    workplace.file('b-differs.sol', '0 0: goodbye');
    workplace.file('a-passes.test', GREETING);
    workplace.file('a-passes.sol', '0 0: hello');
    workplace.file('c-is-bad.test', NO_SUCH_SERVER);
    workplace.file('c-is-bad.sol', '');
    const { status, stdout, stderr } = await workplace.run(['run', workplace.path]);
    expect(status).to.equal(2);
    expect(stderr).to.equal('');
    const lines = stdout.split('\n');
    expect(lines[0]).to.match(/^pass {2}a-passes +\d/);
    expect(lines[1]).to.match(/^fail {2}b-differs +\d/);
    expect(lines).to.include('      - 0 0: goodbye').and.to.include('      + 0 0: hello');
    expect(stdout)
      .to.match(/^bad {3}c-is-bad/m)
      .and.to.match(/c-is-bad\.test:3: there is no server 3/);
    expect(stdout).to.match(/1 passed, 1 differ, 1 bad in/);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('prints the results of a folder as JSON, with status 1 if an output differs', async () => {
    workplace.file('a.test', GREETING);
    workplace.file('a.sol', '0 0: goodbye');
    const { status, stdout } = await workplace.run(['run', '--json', workplace.path]);
    expect(status).to.equal(1);
    const row: unknown = JSON.parse(stdout);
    expect(row).to.include({ scenario: 'a', result: 'differs' });
    expect(row).to.have.deep.property('differences', [
      { kind: 'missing', text: '0 0: goodbye' },
      { kind: 'unexpected', text: '0 0: hello' },
    ]);
  });

  for (const [name, expected] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const) {
    it(`exits with status ${expected} on ${name} and leaves no temporary files`, async () => {
      const child = workplace.start(['run', '--verbose', '-'], 'start 3 1\nsleep 600000\nprintChatLog 0\n');
      const outcome = ended(child);
      if (child.stderr === null) throw new Error('no stderr');
      // The first log line means that the servers are up.
      await once(child.stderr, 'data');
      child.kill(name);
      const { status, stdout } = await outcome;
      expect(status).to.equal(expected);
      expect(stdout).to.equal('');
      expect(workplace.leftBehind).to.deep.equal([]);
    });
  }
});
