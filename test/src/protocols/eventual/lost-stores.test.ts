import { expect } from 'chai';
import { expectEverywhere, World } from './world.ts';

/** Long enough for all stores to be written, and for the tombstones that all servers hold to be collected. */
const SETTLING_MS = 3000;

/** Kills a server and corrupts its store. Its journal stays intact. */
async function loseStore(world: World, server: number): Promise<void> {
  await world.kill(server);
  world.host.storeDiskOf(String(server)).rot(['state']);
}

/**
 * Sets up a key that could be resurrected. While server 2 is partitioned away, server 0 puts the key and loses its
 * store. Its journal keeps the value. Server 1 then deletes the key, and servers 1 and 2 collect the tombstone.
 */
async function worldWithDeletedKey(): Promise<World> {
  const world = await worldWithTombstone();
  await world.link(1, 2, true);
  await world.stabilize();
  for (const server of world.running) await world.forget(server);
  return world;
}

/** Stops before server 2 returns. It has neither the put nor the delete, and server 1 still has the tombstone. */
async function worldWithTombstone(): Promise<World> {
  const world = await World.start({ servers: [0, 1, 2] });
  await world.client('a', 0).put('other', 'x');
  await world.run(SETTLING_MS);
  await world.split([0, 1], [2]);
  await world.stabilize();
  await world.client('b', 0).put('key', 'v');
  await world.stabilize();
  await loseStore(world, 0);
  await world.client('c', 1).delete('key');
  return world;
}

