import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { hasEtcd, openEtcd } from '../../../../src/tools/bench/peers/etcd.ts';
import { inLongRuns, isLong } from '../../../long.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { needs } from '../../../requirements.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../synod-process.ts';

describe('the further workloads of synod bench', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  it('compares Synod with etcd using one process per node, and plots both', async function () {
    needs(this, 'etcd', hasEtcd());
    const plot = join(workplace.path, 'plot.svg');
    const few = ['--in-flight', '2', '--seconds', '1', '--rounds', '1', '--json', '--plot', plot];
    const { status, stdout, stderr } = await workplace.run([
      ...[
        'bench',
        '--protocol',
        'raft',
        '--hosts',
        '3',
        '--peer',
        'etcd',
        '--operations',
        'write,lock,execute',
      ],
      ...['--keys', '500', '--value-bytes', '10000'],
      ...few,
    ]);
    expect([stderr, status]).to.deep.equal(['', 0]);
    const rows: Record<string, unknown>[] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(rows.map(({ protocol, operation }) => [protocol, operation])).to.deep.equal([
      ['raft', 'write'],
      ['etcd', 'write'],
      ['raft', 'lock'],
      ['etcd', 'lock'],
      ['raft', 'execute'],
    ]);
    expect(rows[2]).to.include.keys('writeRatio', 'peerRatio').and.not.include.keys('valueBytes');
    for (const row of rows)
      for (const measured of ['perSecond', 'p50Ms', 'p99Ms']) expect(row[measured]).to.be.above(0);
    expect(readFileSync(plot, 'utf8')).to.match(/^<svg .*raft write, 2 in flight.*etcd write, 2 in flight/s);
  });

  it("calls etcd's transactions, ranges and watches, also with responses of many chunks", async function () {
    needs(this, 'etcd', hasEtcd());
    await using etcd = await openEtcd({
      nodes: 1,
      dataDir: workplace.path,
      signal: new AbortController().signal,
    });
    const { store, coordination } = etcd;
    const large = 'x'.repeat(200_000);
    const changes: unknown[] = [];
    const watch = await coordination!.watch('a/', {
      changed: (key, value) => changes.push([key, value]),
      failed: (error) => changes.push(error),
    });
    for (const key of ['a/1', 'a0', 'a/2']) await store.put(key, large);
    expect(await coordination!.compareAndSet('a/1', 'other', 'wrong')).to.equal(false);
    expect(await coordination!.compareAndSet('a/1', large, 'new')).to.equal(true);
    await until(() => changes.length === 3);
    await watch.close();
    await etcd.settled();

    const [first, second] = [
      ['a/1', 'new'],
      ['a/2', large],
    ];
    expect(changes).to.deep.equal([['a/1', large], second, first]);
    expect(await coordination!.scan('a/', 5)).to.deep.equal([first, second]);
    expect(await coordination!.scan('a/', 1)).to.deep.equal([first]);
  });

  it('measures the real time needed to simulate one minute', async () => {
    const args = ['bench', '--json', '--protocol', 'raft', '--operations', 'simulation', '--rounds', '1'];
    const { status, stdout, stderr } = await workplace.run(args);
    expect([stderr, status]).to.deep.equal(['', 0]);
    const row: Record<string, unknown> = JSON.parse(stdout);
    expect(row).to.include({ protocol: 'raft', operation: 'simulation', nodes: 3 });
    for (const measured of ['medianMs', 'bestMs', 'cpuMs']) expect(row[measured]).to.be.above(0);
  });

  it('compares durable and replicated actors, and then measures sends', async () => {
    const { status, stdout } = await workplace.run([
      'bench',
      '--json',
      '--protocol',
      'actors',
      ...(isLong ? [] : ['--operations', 'ask,durable,memory,createActor']),
      ...['--rounds', '1', '--seconds', '1'],
    ]);
    expect(status).to.equal(0);
    const all = stdout
      .trim()
      .split('\n')
      .map((line): Record<string, unknown> => JSON.parse(line));
    const rows = all.filter(({ system }) => system !== undefined && system !== 'sqlite');
    const [durable, memory, plain] = ['durable', 'memory', 'createActor'].map((name) =>
      all.find(({ operation }) => operation === name),
    );
    for (const row of [durable, memory, plain])
      for (const measured of ['perSecond', 'cpuUs']) expect(row?.[measured]).to.be.above(0);
    expect(memory?.historyRatio).to.be.above(0);
    expect(rows.map(({ operation, inFlight, system }) => `${operation} ${inFlight} ${system}`)).to.deep.equal(
      [
        ...['ask 1 durable', 'ask 1 replicated', 'ask 1 key-value', 'ask 256 durable', 'ask 256 replicated'],
        ...inLongRuns(
          'workflow 1 durable',
          'workflow 1 replicated',
          'workflow 256 durable',
          'workflow 256 replicated',
        ),
        ...inLongRuns('ask-100kb 256 durable', 'ask-100kb 256 replicated'),
        ...inLongRuns('request-100kb 256 durable', 'request-100kb 256 replicated'),
      ],
    );
    for (const row of rows)
      for (const measured of ['perSecond', 'p50Ms', 'p99Ms', 'flushes']) expect(row[measured]).to.be.above(0);
    for (const ratio of ['durableRatio', 'writeLatencyRatio']) expect(rows[1]?.[ratio]).to.be.above(0);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('measures blocking actions on one host and on three, and the ceiling of the log', async () => {
    const { status, stdout, stderr } = await workplace.run([
      ...['bench', '--json', '--protocol', 'actors', '--operations', 'partitions'],
      ...['--seconds', '1', '--rounds', '1'],
    ]);
    expect([stderr, status]).to.deep.equal(['', 0]);
    const [one, three, ceiling]: Record<string, unknown>[] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(one).to.include({ workload: 'ask-blocking', hosts: 1, partitions: 48 });
    expect(three).to.include({ workload: 'ask-blocking', hosts: 3 });
    expect(ceiling).to.include({ workload: 'ask', hosts: 3 });
    for (const figure of [one?.perSecond, three?.oneHostRatio, ceiling?.perSecond])
      expect(figure).to.be.above(0);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  describe('with --postgres', () => {
    const server = usePostgres();

    it('measures rates, takeovers and churn, and drops its schemas', async () => {
      const { status, stdout, stderr } = await workplace.run([
        ...[
          'bench',
          '--protocol',
          'actors',
          '--operations',
          ['postgres', 'takeover', 'churn', ...inLongRuns('overload')].join(),
          '--postgres',
          server().url,
        ],
        ...['--seconds', '1', '--rounds', '1', '--in-flight', '8', '--actors', '100'],
      ]);
      expect(status, stderr).to.equal(0);
      expect(stdout).to.match(/ask-blocking\W+3\W+256\W+\d.*after kill ms\W+MB\W+100\W.*\b4\W+open\W+\d/s);
      for (const system of inLongRuns('durable', 'replicated', 'postgres'))
        expect(stdout).to.match(new RegExp(`${system}\\W+workflow(\\W+[\\d,.]+){7}`));
      await using client = await server().connect();
      expect((await client.query("SELECT FROM pg_namespace WHERE nspname LIKE 'synod%'")).rowCount).to.equal(
        0,
      );
    });
  });

  it('measures backlogs, and the recovery after kills', async () => {
    const args = [
      'bench',
      '--json',
      '--protocol',
      'actors',
      '--operations',
      'backlog,recovery',
      '--actors',
      '40',
    ];
    const { status, stdout, stderr } = await workplace.run(args);
    expect([stderr, status]).to.deep.equal(['', 0]);
    const rows = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(rows.map(({ work, kills }) => `${work} ${kills}`)).to.deep.equal([
      'timers 0',
      'jobs 0',
      'timers 1',
      'timers 2',
    ]);
    for (const row of rows) expect(Math.min(row.seconds, row.p99Ms, row.memoryMb)).to.be.above(0);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('measures a YCSB workload with in-memory journals', async () => {
    const args = [
      'bench',
      '--json',
      '--operations',
      'ycsb-b',
      '--keys',
      '500',
      '--in-flight',
      '2',
      '--seconds',
      '1',
      '--rounds',
      '1',
    ];
    const { status, stdout } = await workplace.run([...args, '--journal', 'memory']);
    expect(status).to.equal(0);
    expect(JSON.parse(stdout).perSecond).to.be.above(0);
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('reports messages and flushes per operation for each protocol and coordinator', async () => {
    const args = ['--operations', 'write', '--in-flight', '4', '--seconds', '1', '--rounds', '1'];
    const { status, stdout } = await workplace.run([
      'bench',
      '--json',
      '--protocol',
      isLong ? 'paxos,2pc' : '2pc',
      '--coordinator',
      'single,replicated',
      ...args,
    ]);
    expect(status).to.equal(0);
    const rows: Record<string, unknown>[] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(rows.map(({ protocol, coordinator }) => [protocol, coordinator])).to.deep.equal([
      ...inLongRuns(['paxos', undefined]),
      ['2pc', 'single'],
      ['2pc', 'replicated'],
    ]);
    for (const row of rows) {
      expect(row).to.include({ operation: 'write', inFlight: 4 });
      for (const measured of ['perSecond', 'messages', 'flushes']) expect(row[measured]).to.be.above(0);
    }
    expect(workplace.leftBehind).to.deep.equal([]);
  });

  it('measures writes and generated workloads on the eventually consistent store', async () => {
    const args = ['--protocol', 'eventual', '--operations', 'write,workload', '--topologies', 'partition'];
    const few = [
      '--commands',
      '80',
      '--value-bytes',
      '10',
      '--in-flight',
      '2',
      '--seconds',
      '1',
      '--rounds',
      '1',
    ];
    const { status, stdout, stderr } = await workplace.run(['bench', '--json', ...args, ...few]);
    expect({ status, stderr }).to.deep.equal({ status: 0, stderr: '' });
    const [write, ...workloads]: Record<string, unknown>[] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(write).to.include({ protocol: 'eventual', operation: 'write', valueBytes: 10, inFlight: 2 });
    for (const measured of ['perSecond', 'p50Ms', 'p99Ms', 'messages', 'flushes'])
      expect(write?.[measured]).to.be.above(0);
    expect(
      workloads.map(({ topology, commands, valueBytes, inFlight }) => [
        topology,
        commands,
        valueBytes,
        inFlight,
      ]),
    ).to.deep.equal([
      ['partition', 80, 10, 1],
      ['partition', 80, 10, 4096],
    ]);
    for (const { perSecond, seconds } of workloads)
      expect([perSecond, seconds].every((n) => Number(n) > 0)).to.equal(true);
    expect(workplace.leftBehind).to.deep.equal([]);
  });
});
