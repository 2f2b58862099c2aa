import { expect } from 'chai';
import { PROTOCOL_NAMES } from '../../../src/cluster/protocols.ts';
import { accountOf, Releases } from './application/releases.ts';

for (const protocol of PROTOCOL_NAMES)
  describe(`a closing ${protocol} replica`, () => {
    const settings = { writeBehindMs: 60_000 };

    it('saves every acknowledged operation, so that other code does not apply it again', async () => {
      await using releases = await Releases.start(protocol, '?1', { settings });
      for (let count = 0; count < 5; count++) await releases.credit();
      await releases.close();
      await releases.start('?5');
      expect(await releases.balances()).to.deep.equal([5, 5, 5]);
    });

    it('leaves no operation unsaved while clients keep writing', async () => {
      await using releases = await Releases.start(protocol, '?1', { settings });
      const client = await releases.client();
      let isWriting = true;
      const writers = Array.from({ length: 8 }, async (_, writer) => {
        const results: Record<string, number> = {};
        for (let id = `${writer}`; isWriting; id += '.')
          results[id] = await client.execute(accountOf('1'), ['credit', id]);
        return results;
      });
      await releases.wait(50);
      await releases.close();
      isWriting = false;
      await releases.start('?5');
      const acknowledged = Object.assign({}, ...(await releases.drive(Promise.all(writers))));
      for (const data of await releases.data()) expect(data).to.include(acknowledged);
    });

    it('saves without a majority', async () => {
      await using releases = await Releases.start(protocol, '?1', { settings });
      await releases.credit();
      const { leader } = await releases.drive(releases.cluster.status());
      const { applied } = (await releases.drive(releases.cluster.report(leader!)))!.replica;
      await releases.kill(releases.cluster.nodes.filter((node) => node !== leader));
      await releases.close([leader!]);
      await releases.start('?1', [leader!]);
      expect((await releases.drive(releases.cluster.report(leader!)))!.replica.durable).to.equal(applied);
    });
  });
