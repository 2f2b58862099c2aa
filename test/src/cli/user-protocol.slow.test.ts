import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { moduleBeside } from '../../files.ts';
import { Workplace } from './synod-process.ts';

const url = moduleBeside('../cluster/programs/greeters-protocol', import.meta.url);
const MODULE = ['--protocol', fileURLToPath(url)];

describe('the command line with a module as its protocol', () => {
  it('has a shell that keeps a write through a failure, and names mistakes', async () => {
    using workplace = new Workplace();
    const data = ['--data', join(workplace.path, 'data')];
    const input = [
      'request 1/peer {"type":"write","value":"a # b"}',
      'fail 1',
      'request 1/peer {"type":"read"}',
      'request 2/peer {}',
      'request 0/pear {"type":"read"}',
      'request 0/peer {type}',
      'request 0/peer {"type":"done"}',
    ];
    const { status, stdout, stderr } = await workplace.run(['start', ...MODULE, ...data], input.join('\n'));
    expect([status, stdout]).to.deep.equal([2, '{"type":"ok"}\n{"type":"value","value":"a # b"}\n']);
    for (const text of [
      'a failure was injected',
      'no node 2',
      'no role "pear"',
      'is not JSON',
      'is reserved',
    ])
      expect(stderr).to.include(text);
    expect((await workplace.run(['backup', join(workplace.path, 'file'), ...data])).stderr).to.include(
      'it comes from a module',
    );
  });

  for (const flags of [[], ['--hosts']])
    it(`runs a script with a relative path ${flags.length === 0 ? 'on threads' : 'as processes'}`, async () => {
      using workplace = new Workplace();
      workplace.file('My Protocol.mjs', `export { protocol } from '${url}';`);
      const script = `# Protocol: ./My Protocol.mjs
        start 2
        timeout 60000
        awaitState 0/peer known
        awaitState 1/peer known.idle
        awaitState 1/peer {"known":"idle"} # a comment
        printState 1/peer
        printState 1/peer/7
        crashServer 1
        printState 1/peer
        request 1/peer {"type":"read"}
        disconnect 0 1
        restartServer 1
        printState 1/peer
        timeout 50
        connect 0 1
        request 0/peer {"type":"garble","text":"a # b"} # a comment
        request 0/peer {"type":"leave"}
        timeout 60000
        awaitState 0/peer gone
        timeout 50
        awaitState 1/peer known`;
      const { status, stdout, stderr } = await workplace.run([
        'run',
        workplace.file('a.test', script),
        ...flags,
      ]);
      expect(stdout).to.equal(
        '{"known":"idle"}\nERR_ACTOR\nERR_CONN\nERR_CONN\ngreeting\nERR_CONN\nERR_CONN\n',
      );
      expect(stderr)
        .to.match(/a\.test:22: .*its state is greeting/)
        .and.include('SYNOD_BAD_FRAME');
      expect([status, workplace.leftBehind]).to.deep.equal([1, []]);
    });

  it('leaves a benchmark undecided if it completes nothing', async () => {
    using workplace = new Workplace();
    const idle = moduleBeside('../tools/simulation/user-protocol/failing-register', import.meta.url);
    const flags = '--seconds 1 --rounds 1 --nodes 1 --journal memory'.split(' ');
    const { status, stderr } = await workplace.run(['bench', '--protocol', idle.href, ...flags]);
    expect(stderr).to.include('undecided: no operation has completed');
    expect(status).to.equal(3);
  });

  it('measures the workload, counts its flushes and checks its history', async () => {
    using workplace = new Workplace();
    const { status, stdout } = await workplace.run([
      'bench',
      ...MODULE,
      ...'--seconds 1 --rounds 1 --in-flight 1 --json'.split(' '),
    ]);
    const [row, findings] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(row).to.include.keys('perSecond', 'p50Ms', 'p99Ms', 'messages');
    expect([status, Math.round(row.flushes), findings.verdict, workplace.leftBehind]).to.deep.equal([
      0,
      1,
      'ok',
      [],
    ]);
  });

  it('refuses the options that cannot work, with status 2', async () => {
    using workplace = new Workplace();
    for (const [args, reason] of [
      [
        ['serve', ...MODULE, '--join', '--node', '0', '--members', '0', '--data', workplace.path],
        'its members are fixed',
      ],
      [['bench', ...MODULE, '--keys', '5'], 'its own workload'],
      [['bench', '--connect', '0'], 'requires a module'],
      [['start', '--protocol', workplace.file('empty.mjs', '')], 'the result of defineProtocol'],
      [['run', workplace.file('a.test', '# protocol: none.ts\nstart 1')], 'relative to the script'],
    ] as const) {
      const { status, stderr } = await workplace.run(args);
      expect(stderr).to.include(reason);
      expect(status).to.equal(2);
    }
  });
});

describe('fail in the shell', () => {
  for (const protocol of ['paxos', '2pc', 'eventual'])
    it(`has the watchdog restart a node of ${protocol}`, async () => {
      using workplace = new Workplace();
      const { status, stdout, stderr } = await workplace.run(
        ['start', '--protocol', protocol],
        'set a 1\nfail 0\nget a\nstatus',
      );
      expect(stderr).to.include('a failure was injected');
      expect(stdout).to.include('a = 1').and.not.include('down');
      expect(status).to.equal(0);
    });
});
