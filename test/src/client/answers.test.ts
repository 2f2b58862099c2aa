import { expect } from 'chai';
import type { SynodError } from '../../../actors/support/errors.ts';
import { kv } from '../../../src/applications/key-value-store/application.ts';
import { openKeyValueStore } from '../../../src/applications/key-value-store/client.ts';
import { createSimulatedCluster } from '../../../src/tools/simulation/simulated-cluster.ts';
import { driverOf } from '../../drive.ts';
import { SPECIMENS, shelf } from './programs/shelf.ts';

/** Values that resemble a page, an error or a rejection from a replica or an application. */
const LOOK_ALIKES = [
  Uint8Array.of(7, 0, 255),
  new Uint8Array(0),
  { entries: [['a', 'b']], next: null },
  { error: 'none', code: 'SYNOD_TIMEOUT' },
  { refused: 'with thanks' },
  { refused: 'SYNOD_LETTER', at: 5 },
  { kind: 'expired' },
  [undefined, 'SYNOD_TIMEOUT', 'a list'],
  null,
  undefined,
  '',
];

for (const protocol of ['paxos', 'raft'] as const) {
  describe(`responses with ${protocol}`, () => {
    const { cluster, world } = createSimulatedCluster({
      protocol,
      nodes: 3,
      application: [kv, shelf],
      seed: 1,
    });
    const run = driverOf(world, 5000);
    before(() => run(cluster.start()));
    after(() => cluster[Symbol.asyncDispose]());

    it('return stored values unchanged, even if they resemble errors or protocol messages', async () => {
      const client = await run(cluster.client());
      for (const value of LOOK_ALIKES) {
        expect(await run(client.execute(shelf, value))).to.deep.equal(value);
        expect(await run(client.query(shelf, { kept: true }))).to.deep.equal(value);
      }
    });

    it('carry binary values from the key-value store', async () => {
      const store = openKeyValueStore(await run(cluster.client()));
      const bytes = Uint8Array.of(7, 0, 255);
      await run(store.put('picture', bytes));
      expect(await run(store.get('picture'))).to.deep.equal(bytes);
      expect(await run(store.get('none'))).to.equal(undefined);
      expect(await run(store.compareAndSet('picture', bytes, 'text'))).to.equal(true);
      expect(await run(store.get('picture'))).to.equal('text');
      const entries = store.scan();
      expect((await run(entries.next())).value).to.deep.equal(['picture', 'text']);
      expect((await run(entries.next())).done).to.equal(true);
    });

    it('fail with SYNOD_QUERY_FAILED if the value would not survive encoding', async () => {
      const client = await run(cluster.client());
      const arrived: Record<string, unknown> = {};
      for (const specimen of Object.keys(SPECIMENS) as (keyof typeof SPECIMENS)[]) {
        arrived[specimen] = await run(
          client.query(shelf, { specimen }).catch((error: SynodError) => error.code),
        );
      }
      expect(arrived).to.deep.equal({
        date: new Date(7),
        bigint: -5n,
        point: { x: 1, y: 2 },
        map: 'SYNOD_QUERY_FAILED',
        set: 'SYNOD_QUERY_FAILED',
        error: 'SYNOD_QUERY_FAILED',
        floats: 'SYNOD_QUERY_FAILED',
        function: 'SYNOD_QUERY_FAILED',
        largeBigint: 'SYNOD_QUERY_FAILED',
        half: 'SYNOD_QUERY_FAILED',
        ring: 'SYNOD_QUERY_FAILED',
      });
    });

    it('fail with SYNOD_BAD_OPERATION if the query is not plain data', async () => {
      const client = await run(cluster.client());
      const query = { specimen: new Date() } as never;
      const error = await run(client.query(shelf, query).catch((reason: SynodError) => reason));
      expect(error).to.have.property('code', 'SYNOD_BAD_OPERATION');
    });
  });
}
