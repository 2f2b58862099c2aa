import { expect } from 'chai';
import { LOGS, outcomeOf, startLog } from './slow-cluster.ts';

const VALUE = 'x'.repeat(10_000);

for (const protocol of LOGS) {
  describe(`a client of ${protocol}`, () => {
    it('sends only placeholders for the writes that have timed out during an outage', async () => {
      await using log = await startLog(protocol);
      const { world, store, finish } = log;
      for (const node of world.nodes) await world.link('clients', node, false);
      const lost = Array.from({ length: 50 }, (_, key) => store.put(`${key}`, VALUE, { timeoutMs: 500 }));
      expect(await finish(Promise.all(lost.map(outcomeOf)))).to.not.include('ok');

      const sent = log.countBytes('clients');
      for (const node of world.nodes) await world.link('clients', node, true);
      await finish(store.put('later', 'value'));
      expect(sent.bytes).to.be.below(VALUE.length);
      expect(await finish(store.get('0'))).to.equal(undefined);
      expect(log.client.inFlight).to.equal(0);
    });

    it('gets the rate of saturated links, and a quick refusal of the excess', async () => {
      await using log = await startLog(protocol);
      const { world, store, finish, pass } = log;
      // The links carry 20 values per second, and the client offers 50.
      log.throttle(200);
      const outcomes: Promise<string>[] = [];
      const startMs = world.clock.now();
      for (let count = 0; count < 600; count++) {
        outcomes.push(outcomeOf(store.put('key', VALUE, { timeoutMs: 4000 })));
        await pass(20);
      }
      const codes = await finish(Promise.all(outcomes));
      const countOf = (code: string) => codes.filter((other) => other === code).length;
      const seconds = (world.clock.now() - startMs) / 1000;
      expect(countOf('ok') / seconds).to.be.above(0.75 * 20);
      expect(codes.slice(300).filter((code) => code !== 'ok' && code !== 'SYNOD_OVERLOADED')).to.deep.equal(
        [],
      );
    });
  });
}
