import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { type ActorSystem, connectActorSystem, createActorSystem } from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { FLUSH_BOUNDS_MS } from '../../../../actors/storage/disk/flush-times.ts';
import { NodeMetrics } from '../../../../src/cluster/metrics/node-metrics.ts';
import { loadPrometheus } from '../../../../src/cluster/metrics/prometheus.ts';
import { FAMILIES } from '../../../../src/durable/monitoring/metric-families.ts';
import { certificatePath, credentialsOf, writeCredentials } from '../../../certificate-files.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { isInstalled, needs } from '../../../requirements.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE } from '../../durable/harness.ts';

const RULES = fileURLToPath(new URL('docs/alerts.yml', ROOT));
const rules = readFileSync(RULES, 'utf8');
const manual = readFileSync(new URL('docs/protocols/operating.md', ROOT), 'utf8');

/** The values of series in promtool's notation, with one sample per minute. */
type Series = Readonly<Record<string, string>>;
/** The exact set of alerts that must fire for some series. */
type Case = readonly [alerts: readonly string[], series: Series];

const machines = moduleBeside('./alert-machines', import.meta.url);
const QUIET = { machines, threads: 1, listenMetrics: 0, onWarning() {}, onActorFailed() {} };

/** Returns what a process exports now, as if it stayed so. */
async function scrape(
  { metricsAddress }: Pick<ActorSystem, 'metricsAddress'>,
  awaited: RegExp,
): Promise<Series> {
  let text = '';
  await until(async () => {
    text = await (await fetch(`http://${metricsAddress}/metrics`)).text();
    return awaited.test(text);
  });
  const samples = Array.from(text.matchAll(/^(synod_.*) (\S+)$/gm), ([, name, value]) => [
    name,
    `${value}x40`,
  ]);
  return { up: '1x40', ...Object.fromEntries(samples) };
}

/** Replaces the values of the exported series that match patterns, for a fault that takes minutes to develop. */
function changed(exported: Series, changes: Series): Series {
  const series = { ...exported };
  for (const [pattern, values] of Object.entries(changes)) {
    const names = Object.keys(exported).filter((name) => new RegExp(`^${pattern}\\b`).test(name));
    expect(names, `the series ${pattern}`).not.to.be.empty;
    for (const name of names) series[name] = values;
  }
  return series;
}

function deathsOf(healthy: Series, alert: string): Case[] {
  const removed = Object.fromEntries(
    Object.entries(healthy).map(([name, values]) => [name, values.replace('x40', ' stale')]),
  );
  return [
    [[], healthy],
    [[alert, 'SynodAllProcessesDown'], { ...removed, up: '1 0x40' }],
    [['SynodAllProcessesDown'], removed],
  ];
}

