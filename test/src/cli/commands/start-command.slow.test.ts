import { once } from 'node:events';
import { join } from 'node:path';
import { expect } from 'chai';
import { createCluster, kv } from 'synod';
import { ended, Workplace } from '../synod-process.ts';

describe('synod start with piped input', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  it('prints results without a prompt and leaves no temporary files', async () => {
    const commands = [
      'set greeting hello   world',
      'get greeting',
      'get nothing',
      '',
      '# a comment',
      'set grass green',
      'scan gr',
      'del grass',
      'scan',
      'send first  message',
      'log',
    ];
    const { status, stdout, stderr } = await workplace.run(['start', '--nodes', '1'], commands.join('\n'));
    expect(stdout.trimEnd().split('\n')).to.deep.equal([
      'greeting = hello   world',
      'nothing = None',
      'grass = green',
      'greeting = hello   world',
      'greeting = hello   world',
      '0 shell: first  message',
    ]);
    expect(status).to.equal(0);
    expect(stderr).to.match(/temporary folder.*--data/);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('prints only a status code and the result items for chat service commands', async () => {
    const commands = [
      'create anna',
      'create "two words"',
      'create anna',
      'message "two words" anna some  text',
      'list *',
      'fetch anna 1',
      'fetch anna 2',
      'crash 0',
      'check anna',
      'check xxxxxxxxxxxxxxxxxxxxx',
      'restart 0',
      'delete anna',
      'check anna',
      'delete 0 key',
      'create "anna',
    ];
    const { status, stdout, stderr } = await workplace.run(['start', '--nodes', '1'], commands.join('\n'));
    expect(stdout.trimEnd().split('\n')).to.deep.equal([
      ...['0', '0', '199', '0'],
      ...['0', 'anna', 'two words'],
      ...['0', 'two words: some  text'],
      ...['1', '199', '101', '0', '102'],
    ]);
    expect(status).to.equal(2);
    expect(stderr.trim().split('\n').slice(1)).to.deep.equal([
      'line 14: unexpected extra argument "key"; write "delete NAME"',
      'line 15: missing closing quote: "anna',
    ]);
  });

  it('keeps data in the --data folder across restarts', async () => {
    const args = ['start', '--nodes', '1', '--data', join(workplace.path, 'data')];
    await workplace.run(args, 'set key value\nsend a message\ncreate anna\n');
    const { status, stdout } = await workplace.run(args, 'get key\nlog\nlist *\n');
    expect(status).to.equal(0);
    expect(stdout).to.equal('key = value\n0 shell: a message\n0\nanna\n');
  });

  it('leaves a --data folder that opens without the applications that it has written to', async () => {
    const dataDir = join(workplace.path, 'data');
    const { status } = await workplace.run(['start', '--data', dataDir], 'send a message\n');
    expect(status).to.equal(0);
    await using cluster = await createCluster({
      protocol: 'paxos',
      nodes: 3,
      dataDir,
      application: kv,
      onWarning: () => {},
    });
    expect(cluster.hasQuorum()).to.equal(true);
  });

  it('creates no folder with --journal memory, and rejects --data', async () => {
    const args = ['start', '--journal', 'memory'];
    const { status, stdout, stderr } = await workplace.run(args, 'set key value\nget key\n');
    expect(status).to.equal(0);
    expect(stdout).to.equal('key = value\n');
    expect(stderr).to.match(/data in memory/);
    expect(workplace.leftBehind).to.deep.equal([]);
    const rejected = await workplace.run([...args, '--data', join(workplace.path, 'data')], '');
    expect(rejected.status).to.equal(2);
    expect(rejected.stderr).to.match(/--data requires --journal lmdb/);
  });

  it('shows crashed nodes and cut links in the status output', async () => {
    const commands = [
      'crash 0',
      'status',
      'restart 0',
      'disconnect 0 1',
      'status',
      'connect 0 1',
      'exit',
      'get key',
    ];
    const { status, stdout } = await workplace.run(['start'], commands.join('\n'));
    expect(status).to.equal(0);
    expect(stdout)
      .to.match(/│ 0 +│ down/)
      .and.to.match(/cut: 0-1/)
      .and.not.to.match(/key/);
  });

  it('names the command `inspect`, which opens one inspector', async () => {
    const child = workplace.start(['start', '--nodes', '1', '--journal', 'memory']);
    const result = ended(child);
    child.stdin!.write('inspect\n');
    const [line] = await once(child.stdout!, 'data');
    expect(await (await fetch(line, { headers: { connection: 'close' } })).text()).to.include('<html');
    child.stdin!.end('inspect\n');
    const { status, stdout, stderr } = await result;
    expect([status, stdout]).to.deep.equal([0, line + line]);
    expect(stderr).to.include('type `inspect`');
  });

  it('continues after an invalid command and exits with status 2', async () => {
    const commands = ['jump', 'get', 'crash 9', 'disconnect 0 0', 'get key'];
    const { status, stdout, stderr } = await workplace.run(['start', '--nodes', '1'], commands.join('\n'));
    expect(status).to.equal(2);
    expect(stdout).to.equal('key = None\n');
    expect(stderr.trim().split('\n').slice(1)).to.deep.equal([
      'line 1: unknown command "jump". Type help to list the commands',
      'line 2: missing argument K; write "get K"',
      'line 3: there is no node 9; the nodes are 0',
      'line 4: cannot link node 0 to itself',
    ]);
  });

  it('without a quorum, fails a write immediately, queues a chat message, and exits with status 1', async () => {
    const commands = ['crash 0', 'set key value', 'send later', 'restart 0', 'get key', 'log'];
    const { status, stdout, stderr } = await workplace.run(['start', '--nodes', '1'], commands.join('\n'));
    expect(status).to.equal(1);
    expect(stderr).to.match(/line 2: the command was not run.*SYNOD_NO_QUORUM/);
    expect(stdout).to.equal('key = None\n0 shell: later\n');
  });

  it('lets servers join and the client move between servers with --protocol eventual', async () => {
    const commands = [
      'set a 1',
      'set b two words',
      'del a',
      'break 0 1',
      'set c 3',
      'move 1',
      'get c',
      'stabilize',
      'create 0 1',
      'stabilize',
      'scan',
      'kill 0',
      'get b',
      'move 0',
      'get b',
      'join 0',
      'get a',
      'join 70',
      'stabilize',
      'print 70',
      'status',
      'print 9',
      'transfer 1',
      'break 1 1',
    ];
    const args = ['start', '--protocol', 'eventual', '--nodes', '2'];
    const { status, stdout, stderr } = await workplace.run(args, commands.join('\n'));
    const lines = stdout.trimEnd().split('\n');
    const cells = lines.filter((line) => line.startsWith('│')).map((line) => line.split('│').slice(1, 5));
    expect(lines.slice(0, 6)).to.deep.equal([
      'b = two words',
      'c = 3',
      'b = two words',
      'a = None',
      'b = two words',
      'c = 3',
    ]);
    expect(cells.map((row) => row.map((cell) => cell.trim()))).to.deep.equal([
      ['server', 'state', 'keys', 'unacknowledged'],
      ['0', 'up, you', '2', '0'],
      ['1', 'up', '2', '0'],
      ['70', 'up', '2', '0'],
    ]);
    expect(
      stderr
        .trim()
        .split('\n')
        .slice(1)
        .map((line) => line.replace(/:.*(SYNOD_\w+).*/, ' $1')),
    ).to.deep.equal([
      'line 7 SYNOD_DEPENDENCY',
      'line 15 SYNOD_UNREACHABLE',
      'line 22: there is no node 9; the nodes are 0, 1, 70',
      'line 23: transfer is a command of raft, not of eventual. To try it, run `npx synod start --protocol raft`',
      'line 24: cannot link node 1 to itself',
    ]);
    expect(status).to.equal(2);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('supports transactions with --protocol 2pc, and rejects the commands of other protocols', async () => {
    const commands = [
      'set a 1',
      'begin',
      'set a 2',
      'set b two   words',
      'get a',
      'scan',
      'commit',
      'get b',
      'commit',
      'begin',
      'del a',
      'begin',
      'abort',
      'scan',
      'crash 2',
      'set a 3',
      'journal 0',
      'restart 2',
      'del a',
      'get a',
      'status',
      'crash 0',
      'set a 4',
      'transfer',
      'exit',
    ];
    const { status, stdout, stderr } = await workplace.run(
      ['start', '--protocol', '2pc', '--nodes', '3'],
      commands.join('\n'),
    );
    const lines = stdout.trimEnd().split('\n');
    expect(lines.slice(0, 9)).to.deep.equal([
      'a = 2',
      'a = 1',
      'committed',
      'b = two   words',
      'a = 2',
      'b = two   words',
      '1.3 BEGIN',
      '1.3 ABORT',
      'a = None',
    ]);
    expect(stdout)
      .to.match(/│ 0 +│ leads +│ \d/)
      .and.to.match(/│ 2 +│ up/);
    expect(stderr.trim().split('\n')).to.have.length(6);
    expect(stderr)
      .to.match(/line 9: a commit failed: the transaction is not open.*SYNOD_UNKNOWN_TRANSACTION/)
      .and.to.match(/line 12: this client already has an open transaction.*SYNOD_TRANSACTION_OPEN/)
      .and.to.match(/line 16: nothing was changed: a follower did not vote in time.*SYNOD_ABORTED/)
      .and.to.match(/line 23: a change was not started and has no effect: the leader.*SYNOD_NO_LEADER/)
      .and.to.match(/line 24: transfer is a command of raft/);
    expect(status).to.equal(2);
    expect(workplace.leftBehind).to.deep.equal([]);
    const rejected = await workplace.run(['start', '--protocol', '2pc', '--nodes', '1']);
    expect(rejected.status).to.equal(2);
    expect(rejected.stderr).to.match(/--protocol 2pc requires --nodes 2 or more/);
  });

  it('keeps committing after the leader crashes with --coordinator replicated', async () => {
    const commands = ['set a 1', 'crash 0', 'set a 2', 'get a', 'add', 'crash 1', 'set a 3', 'exit'];
    const { status, stdout, stderr } = await workplace.run(
      ['start', '--protocol', '2pc', '--coordinator', 'replicated'],
      commands.join('\n'),
    );
    expect(stdout).to.equal('a = 2\n');
    expect(stderr.trim().split('\n')).to.have.length(3);
    expect(stderr)
      .to.match(/line 5: add is a command of raft and 2pc, not of paxos-commit/)
      .and.to.match(
        /line 7: a change was not started and has no effect: no majority of the nodes is up.*SYNOD_NO_LEADER/,
      );
    expect(status).to.equal(1);
    const rejected = await workplace.run(['start', '--coordinator', 'replicated']);
    expect(rejected.status).to.equal(2);
    expect(rejected.stderr).to.match(/--coordinator requires --protocol 2pc/);
  });

  for (const [signal, status] of [
    ['SIGINT', 130],
    ['SIGHUP', null],
  ] as const) {
    it(`exits on ${signal} while waiting for a command, and leaves no temporary files`, async () => {
      const child = workplace.start(['start', '--nodes', '1']);
      const outcome = ended(child);
      child.stdin?.write('set colour blue\nget colour\n');
      await once(child.stdout!, 'data');
      child.kill(signal);
      expect((await outcome).status).to.equal(status);
      expect(workplace.leftBehind).to.deep.equal([]);
    });
  }

  it('rejects a non-numeric node count', async () => {
    const { status, stderr } = await workplace.run(['start', '--nodes', 'many']);
    expect(status).to.equal(2);
    expect(stderr).to.match(/--nodes must be an integer from 1 to/);
  });
});