describe('a server of the eventually consistent store that has lost its store but not its journal', () => {
  it('does not resurrect a deleted key', async () => {
    await using world = await worldWithDeletedKey();
    await world.link(0, 1, false);
    await world.restart(0);
    expect(await world.dump(0), 'restored from the journal').to.deep.equal({ key: 'v' });
    expect((await world.status(0)).held, 'the first write was only in the store').to.deep.equal([]);
    await world.split([0], [1, 2], true);
    await world.stabilize();
    await expectEverywhere(world, { other: 'x' });
  });

  it('does not resurrect a deleted key if it meets a new server and restarts before it reaches a complete server', async () => {
    await using world = await worldWithDeletedKey();
    for (const other of [1, 2]) await world.link(0, other, false);
    await world.restart(0);
    await world.join(3, [0]);
    await world.run(SETTLING_MS);
    await world.kill(0);
    await world.restart(0);
    await world.run(SETTLING_MS);
    for (const other of [1, 2]) for (const server of [0, 3]) await world.link(server, other, true);
    await world.stabilize();
    await expectEverywhere(world, { other: 'x' });
  });

  it('does not resurrect a deleted key if it meets a new server that restarted before receiving any data', async () => {
    await using world = await worldWithDeletedKey();
    for (const other of [1, 2]) await world.link(0, other, false);
    await world.restart(0);
    await world.join(3, []);
    await world.kill(3);
    await world.restart(3);
    await world.link(0, 3, true);
    await world.run(SETTLING_MS);
    for (const other of [1, 2]) for (const server of [0, 3]) await world.link(server, other, true);
    await world.stabilize();
    await expectEverywhere(world, { other: 'x' });
  });

  it('does not resurrect a deleted key if it first meets a server that missed both the put and the delete', async () => {
    await using world = await worldWithTombstone();
    await world.link(0, 1, false);
    await world.link(0, 2, true);
    await world.restart(0);
    await world.stabilize();
    expect(await world.dump(2), 'the stale value spreads while server 1 is unreachable').to.deep.equal({
      key: 'v',
      other: 'x',
    });
    await world.link(0, 2, false);
    await world.link(1, 2, true);
    await world.stabilize();
    await world.run(SETTLING_MS);
    await world.link(1, 2, false);
    await world.link(0, 1, true);
    await world.stabilize();
    await world.link(1, 2, true);
    await world.stabilize();
    await expectEverywhere(world, { other: 'x' });
  });

  it('does not resurrect a value after a restart when it drops a tombstone that the other servers have collected', async () => {
    await using world = await World.start({
      servers: [0, 1, 2],
      settings: { writeBehindMs: 1000, collectMs: 50 },
    });
    const client = world.client('a', 1);
    await client.put('other', 'x');
    await world.run(SETTLING_MS);
    await client.put('key', 'v');
    await client.delete('key');
    await world.stabilize();
    for (const server of [0, 1]) await world.forget(server);
    // Server 2 has the put and the delete only in its journal so far.
    await loseStore(world, 2);
    await world.split([0, 1], [2]);
    await world.restart(2);
    expect((await world.status(2)).tombstones, 'restored from the journal').to.equal(1);
    await world.split([0, 1], [2], true);
    await world.stabilize();
    expect((await world.status(2)).tombstones).to.equal(0);
    await world.kill(2);
    await world.restart(2);
    await expectEverywhere(world, { other: 'x' });
  });

  it('treats a store that is older than its journal as lost, so it neither resurrects keys nor reuses counters', async () => {
    await using world = await World.start({ servers: [0, 1, 2], isWatched: false });
    await world.client('a', 0).put('key', 'v');
    await world.stabilize();
    await world.run(SETTLING_MS);
    const store = world.host.storeDiskOf('0');
    const copy = [...store.records.from('')].map(({ key, value }) => ({ key, value: new Uint8Array(value) }));
    await world.client('b', 0).put('other', 'x');
    await world.client('c', 1).delete('key');
    await world.stabilize();
    await world.run(SETTLING_MS);
    await world.kill(0);
    store.erase();
    for (const write of copy) store.write(write);
    await world.restart(0);
    expect(await world.dump(0), 'the contents of the old store').to.deep.equal({ key: 'v' });
    await world.client('d', 0).put('new', 'y');
    await world.stabilize();
    await expectEverywhere(world, { new: 'y', other: 'x' });
  });

  it('spreads the writes that only its journal had, and serves sessions that depend on a write that was overwritten since', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    await world.client('b', 0).put('other', 'x');
    await world.run(SETTLING_MS);
    await world.split([0], [1, 2]);
    const client = world.client('a', 0);
    await client.put('k', 1);
    await client.put('l', 1);
    await loseStore(world, 0);
    await world.restart(0);
    client.moveTo(0);
    const writing = client.put('k', 2);
    await world.split([0], [1, 2], true);
    await writing;
    await world.stabilize();
    await expectEverywhere(world, { k: 2, l: 1, other: 'x' });
    for (const server of [0, 1, 2]) {
      client.moveTo(server);
      expect(await client.get('k'), `the session at server ${server}`).to.deep.equal({ value: 2 });
    }
  });

  it('loses a write that only its store had, and rejects the reads of only the session that made it', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    await world.stabilize();
    await world.split([0], [1, 2]);
    const client = world.client('a', 0);
    await client.put('lost', 1);
    await world.run(SETTLING_MS);
    await loseStore(world, 0);
    await world.restart(0);
    await world.split([0], [1, 2], true);
    await world.stabilize();
    await expectEverywhere(world, {});
    expect(await client.get('lost')).to.equal('ERR_DEP');
    expect(await world.client('b', 0).get('lost')).to.deep.equal({ value: undefined });
  });

  it('drops a delayed write to a deleted key during recovery, even if it has also lost its journal', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    await world.stabilize();
    const [from, to] = ['1', '0'];
    world.host.delayNext({ from, to, type: 'entries', delayMs: 3000, isCopy: true });
    await world.client('a', 1).put('key', 'v');
    await world.client('a', 1).delete('key');
    await world.stabilize();
    for (const server of world.servers) await world.forget(server);
    await world.kill(0);
    world.host.forget('0');
    await world.link(0, 2, false);
    await world.host.changeLink(to, from, { connected: false });
    await world.restart(0);
    await world.run(3000);
    expect(await world.dump(0), 'server 0 has not learned of the delete yet').to.deep.equal({ key: 'v' });
    await world.split([0], [1, 2], true);
    await world.stabilize();
    await expectEverywhere(world, {});
  });
});
