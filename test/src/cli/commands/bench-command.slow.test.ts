import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { benchCommand } from '../../../../src/cli/commands/bench-command.ts';
import { Workplace } from '../synod-process.ts';

describe('synod bench', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  it('prints one JSON line per result row with --json', async () => {
    const { status, stdout, stderr } = await workplace.run([
      'bench',
      '--json',
      '--operations',
      'write,failover,restart',
      '--keys',
      '500',
      '--value-bytes',
      '2000',
      '--in-flight',
      '2',
      '--seconds',
      '1',
      '--rounds',
      '1',
    ]);
    expect(stderr).to.equal('');
    expect(status).to.equal(0);
    const [write, failover, restart]: Record<string, unknown>[] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(write).to.include({ protocol: 'paxos', operation: 'write', valueBytes: 2000, inFlight: 2 });
    for (const measured of ['perSecond', 'p50Ms', 'p99Ms', 'memoryMb'])
      expect(write?.[measured]).to.be.above(0);
    expect(restart).to.include({ protocol: 'paxos', operation: 'restart', valueBytes: 2000, keys: 500 });
    for (const measured of ['medianMs', 'worstMs']) expect(restart?.[measured]).to.be.above(0);
    expect(failover).to.include({ protocol: 'paxos', operation: 'failover', valueBytes: 2000 });
    for (const measured of ['medianMs', 'worstMs']) expect(failover?.[measured]).to.be.above(0);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('measures the sample application on a node in its own process', async () => {
    const { status, stdout, stderr } = await workplace.run([
      ...['bench', '--protocol', 'raft', '--hosts', '1', '--operations', 'query'],
      ...['--keys', '250', '--in-flight', '2', '--seconds', '1', '--rounds', '1'],
    ]);
    expect([stderr, status]).to.deep.equal(['', 0]);
    expect(stdout).to.match(/query\W+100\W+2\W+[1-9]/);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('reports an unreachable database, although its cleanup fails too', async () => {
    const url = `postgres://postgres@${await freeAddress()}/postgres`;
    const { status, stderr } = await workplace.run([
      'bench',
      '--protocol',
      'actors',
      '--operations',
      'postgres',
      '--postgres',
      url,
    ]);
    expect(stderr).to.include('SYNOD_POSTGRES_UNAVAILABLE');
    expect(status).to.equal(1);
  });

  it('measures many durable actors', async () => {
    const args = ['bench', '--json', '--protocol', 'actors', '--operations', 'many', '--actors', '300'];
    const { status, stdout, stderr } = await workplace.run(args);
    expect([stderr, status]).to.deep.equal(['', 0]);
    const many: Record<string, unknown> = JSON.parse(stdout);
    expect(many.queryMs).to.have.keys(
      'list',
      'matches',
      'status',
      'enteredBefore',
      'idPrefix',
      'attributes',
      'count',
    );
    expect(many).to.include({ operation: 'many', actors: 300, timers: 30 });
    for (const measured of ['startedPerSecond', 'openedS', 'perSecond', 'startingMb', 'activeMb', 'mappedMb'])
      expect(many[measured]).to.be.above(0);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  for (const args of [
    ['--operations', 'writes'],
    ['--hosts', '3', '--nodes', '3'],
    ['--protocol', 'actors', '--peer', 'etcd'],
    ['--peer', 'etcd', '--journal', 'memory'],
    ['--peer', 'etcd', '--operations', 'execute'],
    ['--plot', 'no-such-folder/rates.svg'],
    ['--protocol', '2pc', '--operations', 'failover'],
    ['--protocol', '2pc', '--operations', 'lock'],
    ['--operations', 'transaction'],
    ['--value-bytes', '10', '--protocol', 'actors'],
    ['--value-bytes', '10', '--operations', 'write,simulation'],
    ['--value-bytes', '10', '--operations', 'lock'],
    ['--value-bytes', '10', '--application', './package.json'],
    ['--protocol', '2pc', '--nodes', '1'],
    ['--coordinator', 'replicated'],
    ['--protocol', '2pc', '--coordinator', 'both'],
    ['--in-flight', '1,none'],
    ['--seconds', '0'],
    ['--rounds', 'x'],
    ['--journal', 'memory', '--data', 'here'],
    ['--journal', 'memory', '--operations', 'restart'],
    ['--journal', 'paper'],
    ['--protocol', 'eventual', '--operations', 'failover'],
    ['--protocol', 'eventual', '--topologies', 'chain', '--commands', '10'],
  ]) {
    it(`rejects ${args.join(' ')}`, async () => {
      const command = benchCommand(() => {})
        .exitOverride()
        .configureOutput({ writeErr: () => {} });
      const outcome = await command.parseAsync(args, { from: 'user' }).catch((error: unknown) => error);
      expect(String(outcome)).to.match(
        /is not one of|--data requires|restart requires|Allowed choices are lmdb, memory|does not support (failover|lock|transaction)|--value-bytes does not apply|an integer from|2pc requires|--coordinator requires|--hosts requires|--peer requires|no-such-folder does not exist/,
      );
    });
  }

  it('exits with status 3 if no operation has a row', async () => {
    const line = 'bench --operations lock --in-flight 65 --nodes 1 --seconds 1 --rounds 1';
    const { status, stderr } = await workplace.run(line.split(' '));
    expect(stderr)
      .to.include('lock has no row for more than 64 in flight')
      .and.include('nothing was measured');
    expect(status).to.equal(3);
  });

  it('exits with status 2 for an invalid option value', async () => {
    const { status, stdout, stderr } = await workplace.run(['bench', '--seconds', '0']);
    expect([status, stdout]).to.deep.equal([2, '']);
    expect(stderr).to.match(/^synod: --seconds must be an integer/);
  });
});
