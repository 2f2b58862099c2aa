import { expect } from 'chai';
import { type ProgramCluster, startProgram } from 'synod';
import type { ProtocolDefinition } from 'synod/simulation';
import { CostMeter } from '../../../../src/tools/bench/programs/cost-meter.ts';
import { ProgramBench } from '../../../../src/tools/bench/programs/program-bench.ts';
import { programOf } from '../../../../src/tools/simulation/user-protocol/load-protocol.ts';
import { rejectionOf } from '../../../errors.ts';
import { protocol } from '../../cluster/programs/greeters-protocol.ts';

const { definition } = protocol;

describe('the benchmark of a program', () => {
  let cluster: ProgramCluster;
  beforeEach(async () => {
    cluster = await startProgram({ ...programOf(definition), nodes: 1 });
  });
  afterEach(() => cluster.close());

  function run(workload: ProtocolDefinition['workload'], changes: object = {}) {
    const plan = {
      inFlight: [3],
      seconds: 0.1,
      rounds: 1,
      signal: new AbortController().signal,
      progress() {},
    };
    return new ProgramBench({ ...definition, workload }, cluster, { ...plan, ...changes }).run();
  }

  it('records an unfinished operation as info, and starts no other for its client', async () => {
    const { history, notes } = await run(
      async (client) => {
        if (client.client === 1) return;
        if (client.client === 2) return definition.workload(client);
        const end = client.invoke({ f: 'write', value: 0 });
        return client.request('0/peer', { type: 'ignored' }).catch(() => end('fail'));
      },
      { inFlight: [1, 3] },
    );
    expect(
      history.operations.filter(({ argument }) => argument === 0).map(({ outcome }) => outcome),
    ).to.deep.equal(['info']);
    expect(notes.join()).to.match(/^1 of \d+ operations did not finish/);
  });

  it('continues after timeouts, and counts none of them as completed', async () => {
    const { completed, notes } = await run(({ request }) =>
      request('0/peer', { type: 'ignored' }, { timeoutMs: 1 }),
    );
    expect(completed).to.equal(0);
    expect(notes.join()).to.match(/^(\d{2,}) of \1 operations did not finish/);
  });

  it('ends at a mistyped role', async () => {
    const error = await rejectionOf(
      run(({ request }) => request('0/pear', { type: 'read' }), { seconds: 3600 }),
    );
    expect(error.message).to.include('no role "pear"');
  });

  it('ends although a role blocks its thread', async () => {
    const { notes } = await run(({ request }) => request('0/peer', { type: 'block' }));
    expect(notes.join()).to.include('node 0 was down or unresponsive');
  });

  it('counts large values towards the size of its history', async () => {
    const { notes } = await run(
      ({ request, invoke }) => {
        invoke({ f: 'read' })('ok', { value: 'x'.repeat(2 ** 26) });
        return request('0/peer', { type: 'read' });
      },
      { historyBytesMax: 2 ** 26 },
    );
    expect(notes.join()).to.include('ended early');
  });

  it('ends when its history is full', async () => {
    const { notes, rows } = await run(definition.workload, {
      seconds: 3600,
      historyBytesMax: 5000,
      inFlight: [1, 2],
    });
    expect(notes.join()).to.include('ended early');
    expect(rows).to.have.length(1);
  });

  it('keeps the counts of a node through its restart', async () => {
    using meter = new CostMeter(cluster);
    await meter.read();
    for (const writes of [3, 1]) {
      for (let value = 0; value < writes; value++)
        await cluster.request('0/peer', { type: 'write', value }, { retryMs: Number.POSITIVE_INFINITY });
      // The first call may share a sample that began before the last write.
      await meter.read();
      await meter.read();
      await cluster.crash(0);
      await cluster.restart(0);
    }
    expect((await meter.read()).flushes).to.equal(4);
  });
});
