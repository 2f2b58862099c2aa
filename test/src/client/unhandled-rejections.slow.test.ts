import { expect } from 'chai';
import { createCluster } from 'synod';
import { codeOf } from '../../errors.ts';
import { careless } from './programs/careless.ts';

describe('an application that leaves a rejected promise unhandled', () => {
  it('causes a warning and stops no node', async () => {
    const ended: unknown[] = [];
    const warnings: Error[] = [];
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 1,
      application: careless,
      onNodeEnded: (_, error) => void ended.push(error),
      onWarning: (warning) => void warnings.push(warning),
    });
    const client = await cluster.client();
    for (const mistake of ['nested', 'stored'] as const)
      expect(await codeOf(client.execute(careless, mistake))).to.equal('SYNOD_OPERATION_FAILED');
    for (const mistake of ['dropped', 'late', 'unprintable'] as const)
      await client.execute(careless, mistake);
    expect(await codeOf(client.query(careless, 'nested'))).to.equal('SYNOD_QUERY_FAILED');
    await client.query(careless, 'dropped');
    await client.execute(careless, 'none');

    expect(ended).to.deep.equal([]);
    expect(warnings.find(({ message }) => message.includes('Error: dropped'))).to.include({
      code: 'SYNOD_UNCAUGHT',
    });
  });
});
