import { expect } from 'chai';
import { pack } from '../../../../../actors/encoding/codec.ts';
import { ShardWorld } from '../shard-world.ts';

const ITEMS = Array.from({ length: 100 }, (_, index) => `${index} `.repeat(400));
const range = (length: number) => Array.from({ length }, (_, index) => index);

/** Counts the bytes that the shard writes from now on, by table. */
function countWrites(world: ShardWorld) {
  const disk = world.host.diskOf('0');
  const write = disk.write.bind(disk);
  const counts = { total: 0, mailbox: 0 };
  disk.write = (change) => {
    const bytes = ('value' in change && change.value?.length) || 0;
    counts.total += bytes;
    if ('key' in change && change.key[0] === 'mailbox' && bytes > 0) counts.mailbox += 1;
    write(change);
  };
  return counts;
}

/** Resolves with the highest number of actors that a thread has in memory. */
async function inMemory({ system }: ShardWorld): Promise<number> {
  return Math.max(...(await system.status()).threads.map((thread) => thread.inMemory!));
}

/** Starts an actor with a context of about 120 kB. */
async function largeList(world: ShardWorld) {
  const list = await world.until(world.system.start('list', { id: 'a' }));
  await world.until(list.ask({ type: 'add', item: ITEMS }));
  await world.pass(100);
  return list;
}

describe('the cost of a transition of a large actor', () => {
  it('is a small write, also for an ask and after an eviction or a restart', async () => {
    await using world = await ShardWorld.start({ idleMs: 100 });
    const list = await largeList(world);
    const counts = countWrites(world);
    for (const item of range(20)) {
      if (item % 5 === 3) await world.pass(500);
      if (item === 10) await world.restart();
      const { context } = await world.until(list.ask({ type: 'add', item }));
      expect(context.items).to.deep.equal([ITEMS, ...range(item + 1)]);
    }
    expect(counts.total).to.be.within(1000, 20_000);
  });

  it('includes a whole snapshot often enough to bound the records, which a deletion removes', async () => {
    await using world = await ShardWorld.start();
    const list = await largeList(world);
    for (const _ of range(6)) {
      await world.until(Promise.all(range(100).map((item) => list.send({ type: 'add', item }))));
      await world.pass(100);
      expect(world.recordsIn('dat')).to.be.within(1, 250);
    }
    await world.until(list.ask({ type: 'replace', item: 0 }));
    expect(world.recordsIn('dat')).to.equal(0);
    await world.until(list.ask({ type: 'add', item: ITEMS }));
    await world.until(list.delete());
    await world.pass(100);
    expect(world.recordsIn('dat')).to.equal(0);
  });

  for (const last of ['add', 'replace', 'delete'])
    it(`leaves each unacknowledged ask its own snapshot after a crash that follows '${last}'`, async () => {
      await using world = await ShardWorld.start({ idleMs: 100 });
      const list = await largeList(world);
      world.drops = ({ message }) => message.type === 'replies';
      const asks = range(3).map((item) => list.ask({ type: 'add', item }, { timeoutMs: 60_000 }));
      await world.pass(500);
      (last === 'delete' ? list.delete() : list.send({ type: last, item: 'x'.repeat(5000) })).catch(() => {});
      await world.pass(100);
      await world.restart();
      world.drops = () => false;
      const snapshots = await world.until(Promise.all(asks));
      expect(snapshots.map(({ context }) => context.items)).to.deep.equal(
        [1, 2, 3].map((count) => [ITEMS, ...range(count)]),
      );
    });

  it('is a small update for a subscriber', async () => {
    await using world = await ShardWorld.start();
    const echo = await world.until(world.system.start('echo', { id: 'a' }));
    let bytes = 0;
    world.drops = ({ message }) => {
      if (message.type === 'updates') bytes += pack(message).length;
      return false;
    };
    const seen = range(2).map((): number[] => []);
    for (const counts of seen)
      echo.subscribe(({ context }) => counts.push(context.text.length + context.count));
    await world.pass(100);
    bytes = 0;
    for (const _ of range(3)) await world.until(echo.ask({ type: 'ping' }));
    await world.pass(100);
    for (const counts of seen) expect(counts).to.deep.equal(range(7).map((count) => 20_000 + count));
    expect(bytes).to.be.within(1, 2000);
  });
});

