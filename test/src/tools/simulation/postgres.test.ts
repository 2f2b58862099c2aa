import { expect } from 'chai';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';

describe('a simulated actor system on PostgreSQL', () => {
  it('violates no invariant while its shards move', async () => {
    const { counts } = await experiment({ protocol: actors, seed: 1, settings: { mode: 'postgres' } });
    expect(counts.takeovers).to.be.above(0);
    expect(counts.committedTransactions).to.be.above(0);
  });

  it('rejects partitions', async () => {
    const settings = { mode: 'postgres', partitions: 4 };
    const error = await experiment({ protocol: actors, seed: 1, settings }).catch(
      (thrown: unknown) => thrown,
    );
    expect(error).to.include({ code: 'SYNOD_BAD_OPTION' });
  });
});
