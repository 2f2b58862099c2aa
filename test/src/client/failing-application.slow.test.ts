import { expect } from 'chai';
import type { SynodError } from '../../../actors/support/errors.ts';
import { RESULT_BYTES_MAX } from '../../../machines/shared/limits.ts';
import { createSimulatedCluster } from '../../../src/tools/simulation/simulated-cluster.ts';
import { driverOf } from '../../drive.ts';
import { FAULTS, type FragileOperation, fragile } from './programs/fragile.ts';

const NODES = [0, 1, 2];

for (const protocol of ['paxos', 'raft'] as const) {
  describe(`an application whose \`apply\` fails, with ${protocol}`, () => {
    const { cluster, world } = createSimulatedCluster({
      protocol,
      nodes: NODES.length,
      application: fragile,
      seed: 1,
    });
    const run = driverOf(world, 20_000);
    before(() => run(cluster.start()));
    after(() => cluster[Symbol.asyncDispose]());

    it('reports the error to the caller, rolls back its writes, and applies later operations, also after a restart', async () => {
      const client = await run(cluster.client());
      const failure = (operation: FragileOperation): Promise<[code: string, message: string]> =>
        run(
          client.execute(fragile, operation).then(
            (result) => expect.fail(`expected a failure, got ${String(result)}`),
            ({ code, message }: SynodError) => [code, message],
          ),
        );
      let count = 0;
      const faults = Object.keys(FAULTS) as (keyof typeof FAULTS)[];
      const failures = new Map<string, readonly [code: string, message: string]>();
      for (const fault of faults) {
        failures.set(fault, await failure({ fault }));
        expect(await run(client.execute(fragile, { put: fault, value: fault }))).to.equal(++count);
      }
      expect(failures.get('errorWithCode')).to.deep.equal(['SYNOD_SHELF_FULL', 'the shelf is full']);
      expect(failures.get('error')![1]).to.equal('application "fragile" failed: Error: no such shelf');
      expect(failures.get('text')![1]).to.equal('application "fragile" failed: a text');
      expect(failures.get('promise')![1]).to.include('must not be async');
      failures.delete('errorWithCode');
      for (const [fault, [code]] of failures) expect(code, fault).to.equal('SYNOD_OPERATION_FAILED');
      expect((await failure({ put: 'k'.repeat(5000), value: 1 }))[1]).to.include('key has 5000 bytes');
      expect((await failure({ put: 'k', value: { at: new Date(0) as never } }))[0]).to.equal(
        'SYNOD_BAD_OPERATION',
      );

      const large = { answerBytes: RESULT_BYTES_MAX + 1 };
      expect((await failure(large))[0]).to.equal('SYNOD_RESULT_TOO_LARGE');
      count += 1; // The operation was applied, although its result was too large to return.

      for (const node of NODES) await run(cluster.crash(node));
      for (const node of NODES) await run(cluster.restart(node));
      expect(await run(client.execute(fragile, { put: 'last', value: 1 }))).to.equal(count + 1);
      const expected = [['count', count + 1], ...faults.sort().map((fault) => [fault, fault])];
      expected.push(['last', 1]);
      for (const node of NODES) {
        const response = await run(client.follow(fragile, null, count, node));
        expect(response?.answer, `node ${node}`).to.have.deep.members(expected);
      }
    });

    it('returns the results of concurrent operations that together exceed the message size limit', async () => {
      const client = await run(cluster.client());
      const answerBytes = 5 * 1024 * 1024;
      const operations = Array.from({ length: 16 }, () => client.execute(fragile, { answerBytes }));
      for (const result of await run(Promise.all(operations))) expect(result).to.have.length(answerBytes);
    });
  });
}
