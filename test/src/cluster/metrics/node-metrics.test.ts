import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { folderSize } from '../../../../src/cluster/metrics/folder-size.ts';
import { NodeMetrics, type WatchedNode } from '../../../../src/cluster/metrics/node-metrics.ts';
import type { NodeState } from '../../../../src/cluster/metrics/node-state.ts';
import { loadPrometheus } from '../../../../src/cluster/metrics/prometheus.ts';
import { loadCertificates } from '../../../../src/cluster/network/certificates.ts';
import { credentialsOf, writeCredentials } from '../../../certificate-files.ts';

const NOBODY = 65_534;

describe('NodeMetrics', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  async function metricsOf(changes: Partial<WatchedNode>): Promise<NodeMetrics> {
    return new NodeMetrics(await loadPrometheus(), {
      state: async () => ({ problem: undefined }),
      traffic: async () => undefined,
      flushTimes: undefined,
      dataDir: join(folder, 'absent'),
      transport: { kind: 'tcp' },
      ...changes,
    });
  }

  const samplesOf = async (metrics: NodeMetrics): Promise<string[]> =>
    (await metrics.text()).match(/^synod_.*/gm) ?? [];

  it('omits values that are no longer known', async () => {
    let state: NodeState = { problem: undefined, term: 3, voters: 3 };
    const traffic = { answers: 5, peers: 2, framesLost: 0 };
    using metrics = await metricsOf({
      state: async () => state,
      traffic: async () => (state.problem === undefined ? traffic : undefined),
    });
    expect(await samplesOf(metrics)).to.include.members(['synod_term 3', 'synod_frames_lost_total 0']);
    expect(await samplesOf(metrics)).to.include('synod_client_messages_total 5');
    state = { problem: 'the node is down' };
    expect(await samplesOf(metrics)).to.deep.equal(['synod_serving 0']);
  });

  it('fails the health check of a node that is serving but not ready', async () => {
    using metrics = await metricsOf({ state: async () => ({ problem: undefined, whyNotReady: 'no vote' }) });
    expect(await metrics.problem()).to.equal('no vote');
    expect(await samplesOf(metrics)).to.deep.equal(['synod_serving 1']);
  });

  it('does not wait for a leader that never responds', async () => {
    using metrics = await metricsOf({ behind: () => new Promise(() => {}) });
    expect(await samplesOf(metrics)).to.deep.equal(['synod_serving 1']);
  });

  it('reports the expiry of the certificate in use and of the CA that signed it', async () => {
    writeCredentials(folder, credentialsOf('only-ip', ['expired-ca', 'ca', 'other-ca']));
    const transport = { kind: 'tcp', ...loadCertificates(folder, ['ca', 'cert', 'key']) } as const;
    using metrics = await metricsOf({ transport });
    const expiry = (file: string, year: number): string =>
      `synod_certificate_expiry_timestamp_seconds{file="${file}"} ${Date.UTC(year, 0) / 1000}`;
    const { cert, key } = credentialsOf('node');
    writeCredentials(folder, { cert });
    expect(await samplesOf(metrics)).to.include.members([expiry('cert', 2110), expiry('ca', 2121)]);
    writeCredentials(folder, { key });
    expect(await samplesOf(metrics)).to.include(expiry('cert', 2120));
  });

  it('skips an unreadable subfolder when it measures the data folder', async () => {
    chmodSync(folder, 0o755);
    mkdirSync(join(folder, '0'));
    writeFileSync(join(folder, '0', 'journal'), 'five.');
    mkdirSync(join(folder, 'lost+found'), { mode: 0 });
    // Root can read every folder.
    const isRoot = process.geteuid?.() === 0;
    if (isRoot) process.seteuid!(NOBODY);
    const bytes = await folderSize(folder);
    if (isRoot) process.seteuid!(0);
    chmodSync(join(folder, 'lost+found'), 0o700);
    expect(bytes).to.equal(5);
  });
});
