import { expect } from 'chai';
import { Meter } from './meter.ts';
import { expectEverywhere, World } from './world.ts';

const VALUE = 'x'.repeat(1000);

/** Puts `count` keys at server 0, and returns their values. */
async function fill(world: World, count: number): Promise<Record<string, unknown>> {
  const operations = Array.from({ length: count }, (_, at) => ({ key: `k${at}`, value: VALUE }));
  await world.client('filler', 0).write(operations);
  return Object.fromEntries(operations.map(({ key, value }) => [key, value]));
}

/** Cuts the link between servers 0 and 1, and puts `count` keys that server 1 can get only by a transfer. */
async function fillApart(world: World, count: number): Promise<Record<string, unknown>> {
  await world.stabilize();
  await world.link(0, 1, false);
  await world.stabilize();
  const values = await fill(world, count);
  await world.run(1000);
  return values;
}

async function delayBothWays(world: World, delayMs: number): Promise<void> {
  await world.host.changeLink('0', '1', { delayMs });
  await world.host.changeLink('1', '0', { delayMs });
}

describe('a transfer between servers of the eventually consistent store', () => {
  for (const waitMs of [5, 100, 200]) {
    it(`delivers every key if its source overwrites some and restarts ${waitMs} ms after the first request`, async () => {
      await using world = await World.start({ servers: [0, 1], settings: { pieceBytesMax: 10_000 } });
      const values = await fillApart(world, 40);
      let isRequested = false;
      world.host.trace((record) => {
        isRequested ||= record.event === 'deliver' && record.messages.includes('syncRequest');
      });
      // The request is repeated before the first piece arrives, so the restarted source opens a second transfer.
      await delayBothWays(world, 200);
      await world.link(0, 1, true);
      await world.host.runUntil(() => isRequested, 10_000);
      await world.run(waitMs);
      // The second transfer lists these keys last, so its pieces start at other keys.
      const overwritten = ['k0', 'k1', 'k2'];
      await world.client('a', 0).write(overwritten.map((key) => ({ key, value: 'new' })));
      for (const key of overwritten) values[key] = 'new';
      await world.kill(0);
      await world.restart(0);
      await world.stabilize(20_000);
      await expectEverywhere(world, values);
    });
  }

  for (const delayMs of [1500, 5000]) {
    it(`completes over a link with ${delayMs} ms of delay in each direction`, async () => {
      await using world = await World.start({ servers: [0, 1] });
      const values = await fillApart(world, 1);
      await delayBothWays(world, delayMs);
      await world.link(0, 1, true);
      await world.run(12 * delayMs);
      await expectEverywhere(world, values);
    });
  }

  for (const bytesPerMs of [200, 50]) {
    it(`carries the data about once at ${bytesPerMs} bytes per ms, although each piece makes the hellos time out`, async () => {
      const meter = new Meter();
      await using world = await World.start({ servers: [0, 1], trace: meter.trace, isWatched: false });
      const values = await fillApart(world, 1000);
      const bytes = 1000 * VALUE.length;
      world.host.throttle('0', '1', bytesPerMs);
      meter.isOn = true;
      await world.link(0, 1, true);
      let timeouts = 0;
      let wasNeighbour = false;
      // Runs beyond the end of the transfer, so that the meter also counts copies that are queued on the link.
      for (let ms = 0; ms < (3 * bytes) / bytesPerMs; ms += 50) {
        await world.run(50);
        const isNeighbour = (await world.status(1)).neighbours.includes(0);
        if (wasNeighbour && !isNeighbour) timeouts += 1;
        wasNeighbour = isNeighbour;
      }
      expect(timeouts).to.be.above(1);
      await expectEverywhere(world, values);
      expect(meter.bytes / bytes, JSON.stringify([...meter.byType])).to.be.within(1, 1.5);
    });
  }

  for (const delayMs of [0, 50]) {
    it(`carries the data about once with a syncRetryMs of 1 and ${delayMs} ms of delay`, async () => {
      const meter = new Meter();
      const settings = { syncRetryMs: 1, pieceBytesMax: 20_000 };
      await using world = await World.start({ servers: [0, 1], settings, trace: meter.trace });
      const values = await fillApart(world, 100);
      await delayBothWays(world, delayMs);
      meter.isOn = true;
      await world.link(0, 1, true);
      await world.stabilize();
      await expectEverywhere(world, values);
      expect(meter.bytes / (100 * VALUE.length), JSON.stringify([...meter.byType])).to.be.within(1, 1.5);
    });
  }

  it('removes the keys whose deletes the receiver has missed, without resending the values that it has', async () => {
    const meter = new Meter();
    await using world = await World.start({ servers: [0, 1], trace: meter.trace });
    const values = await fill(world, 200);
    await world.stabilize();
    await world.link(0, 1, false);
    const client = world.client('a', 0);
    for (let at = 0; at < 200; at += 10) {
      await client.delete(`k${at}`);
      delete values[`k${at}`];
    }
    await world.forget(0);
    expect((await world.status(1)).keys).to.equal(200);
    meter.isOn = true;
    await world.link(0, 1, true);
    await world.stabilize();
    await expectEverywhere(world, values);
    expect(meter.bytes, JSON.stringify([...meter.byType])).to.be.below(5 * VALUE.length);
  });
});
