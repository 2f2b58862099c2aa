import { expect } from 'chai';
import { Meter } from './meter.ts';
import { type TestClient, World } from './world.ts';

const KEY_BYTES = 6;

/** Writes `count` values of `valueBytes` each, in batches. */
async function fill(
  client: TestClient,
  first: number,
  count: number,
  valueBytes: number,
  batch: number,
): Promise<void> {
  for (let at = first; at < first + count; at += batch) {
    await client.write(
      Array.from({ length: batch }, (_, index) => ({
        key: `k${String(at + index).padStart(KEY_BYTES - 1, '0')}`,
        value: 'x'.repeat(valueBytes),
      })),
    );
  }
}

describe('traffic after a partition of the eventual store heals', () => {
  for (const [name, links] of [
    ['a mesh', undefined],
    [
      'a chain',
      [
        [0, 1],
        [1, 2],
        [2, 3],
        [3, 4],
      ] as const,
    ],
  ] as const) {
    for (const [valueBytes, count, batch] of [
      [100, 500, 1],
      [100, 4000, 20],
      [800, 300, 1],
    ] as const) {
      it(`is at most 1.5 times the missing data in ${name}, with ${valueBytes}-byte values in batches of ${batch}`, async () => {
        const meter = new Meter();
        await using world = await World.start({
          servers: [0, 1, 2, 3, 4],
          trace: meter.trace,
          isWatched: false,
          ...(links === undefined ? {} : { links }),
        });
        await world.stabilize();
        const [some, others] = [
          [0, 1],
          [2, 3, 4],
        ] as const;
        const [left, right]: readonly (readonly number[])[] =
          links === undefined ? [some, others] : [[1], [2]];
        await world.split(left!, right!);
        await fill(world.client('left', 0), 0, count, valueBytes, batch);
        await fill(world.client('right', 3), 50_000, count, valueBytes, batch);
        await world.stabilize();
        meter.isOn = true;
        await world.split(left!, right!, true);
        const ms = await world.stabilize();
        const missing = (some.length + others.length) * count * (KEY_BYTES + valueBytes);
        const ratio = meter.bytes / missing;
        if (process.env.SYNOD_PRINT) console.log(ratio, [...meter.byType]);
        expect(ratio, `${JSON.stringify([...meter.byType])} of ${missing}, in ${ms} ms`).to.be.within(1, 1.5);
      });
    }
  }

  it('is at most 1.5 times the missing data while clients continue to write', async () => {
    const meter = new Meter();
    await using world = await World.start({ servers: [0, 1, 2], trace: meter.trace, isWatched: false });
    await world.stabilize();
    await world.split([0], [1, 2]);
    const [left, right] = [world.client('left', 0), world.client('right', 1)];
    await fill(left, 0, 1000, 100, 20);
    await fill(right, 10_000, 1000, 100, 20);
    await world.stabilize();
    meter.isOn = true;
    await world.split([0], [1, 2], true);
    for (let round = 0; round < 50; round++) {
      await fill(left, 20_000 + 20 * round, 20, 100, 20);
      await fill(right, 30_000 + 20 * round, 20, 100, 20);
      await world.run(8);
    }
    await world.stabilize();
    const missing = (3 * 1000 + 4 * 1000) * (KEY_BYTES + 100);
    expect(meter.bytes / missing, JSON.stringify([...meter.byType])).to.be.within(1, 1.5);
  });

  it('includes only the last version of a key that was overwritten many times', async () => {
    const meter = new Meter();
    await using world = await World.start({ servers: [0, 1], trace: meter.trace, isWatched: false });
    await world.stabilize();
    await world.split([0], [1]);
    const client = world.client('a', 0);
    for (let round = 0; round < 100; round++) await client.put('k', 'x'.repeat(1000));
    await world.run(300);
    meter.isOn = true;
    await world.split([0], [1], true);
    await world.stabilize();
    expect(meter.bytes).to.be.below(6000);
    expect(await world.dump(1)).to.deep.equal({ k: 'x'.repeat(1000) });
  });
});