async function casesOfActors(system: ActorSystem, downAlert: string): Promise<Case[]> {
  const healthy = await scrape(system, /^synod_actor_system_up.* 1$[\s\S]*^synod_queue_oldest/m);
  const faults: Case[] = [];
  await system.queue('mail').pause(PATIENT);
  for (const [alert, input, awaited] of [
    ['SynodActorsFailed', undefined, /status="error"/],
    ['SynodActorsStranded', { queue: 'missing' }, /^synod_actors_stranded.* 1$/m],
    ['SynodQueueLeftPaused', { queue: 'mail' }, /^synod_queue_waiting.*mail.* 1$/m],
  ] as const) {
    const [job] = await system.enqueue('job', [{ input }], PATIENT);
    faults.push([[alert], await scrape(system, awaited)]);
    await job!.delete(PATIENT);
  }
  const schedule = system.schedule('stuck');
  await schedule.set({ machine: 'nap', cron: '* * * * * *' }, PATIENT);
  const skipping = await scrape(system, /^synod_schedule_skips\{.*stuck.* ([3-9]|\d\d+)$/m);
  await schedule.delete(PATIENT);
  return [
    ...deathsOf(healthy, downAlert),
    ...faults,
    [['SynodScheduleSkipping'], skipping],
    [[], changed(skipping, { synod_schedule_skips: '2x40' })],
    [[], changed(healthy, { synod_actor_mailbox_depth: '2000x40' })],
    [['SynodMailboxesGrowing'], changed(healthy, { synod_actor_mailbox_depth: '0+100x40' })],
    [['SynodQueueBehind'], changed(healthy, { synod_queue_oldest_wait_seconds: '0+60x40' })],
    [['SynodQueueLeftPaused'], changed(faults.at(-1)![1], { synod_queue_oldest_wait_seconds: '0+60x40' })],
    [['SynodActorSystemDown'], changed(healthy, { synod_actor_system_up: '0x40' })],
  ];
}

async function casesOfFolder(dataDir: string): Promise<Case[]> {
  await using system = await createActorSystem({ ...QUIET, dataDir });
  return await casesOfActors(system, 'SynodProcessDown');
}

async function casesOfPostgres(connectionString: string): Promise<Case[]> {
  const postgres = { connectionString, shards: 2, ...STEADY_LEASE };
  await using worker = await createActorSystem({ ...QUIET, postgres });
  await using client = await connectActorSystem({
    machines,
    postgres,
    listenMetrics: 0,
    onWarning() {},
    onActorFailed() {},
  });
  const healthy = await scrape(worker, /^synod_actor_system_up 1$[\s\S]*^synod_actor_inbox_depth/m);
  const cases = await casesOfActors(worker as unknown as ActorSystem, 'SynodProcessDown');
  await worker.close();
  await client.enqueue('job', [{}], PATIENT);
  return [
    ...cases,
    [['SynodInboxNotDraining'], changed(healthy, { synod_actor_inbox_depth: '0+100x40' })],
    [['SynodActorSystemDown', 'SynodInboxNotDraining'], await scrape(client, /^synod_actor_inbox_depth 1$/m)],
  ];
}

const NODE_FAULTS: readonly Case[] = [
  [
    [],
    {
      synod_log_applied: '5000+9000x40',
      synod_log_durable: '4900+9000x40',
      synod_frames_lost_total: '7x40',
      synod_flush_seconds_bucket: '0+100x40',
    },
  ],
  [['SynodNotServing'], { synod_serving: '0x40' }],
  [['SynodNoSingleLeader'], { synod_is_leader: '0x40' }],
  [['SynodFrequentElections'], { synod_term: '1+1x40' }],
  [['SynodNodeFallingBehind'], { synod_log_behind: '0+100x40' }],
  [['SynodStoreFallingBehind'], { synod_log_applied: '5000+9000x40' }],
  [['SynodPeerDisconnected'], { 'synod_members.*voter': '3x40' }],
  [['SynodLearnerStuck'], { 'synod_members.*learner': '1x40', synod_peers_connected: '1x40' }],
  [['SynodSlowFlushes'], { 'synod_flush_seconds_bucket.*Inf': '0+100x40' }],
  [['SynodFramesLost'], { synod_frames_lost_total: '0+1x40' }],
  [['SynodCertificateExpiresSoon'], { 'synod_certificate_expiry.*"cert': '86400x40' }],
  [
    ['SynodCertificateExpiresSoon', 'SynodCertificateExpired'],
    { 'synod_certificate_expiry.*"cert': '60x40' },
  ],
];

async function casesOfCluster(folder: string): Promise<Case[]> {
  const tls = writeCredentials(join(folder, 'certs'), credentialsOf('node'));
  const replicate = { protocol: 'raft', node: 0, members: { 0: await freeAddress() }, tls } as const;
  await using system = await createActorSystem({ ...QUIET, dataDir: join(folder, 'node'), replicate });
  const cases = await casesOfActors(system as unknown as ActorSystem, 'SynodNodeDown');
  return [
    ...cases,
    ...NODE_FAULTS.map(([alerts, changes]): Case => [alerts, changed(cases[0]![1], changes)]),
  ];
}

function promtool(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
  expect(status, stdout + stderr).to.equal(0);
}

describe('the alert rules', () => {
  it('refer only to metrics that a node or an actor system reports, and so does the operations guide', async () => {
    const state = { leads: true, term: 1, applied: 1, durable: 1, voters: 1, learners: 0, tombstones: 0 };
    using metrics = new NodeMetrics(await loadPrometheus(), {
      state: async () => ({ problem: undefined, ...state }),
      behind: async () => 0,
      traffic: async () => ({ answers: 0, peers: 0, framesLost: 0 }),
      flushTimes: new Float64Array(FLUSH_BOUNDS_MS.length + 2),
      dataDir: certificatePath(''),
      transport: { kind: 'tcp', credentials: credentialsOf('node') },
    });
    const reported = [...(await metrics.text()).match(/^synod_\w+/gm)!, ...FAMILIES.map(({ name }) => name)];
    expect(reported).to.include.members([...new Set((rules + manual).match(/\bsynod_\w+/g))]);
  });

  describe('with promtool', () => {
    const server = usePostgres();
    let folder = '';
    before(function () {
      needs(this, 'promtool', isInstalled('promtool'));
    });
    beforeEach(() => {
      folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
    });
    afterEach(() => rmSync(folder, { recursive: true, force: true }));

    /** JSON is valid YAML. */
    function write(name: string, content: object): string {
      writeFileSync(join(folder, name), JSON.stringify(content));
      return join(folder, name);
    }

    it('are valid, and so are the queries in the operations guide', () => {
      const queries = [...manual.matchAll(/^\| `([^`]*synod_[^`]*)`/gm)];
      const recorded = queries.map(([, expr], index) => ({ record: `query_${index}`, expr }));
      expect(recorded).not.to.be.empty;
      promtool(
        'check',
        'rules',
        RULES,
        write('manual.yml', { groups: [{ name: 'manual', rules: recorded }] }),
      );
    });

    it('each fire for their own fault on the series of real systems, and none fires for a healthy one', async () => {
      const cases = [
        ...(await casesOfFolder(join(folder, 'data'))),
        ...(await casesOfPostgres(server().url)),
        ...(await casesOfCluster(folder)),
      ];
      expect(cases.flatMap(([alerts]) => alerts)).to.include.members(rules.match(/(?<=alert: )\w+/g)!);
      const tests = cases.map(([alerts, exported]) => ({
        interval: '1m',
        input_series: Object.entries(exported).map(([series, values]) => ({
          series: (series.includes('{') ? series : `${series}{}`).replace(
            '{',
            '{job="synod",instance="host0",',
          ),
          values,
        })),
        promql_expr_test: [
          {
            expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
            eval_time: '35m',
            exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
          },
        ],
      }));
      promtool('test', 'rules', write('tests.yml', { rule_files: [RULES], tests }));
    });
  });
});
