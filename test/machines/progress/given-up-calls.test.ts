import { expect } from 'chai';
import { createSimulatedCluster } from 'synod/simulation';
import type { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';
import { controlsOf, LOGS, outcomeOf, startLog } from './slow-cluster.ts';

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
  });
}

/** Offers three times what the links between the nodes carry, and checks the outcomes. */
async function overload(
  world: SimulatedHost,
  put: (value: string, key: string) => Promise<unknown>,
): Promise<void> {
  const { finish, pass, throttle, countBytes } = controlsOf(world);
  const value = 'x'.repeat(100_000);
  throttle(200);
  for (const node of world.nodes) world.throttle('clients', node, 0);
  const sent = countBytes('clients');
  const outcomes: Promise<string>[] = [];
  const startMs = world.clock.now();
  for (let count = 0; count < 120; count++) {
    outcomes.push(outcomeOf(put(value, `${count % 30}`)));
    await pass(166);
  }
  const codes = await finish(Promise.all(outcomes));
  const countOf = (code: string) => codes.filter((other) => other === code).length;
  const seconds = (world.clock.now() - startMs) / 1000;
  expect(countOf('ok') / seconds).to.be.above(0.85 * 2);
  expect(sent.bytes).to.be.below(1.1 * (countOf('ok') + countOf('SYNOD_TIMEOUT')) * value.length);
  // The rate is an estimate, so a few accepted calls time out.
  expect(countOf('ok') + countOf('SYNOD_OVERLOADED')).to.be.above(0.9 * codes.length);
}

describe('a saturated cluster works at the rate of its links, and refuses the excess quickly:', () => {
  for (const protocol of LOGS) {
    it(protocol, async () => {
      await using log = await startLog(protocol);
      await overload(log.world, (value, key) => log.store.put(key, value));
    });
  }

  it('also if the link of the client is as slow', async () => {
    await using log = await startLog('raft');
    log.throttle(200);
    let completed = 0;
    for (let count = 0; count < 500; count++) {
      void outcomeOf(log.store.put('key', 'x'.repeat(20_000))).then((code) => {
        if (code === 'ok' && count >= 250) completed += 1;
      });
      await log.pass(80);
    }
    await log.pass(10_000);
    // The links carry 200 values in 20 s.
    expect(completed).to.be.above(170);
  });

  for (const coordinator of ['single', 'replicated'] as const) {
    it(`2pc with a ${coordinator} coordinator`, async () => {
      const { cluster, world } = createSimulatedCluster({ protocol: '2pc', coordinator, nodes: 3, seed: 1 });
      const { finish } = controlsOf(world);
      await finish(cluster.start());
      const client = await finish(cluster.client());
      await overload(world, (value, key) => client.put(key, value));
      await finish(cluster.close());
    });
  }
});
