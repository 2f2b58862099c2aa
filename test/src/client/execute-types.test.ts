import { expect } from 'chai';
import type { Application } from '../../../machines/replication/application/application.ts';
import type { Client } from '../../../src/client/client.ts';
import { createSimulatedCluster } from '../../../src/tools/simulation/simulated-cluster.ts';
import { driverOf } from '../../drive.ts';
import { type Total, totals } from './programs/totals.ts';

/** Returns an identity function that compiles only if its argument has exactly the type `Expected`. */
function sameType<Expected>() {
  return <Actual>(
    actual: Actual,
    ..._same: (<T>() => T extends Actual ? 1 : 2) extends <T>() => T extends Expected ? 1 : 2 ? [] : [never]
  ): Actual => actual;
}

describe('the result type of Client.execute', () => {
  it('is inferred from `apply` without refusals, and can also be given explicitly', async () => {
    const { cluster, world } = createSimulatedCluster({
      protocol: 'paxos',
      nodes: 1,
      application: totals,
      seed: 1,
    });
    const run = driverOf(world, 20_000);
    await run(cluster.start());
    const client: Client = await run(cluster.client());
    const results = [
      sameType<Promise<Total>>()(client.execute(totals, 1)),
      sameType<Promise<Total>>()(client.execute<number, Total>(totals, 1)),
      sameType<Promise<unknown>>()(client.execute({ name: totals.name }, 1)),
      sameType<Promise<Total>>()(
        client.execute(totals as Pick<Application<number, Total>, 'name' | 'check'>, 1),
      ),
    ];
    expect(await run(Promise.all(results))).to.deep.equal([1, 2, 3, 4].map((total) => ({ total })));
    expect(await run(sameType<Promise<number>>()(client.query(totals, null)))).to.equal(4);
    await cluster[Symbol.asyncDispose]();
  });
});
