import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { joinCluster, kv, openKeyValueStore } from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';

describe('the /health and /metrics endpoints', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it('report whether the node is serving, and its log, member and disk metrics', async () => {
    const members = { 0: await freeAddress(), 1: await freeAddress() };
    const listenMetrics = await freeAddress();
    const options = { protocol: 'raft', members, application: kv, onNodeEnded: () => {} } as const;
    const join0 = joinCluster({ ...options, node: 0, dataDir: join(folder, '0'), listenMetrics });
    const health = async () => {
      const response = await fetch(`http://${listenMetrics}/health`);
      return { status: response.status, ...((await response.json()) as object) };
    };
    /**
     * Polls /health until it has the expected status. The endpoint is available before the node has joined.
     */
    const waitForHealth = async (isHealthy: boolean) => {
      for (;;) {
        const found = await health().catch(() => undefined);
        if (found?.status === (isHealthy ? 200 : 503)) return found;
        await pause(20);
      }
    };
    expect(await waitForHealth(false)).to.have.property('reason').that.is.not.empty;
    const other = await joinCluster({ ...options, node: 1, dataDir: join(folder, '1') });
    await using member = await join0;
    expect(await waitForHealth(true)).to.deep.equal({ status: 200, health: true });

    const store = openKeyValueStore(await member.client());
    for (const colour of ['blue', 'green', 'red']) await store.put('colour', colour);
    const text = await (await fetch(`http://${listenMetrics}/metrics`)).text();
    const value = (name: string) => Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
    expect(value('synod_serving')).to.equal(1);
    expect(value('synod_is_leader')).to.equal(Number((await member.status()).leader === 0));
    expect(value('synod_log_applied')).to.be.at.least(3);
    expect(value('synod_members{kind="voter"}')).to.equal(2);
    expect(value('synod_peers_connected')).to.equal(1);
    expect(value('synod_client_messages_total')).to.be.greaterThan(0);
    expect(value('synod_flush_seconds_count')).to.be.at.least(3);
    expect(value('synod_flush_seconds_bucket{le="\\+Inf"}')).to.equal(value('synod_flush_seconds_count'));
    expect(value('synod_data_bytes')).to.be.greaterThan(0);
    expect(text).not.to.match(/^synod_tombstones/m);
    expect(value('process_resident_memory_bytes')).to.be.greaterThan(0);

    await other[Symbol.asyncDispose]();
    expect(await waitForHealth(false))
      .to.have.property('reason')
      .that.matches(/no leader/);
    await member[Symbol.asyncDispose]();
    expect(await health().catch(() => 'closed')).to.equal('closed');
  });

  it('report the number of tombstones on a server of the eventually consistent store', async () => {
    const members = { 0: await freeAddress() };
    const listenMetrics = await freeAddress();
    await using _server = await joinCluster({
      protocol: 'eventual',
      members,
      node: 0,
      dataDir: folder,
      listenMetrics,
    });
    const text = await (await fetch(`http://${listenMetrics}/metrics`)).text();
    expect(text).to.match(/^synod_tombstones 0$/m);
  });
});