describe('pure events under load', () => {
  it('get no mailbox records', async () => {
    await using world = await ShardWorld.start();
    const lists = await world.until(
      Promise.all(range(300).map((id) => world.system.start('list', { id: `${id}` }))),
    );
    await world.pass(100);
    const counts = countWrites(world);
    const calls = lists.map(async (list) => {
      for (const item of range(4)) await list[item % 2 ? 'ask' : 'send']({ type: 'add', item });
    });
    await world.until(Promise.all(calls));
    expect(counts.mailbox).to.equal(0);
  });
});

describe('a transition that addresses many actors', () => {
  for (const shards of [1, 2])
    it(`keeps within inMemoryMax, and loses nothing in a crash, with ${shards} threads`, async () => {
      await using world = await ShardWorld.start({ shards, inMemoryMax: 50 });
      const mailing = await world.until(world.system.start('mailing', { id: 'm' }));
      let [peak, isOver] = [0, false];
      const watch = (async () => {
        while (!isOver) peak = Math.max(peak, await inMemory(world));
      })();
      for (const item of [0, 1]) {
        await world.until(mailing.ask({ type: 'post', count: 600, starts: true, item }));
        while (
          range(shards).some(
            (shard) => world.recordsIn('mailbox', shard) + world.recordsIn('forward', shard) > 0,
          )
        )
          await world.pass(5);
      }
      isOver = true;
      await world.until(watch);
      expect(peak).to.be.within(50, 80);
      await world.until(mailing.ask({ type: 'post', count: 600, item: 2 }));
      await world.restart();
      await world.pass(1000);
      const snapshots = await world.until(
        Promise.all(range(600).map((id) => world.system.get('list', `${id}`).getSnapshot())),
      );
      for (const { context } of snapshots) expect(context.items).to.deep.equal([0, 1, 2]);
    });

  async function startWorkers(world: ShardWorld, item: string): Promise<() => Promise<number>> {
    const mailing = await world.until(world.system.start('mailing', { id: 'm' }));
    await world.until(mailing.ask({ type: 'post', machine: 'worker', count: 200, starts: true, item }));
    const matches = item === 'forever' ? 'listening' : 'done';
    return async () => (await world.until(world.system.count({ machine: 'worker', matches }))).total;
  }

  it('waits for room while busy actors fill the memory', async () => {
    await using world = await ShardWorld.start({ inMemoryMax: 30 });
    const countDone = await startWorkers(world, 'briefly');
    for (const _ of range(25)) {
      expect(await world.until(inMemory(world))).to.be.below(50);
      await world.pass(1000);
    }
    expect(await countDone()).to.equal(200);
  });

  it('does not wait forever for actors that never become idle', async () => {
    await using world = await ShardWorld.start({ inMemoryMax: 30 });
    const countListening = await startWorkers(world, 'forever');
    await world.pass(35_000);
    expect(await countListening()).to.equal(200);
  });

  for (const isDurable of [true, false])
    it(`lets a caller reach the last of them immediately, in ${isDurable ? 'a durable' : 'an in-memory'} system`, async () => {
      await using world = await ShardWorld.start({ isDurable });
      const mailing = await world.until(world.system.start('mailing', { id: 'm' }));
      await world.until(mailing.ask({ type: 'post', count: 1500, starts: true, item: 0 }));
      const { context } = await world.until(world.system.get('list', '1499').ask({ type: 'add', item: 1 }));
      expect(context.items).to.deep.equal([0, 1]);
    });
});
