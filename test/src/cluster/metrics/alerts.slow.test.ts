import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { FLUSH_BOUNDS_MS } from '../../../../actors/storage/disk/flush-times.ts';
import { FAMILIES } from '../../../../src/actor-system/monitoring/metric-families.ts';
import { NodeMetrics } from '../../../../src/cluster/metrics/node-metrics.ts';
import { loadPrometheus } from '../../../../src/cluster/metrics/prometheus.ts';
import { certificatePath, credentialsOf } from '../../../certificate-files.ts';
import { ROOT } from '../../../files.ts';
import { isInstalled, needs } from '../../../requirements.ts';

const RULES = fileURLToPath(new URL('docs/alerts.yml', ROOT));
const rules = readFileSync(RULES, 'utf8');
const manual = readFileSync(new URL('docs/protocols/cluster-monitoring.md', ROOT), 'utf8');

/** The time series of a healthy node in promtool's notation, with one sample per minute. */
const HEALTHY: Readonly<Record<string, string>> = {
  'up{}': '1x40',
  'synod_serving{}': '1x40',
  'synod_is_leader{}': '1x40',
  'synod_term{}': '3x40',
  'synod_log_behind{}': '0x40',
  'synod_log_applied{}': '5000+9000x40',
  'synod_log_durable{}': '4900+9000x40',
  'synod_peers_connected{}': '2x40',
  'synod_members{kind="voter"}': '3x40',
  'synod_members{kind="learner"}': '0x40',
  'synod_flush_seconds_bucket{le="0.01"}': '0+100x40',
  'synod_flush_seconds_bucket{le="1"}': '0+100x40',
  'synod_flush_seconds_bucket{le="+Inf"}': '0+100x40',
  'synod_frames_lost_total{}': '7x40',
  'synod_actors{status="error"}': '0x40',
  'synod_actor_system_up{}': '1x40',
  'synod_actor_mailbox_depth{}': '2000x40',
  'synod_certificate_expiry_timestamp_seconds{file="cert"}': '9000000x40',
};

/** The exact set of alerts that must fire when the given series differ from the healthy ones. */
const CASES: readonly (readonly [alerts: readonly string[], series: Readonly<Record<string, string>>])[] = [
  [[], {}],
  [['SynodNodeDown'], { 'up{}': '1 0x40', 'synod_serving{}': '1 stale' }],
  [['SynodNotServing'], { 'synod_serving{}': '0x40' }],
  [['SynodNoSingleLeader'], { 'synod_is_leader{}': '0x40' }],
  [['SynodFrequentElections'], { 'synod_term{}': '1+1x40' }],
  [['SynodNodeFallingBehind'], { 'synod_log_behind{}': '0+100x40' }],
  [['SynodStoreFallingBehind'], { 'synod_log_durable{}': '4900x40' }],
  [['SynodPeerDisconnected'], { 'synod_peers_connected{}': '1x40' }],
  [['SynodLearnerStuck'], { 'synod_members{kind="learner"}': '1x40', 'synod_peers_connected{}': '3x40' }],
  [['SynodSlowFlushes'], { 'synod_flush_seconds_bucket{le="0.01"}': '0+50x40' }],
  [['SynodActorsFailed'], { 'synod_actors{status="error"}': '500x40' }],
  [['SynodActorSystemDown'], { 'synod_actor_system_up{}': '0x40' }],
  [['SynodMailboxesGrowing'], { 'synod_actor_mailbox_depth{}': '0+100x40' }],
  [['SynodActorsStranded'], { 'synod_actors_stranded{machine="order"}': '7x40' }],
  [['SynodQueueBehind'], { 'synod_queue_oldest_wait_seconds{queue="mail"}': '0+60x40' }],
  [
    ['SynodQueueLeftPaused'],
    {
      'synod_queue_oldest_wait_seconds{queue="mail"}': '0+60x40',
      'synod_queue_waiting{queue="mail"}': '1x40',
      'synod_queue_paused{queue="mail"}': '1x40',
    },
  ],
  [['SynodInboxNotDraining'], { 'synod_actor_inbox_depth{}': '0+100x40' }],
  [['SynodFramesLost'], { 'synod_frames_lost_total{}': '0+1x40' }],
  [
    ['SynodCertificateExpiresSoon'],
    { 'synod_certificate_expiry_timestamp_seconds{file="cert"}': '86400x40' },
  ],
  [
    ['SynodCertificateExpiresSoon', 'SynodCertificateExpired'],
    { 'synod_certificate_expiry_timestamp_seconds{file="cert"}': '60x40' },
  ],
];

function promtool(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
  expect(status, stdout + stderr).to.equal(0);
}

describe('the alert rules', () => {
  it('refer only to metrics that a node or an actor system reports, and so does the operations guide', async () => {
    const state = { leads: true, term: 1, applied: 1, durable: 1, voters: 1, learners: 0 };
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

    it('each fire for their own fault, and none fires for a healthy node', () => {
      expect(CASES.flatMap(([alerts]) => alerts)).to.include.members(rules.match(/(?<=alert: )\w+/g)!);
      const tests = CASES.map(([alerts, changes]) => ({
        interval: '1m',
        input_series: Object.entries({ ...HEALTHY, ...changes }).map(([series, values]) => ({
          series: series.replace('{', '{job="synod",instance="host0",'),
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
