import { expect } from 'chai';
import type { SynodError } from '../../../actors/support/errors.ts';
import { OPERATION_BYTES_MAX, packedBytesOver } from '../../../machines/shared/limits.ts';
import { createSimulatedCluster } from '../../../src/tools/simulation/simulated-cluster.ts';
import { driverOf } from '../../drive.ts';
import { lengths } from './programs/lengths.ts';

const MIB = 1024 * 1024;

describe('large operations, queries and responses', () => {
  const { cluster, world } = createSimulatedCluster({
    protocol: 'raft',
    nodes: 3,
    application: lengths,
    seed: 1,
  });
  const run = driverOf(world);
  before(() => run(cluster.start()));
  after(() => cluster[Symbol.asyncDispose]());

  it('are rejected immediately, naming the limit, if they do not fit in a message', async () => {
    const client = await run(cluster.client());
    const large = new Uint8Array(17 * MIB);
    for (const call of [client.execute(lengths, large), client.query(lengths, large)]) {
      const error: SynodError = await call.then(
        () => expect.fail('expected the call to be rejected'),
        (reason) => reason,
      );
      expect(error.code).to.equal('SYNOD_OPERATION_TOO_LARGE');
      expect(error.message).to.include('15 MiB');
    }
    expect(await run(client.execute(lengths, new Uint8Array(4)))).to.equal(4);
  });

  it('all succeed when each fits in a message but their total does not', async () => {
    const client = await run(cluster.client());
    const large = new Uint8Array(OPERATION_BYTES_MAX - 100);
    const calls = Array.from({ length: 5 }, () => [
      client.execute(lengths, large),
      client.query(lengths, large),
      client.query(lengths, 15 * MIB),
    ]);
    for (const answer of await run(Promise.all(calls.flat())))
      expect(typeof answer === 'number' ? answer : answer.byteLength).to.be.oneOf([
        large.byteLength,
        15 * MIB,
      ]);
  });

  it('are measured by their encoded size, which is only estimated for strings far over the limit', () => {
    const numbers = new Array<number>(1000).fill(1);
    expect(packedBytesOver(1003, numbers)).to.equal(undefined);
    expect(packedBytesOver(1002, numbers)).to.equal(1003);
    expect(packedBytesOver(10, { key: 'ä'.repeat(10) })).to.equal(26);
  });
});
