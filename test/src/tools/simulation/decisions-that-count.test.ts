import { expect } from 'chai';
import { TransactionRoles } from '../../../../src/protocols/transactions/transaction-protocol.ts';
import { WatchedTransactions } from '../../../../src/protocols/transactions/watched-transactions.ts';
import { Runner } from '../../../../src/tools/simulation/runner.ts';

describe('the committed state that the simulator tracks', () => {
  it('includes a commit that the leader has decided but no follower has persisted yet', async () => {
    await using simulated = new WatchedTransactions({
      seed: 1,
      protocol: {
        coordinator: 'single',
        settings: { expected: 'any settings', accepts: () => true },
        invariants: () => ({ disks: [], groups: [], reportedCommitted() {} }),
        roles: () => new TransactionRoles(['recover']),
      },
      nodes: ['0', '1', '2'],
      // With these settings, a follower persists a commit only with its next durable write.
      settings: { presume: 'commit', tidyMs: 1000, writeBehindMs: 1000 },
      instruments: [],
      journal: 'memory',
    });
    const { cluster, host, violations } = simulated;
    const runner = new Runner(host, violations);
    await runner.runWhile(cluster.start(), 1000);
    const client = await cluster.client();
    await runner.runWhile(client.put('key', 'value'), 1000);
    await runner.run(5);
    await cluster.crash(1);
    await cluster.crash(2);
    expect([...simulated.contents.state().keys()]).to.deep.equal(['key']);
  });
});
