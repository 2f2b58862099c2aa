import { expect } from 'chai';
import { expectEverywhere, World } from './world.ts';

/** Long enough for the tombstones to be collected, and for the stores to be written afterwards. */
const SETTLING_MS = 12_000;

function keysOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}/${at}`);
}

const putsOf = (keys: readonly string[]) => keys.map((key) => ({ key, value: 'v' }));
const deletesOf = (keys: readonly string[]) => keys.map((key) => ({ key, value: undefined }));

/** Returns what a server keeps in memory and on its disks. */
async function costOf(world: World, server: number) {
  const { tombstones, logBytes } = await world.status(server);
  const stored = [...world.host.contentsOf(String(server)).store.range(['versions'])];
  const journalRecords = world.host.diskOf(String(server)).size;
  return { tombstones, versions: stored.length, logBytes, journalRecords };
}

describe('deleted keys of the eventually consistent store', () => {
  it('leave no tombstones or versions after two servers have deleted them concurrently', async () => {
    await using world = await World.start({ servers: [0, 1] });
    const keys = keysOf('k', 20);
    await world.client('a', 0).write(putsOf(keys));
    await world.run(1000);
    expect(await costOf(world, 1)).to.include({ versions: 20 });
    await world.link(0, 1, false);
    for (const server of [0, 1]) await world.client(`c${server}`, server).write(deletesOf(keys));
    await world.link(0, 1, true);
    await world.run(SETTLING_MS);
    await expectEverywhere(world, {});
    for (const server of [0, 1])
      expect(await costOf(world, server)).to.include({ tombstones: 0, versions: 0 });
  });

  it('cost no more when ten times as many are written and deleted while one of three servers is gone', async () => {
    await using world = await World.start({ servers: [0, 1, 2], isWatched: false });
    await world.stabilize();
    await world.kill(2);
    const client = world.client('a', 0);
    const costs = async () => [await costOf(world, 0), await costOf(world, 1)];
    /** Returns the costs after each round, and after the servers have settled. */
    const churn = async (rounds: number) => {
      const during = [];
      for (let round = 0; round < rounds; round++) {
        const keys = keysOf(`${rounds}/${round}`, 20);
        await client.write(putsOf(keys));
        await world.run(100);
        await client.write(deletesOf(keys));
        during.push(...(await costs()));
      }
      await world.run(SETTLING_MS);
      return { during, after: await costs() };
    };
    const few = await churn(40);
    const many = await churn(400);
    expect(many.after).to.deep.equal(few.after);
    for (const cost of many.after) expect(cost).to.include({ tombstones: 0, versions: 0, logBytes: 0 });
    for (const name of ['tombstones', 'versions', 'logBytes', 'journalRecords'] as const) {
      const peakOf = ({ during }: typeof few) => Math.max(...during.map((cost) => cost[name]));
      expect(peakOf(many), `the peak of ${name}`).to.be.at.most(peakOf(few));
    }
    await world.restart(2);
    await world.stabilize();
    await expectEverywhere(world, {});
  });

  it('leave at most tombstonesMax tombstones while a server still waits for another one', async () => {
    const settings = { tombstonesMax: 50, absenceMs: 600_000 };
    await using world = await World.start({ servers: [0, 1], settings });
    await world.stabilize();
    await world.kill(1);
    const client = world.client('a', 0);
    for (let round = 0; round < 10; round++) {
      const keys = keysOf(String(round), 20);
      await client.write([...putsOf(keys), ...deletesOf(keys)]);
      expect((await world.status(0)).tombstones).to.be.at.most(50);
    }
  });

  it('are collected although a session depends on a lost write, which blocks no other session', async () => {
    await using world = await World.start({ servers: [0, 1, 2], journal: 'memory' });
    const unlucky = world.client('unlucky', 0);
    await unlucky.put('before', 1);
    await world.stabilize();
    await world.split([0], [1, 2]);
    await unlucky.put('lost', 2);
    await world.kill(0);
    await world.split([0], [1, 2], true);
    await world.restart(0);
    await world.stabilize();
    unlucky.moveTo(0);
    await unlucky.put('after', 3);
    await world.stabilize();
    const keys = keysOf('k', 10);
    await world.client('other', 1).write([...putsOf(keys), ...deletesOf(keys)]);
    await world.stabilize();
    for (const server of world.servers) await world.forget(server);
    await expectEverywhere(world, { after: 3, before: 1 });
    const reader = world.client('reader', 2);
    expect(await reader.get('after')).to.deep.equal({ value: 3 });
    expect(await reader.get('k/0')).to.deep.equal({ value: undefined });
    expect(await reader.get('before')).to.deep.equal({ value: 1 });
    expect(await unlucky.get('before')).to.equal('ERR_DEP');
  });
});
