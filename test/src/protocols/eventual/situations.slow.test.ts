import { expect } from 'chai';
import type { Message } from '../../../../actors/core/address.ts';
import type { TraceRecord } from '../../../../actors/hosts/simulated/index.ts';
import { EVENTUAL_DEFAULTS } from '../../../../machines/eventual/settings.ts';
import { expectEverywhere, NoResponseError, World } from './world.ts';

const CHAIN = [
  [0, 1],
  [1, 2],
  [2, 3],
  [3, 4],
] as const;
const TREE = [
  [0, 1],
  [0, 2],
  [1, 3],
  [1, 4],
] as const;
const FIVE = [0, 1, 2, 3, 4];

describe('the eventually consistent store', () => {
  it('returns a value that was put on the same server, and undefined for a missing or deleted key', async () => {
    await using world = await World.start({ servers: [0, 1] });
    const client = world.client('a', 0);
    await client.put('k', 'v');
    expect(await client.get('k')).to.deep.equal({ value: 'v' });
    expect(await client.get('other')).to.deep.equal({ value: undefined });
    await client.delete('k');
    expect(await client.get('k')).to.deep.equal({ value: undefined });
  });

  for (const [name, links] of [
    ['a mesh', undefined],
    ['a chain', CHAIN],
    ['a tree', TREE],
  ] as const) {
    it(`propagates every write to all servers in ${name} within 1.5 seconds`, async () => {
      await using world = await World.start({ servers: FIVE, ...(links === undefined ? {} : { links }) });
      const expected: Record<string, unknown> = {};
      for (let round = 0; round < 4; round++) {
        for (const server of FIVE) {
          const key = `k${server}.${round}`;
          await world.client(key, server).put(key, server);
          expected[key] = server;
        }
      }
      expect(await world.stabilize()).to.be.below(1500);
      await expectEverywhere(world, expected);
      const quick = world.client('quick', 0);
      await quick.put('last', 1);
      expect(await world.stabilize(), 'faster once the routes are known').to.be.below(100);
    });
  }

  it('reroutes writes when a link is cut, and uses the link again when it heals', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    await world.stabilize();
    await world.link(0, 2, false);
    await world.run(500);
    expect((await world.status(0)).nextHops).to.deep.equal([1, 1]);
    await world.client('a', 0).put('k', 'v');
    expect(await world.stabilize()).to.be.below(100);
    await expectEverywhere(world, { k: 'v' });
    await world.link(0, 2, true);
    await world.run(200);
    expect((await world.status(0)).nextHops).to.deep.equal([1, 2]);
  });

  it('accepts writes on both sides of a partition, and merges them when it heals', async () => {
    await using world = await World.start({ servers: FIVE });
    await world.split([0, 1], [2, 3, 4]);
    const [left, right] = [world.client('left', 0), world.client('right', 3)];
    await left.put('l', 1);
    await left.put('both', 'left');
    await right.put('r', 2);
    await right.put('both', 'right');
    await world.stabilize();
    expect(await world.dump(1)).to.deep.equal({ both: 'left', l: 1 });
    expect(await world.dump(4)).to.deep.equal({ both: 'right', r: 2 });
    await world.split([0, 1], [2, 3, 4], true);
    expect(await world.stabilize()).to.be.below(1500);
    // Of two concurrent writes, the one from the higher server is visible.
    await expectEverywhere(world, { both: 'right', l: 1, r: 2 });
  });

  it('shows the causally later write even if the earlier one came from a higher server', async () => {
    await using world = await World.start({ servers: [0, 1] });
    await world.client('a', 1).put('k', 'first');
    await world.stabilize();
    await world.client('b', 0).put('k', 'second');
    await world.stabilize();
    await expectEverywhere(world, { k: 'second' });
  });

  it('sends only the current versions to a server that joins late', async () => {
    const bytes = new Map<string, number>();
    const trace = (record: TraceRecord) => {
      if (record.event !== 'deliver' || record.to !== '7') return;
      if (record.messages.includes('syncPiece'))
        bytes.set(record.to, (bytes.get(record.to) ?? 0) + record.bytes);
    };
    await using world = await World.start({ servers: [0, 1], trace });
    const client = world.client('a', 0);
    const value = 'x'.repeat(1000);
    for (let round = 0; round < 30; round++)
      await client.write(FIVE.map((key) => ({ key: `k${key}`, value: `${value}${round}` })));
    await client.delete('k0');
    await world.stabilize();
    await world.run(2000);
    await world.join(7);
    expect(await world.stabilize()).to.be.below(1500);
    await expectEverywhere(
      world,
      Object.fromEntries([1, 2, 3, 4].map((key) => [`k${key}`, `${value}29`] as const)),
    );
    expect(bytes.get('7')).to.be.within(4000, 6000);
  });

  it('catches up a server that was down while other servers wrote more than their write logs keep', async () => {
    await using world = await World.start({ servers: [0, 1, 2], settings: { writeLogBytesMax: 4000 } });
    await world.stabilize();
    await world.kill(2);
    const client = world.client('a', 0);
    const expected: Record<string, string> = {};
    for (let round = 0; round < 100; round++) {
      await client.put(`k${round}`, 'x'.repeat(200));
      expected[`k${round}`] = 'x'.repeat(200);
    }
    const { logBytes, logEntries } = await world.status(0);
    expect(logBytes).to.be.within(1, 4000);
    expect(logEntries, 'not acknowledged by server 2').to.equal(100);
    await world.restart(2);
    await world.stabilize();
    await expectEverywhere(world, expected);
    expect((await world.status(0)).logEntries, 'acknowledged by all members').to.equal(0);
  });

  it('keeps all acknowledged writes when all servers are killed and restarted', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    const clients = [0, 1, 2].map((server) => world.client(`c${server}`, server));
    for (const client of clients) await client.put(`k${client.server}`, `v${client.server}`);
    for (const server of [0, 1, 2]) await world.kill(server);
    for (const server of [0, 1, 2]) await world.restart(server);
    for (const client of clients) {
      expect(await client.get(`k${client.server}`)).to.deep.equal({ value: `v${client.server}` });
    }
    await world.stabilize();
    await expectEverywhere(world, { k0: 'v0', k1: 'v1', k2: 'v2' });
    // Repeat after the writes have moved from the journal to the store.
    await world.run(1000);
    for (const server of [0, 1, 2]) await world.kill(server);
    for (const server of [0, 1, 2]) await world.restart(server);
    await expectEverywhere(world, { k0: 'v0', k1: 'v1', k2: 'v2' });
    const { held } = await world.status(0);
    expect(held).to.deep.equal([0, 1, 1, 1, 2, 1]);
    await clients[0]!.put('k0', 'again').catch(() => clients[0]!.put('k0', 'again'));
    expect((await world.status(0)).held, 'the counter continues after the restart').to.deep.equal([
      0, 2, 1, 1, 2, 1,
    ]);
  });

  describe('a session', () => {
    it('reads its own writes: a server that lacks them responds with ERR_DEP for every key until it catches up', async () => {
      await using world = await World.start({ servers: [0, 1], links: [] });
      const client = world.client('a', 0);
      await client.put('k', 'v1');
      client.moveTo(1);
      expect(await client.get('k')).to.equal('ERR_DEP');
      expect(await client.get('other')).to.equal('ERR_DEP');
      expect(await world.client('b', 1).get('k'), 'a new session has no dependencies').to.deep.equal({
        value: undefined,
      });
      await world.link(0, 1, true);
      await world.stabilize();
      expect(await client.get('k')).to.deep.equal({ value: 'v1' });
      expect(await client.get('other')).to.deep.equal({ value: undefined });
    });

    it('can write at a server that lacks its earlier write, and the new write supersedes the earlier one everywhere', async () => {
      await using world = await World.start({ servers: [0, 1], links: [] });
      const client = world.client('a', 0);
      await client.put('k1', 'v1');
      client.moveTo(1);
      await client.put('k1', 'v12');
      client.moveTo(0);
      expect(await client.get('k1')).to.equal('ERR_DEP');
      await world.link(0, 1, true);
      await world.stabilize();
      expect(await client.get('k1'), 'although server 1 had not seen v1').to.deep.equal({ value: 'v12' });
      await expectEverywhere(world, { k1: 'v12' });
    });

    it('gets monotonic reads even if it has not written anything', async () => {
      await using world = await World.start({ servers: [0, 1], links: [] });
      await world.client('writer', 0).put('k', 'new');
      const reader = world.client('reader', 0);
      expect(await reader.get('k')).to.deep.equal({ value: 'new' });
      reader.moveTo(1);
      expect(await reader.get('k')).to.equal('ERR_DEP');
      await world.link(0, 1, true);
      await world.stabilize();
      expect(await reader.get('k')).to.deep.equal({ value: 'new' });
    });

    it('orders its writes after its reads, even at a server that lacks the value that it read', async () => {
      await using world = await World.start({ servers: [0, 1], links: [] });
      await world.client('asks', 1).put('k', 'question');
      const answers = world.client('answers', 1);
      expect(await answers.get('k')).to.deep.equal({ value: 'question' });
      answers.moveTo(0);
      await answers.put('k', 'answer');
      await world.link(0, 1, true);
      await world.stabilize();
      await expectEverywhere(world, { k: 'answer' });
    });

    it('does not inherit the dependencies of a session whose write it reads', async () => {
      await using world = await World.start({ servers: [0, 1, 2], links: [[0, 1]] });
      await world.stabilize();
      await world.client('asks', 0).put('question', '?');
      await world.stabilize();
      const answers = world.client('answers', 0);
      expect(await answers.get('question')).to.deep.equal({ value: '?' });
      answers.moveTo(2);
      await answers.put('answer', '!');
      const reader = world.client('reader', 2);
      expect(await reader.get('answer')).to.deep.equal({ value: '!' });
      expect(await reader.get('question')).to.deep.equal({ value: undefined });
      expect(await answers.get('question'), 'the session that has read the key').to.equal('ERR_DEP');
    });

    it('does not read a value again after it has seen that value replaced by a concurrent one', async () => {
      await using world = await World.start({ servers: [0, 1, 2], links: [] });
      const meet = async (a: number, b: number) => {
        await world.link(a, b, true);
        await world.stabilize();
        await world.link(a, b, false);
      };
      const reader = world.client('reader', 1);
      await reader.put('k', 'middle');
      await world.client('high', 2).put('k', 'high');
      await meet(0, 2);
      // This write supersedes only the value of server 2, so it must also win against the value that lost to that one.
      await world.client('low', 0).put('k', 'low');
      expect(await reader.get('k')).to.deep.equal({ value: 'middle' });
      await meet(1, 2);
      expect(await reader.get('k')).to.deep.equal({ value: 'high' });
      await meet(0, 1);
      expect(await reader.get('k')).to.deep.equal({ value: 'low' });
    });

    it('keeps reading at its server after it has read a write whose predecessor never arrived there', async () => {
      await using world = await World.start({ servers: [0, 1] });
      await world.run(1000);
      world.host.dropMessages({ types: ['entries'] });
      await world.client('a', 0).put('dropped', 1);
      await world.run(10);
      world.host.dropMessages({ types: ['probe', 'syncPiece'] });
      await world.client('b', 0).put('delivered', 2);
      await world.run(100);
      await world.kill(0);
      expect(await world.dump(1)).to.deep.equal({ delivered: 2 });
      const reader = world.client('reader', 1);
      expect(await reader.get('delivered')).to.deep.equal({ value: 2 });
      await reader.put('own', 3);
      expect(await reader.get('own')).to.deep.equal({ value: 3 });
      expect(await reader.get('dropped')).to.deep.equal({ value: undefined });
    });

    it('does not wait for writes that only another session has seen at another server', async () => {
      await using world = await World.start({ servers: [0, 1], links: [] });
      const traveller = world.client('traveller', 0);
      await traveller.put('far', 1);
      traveller.moveTo(1);
      await traveller.put('near', 2);
      const local = world.client('local', 1);
      await local.put('mine', 3);
      expect(await local.get('mine'), 'its own write').to.deep.equal({ value: 3 });
      await local.put('near', 4);
      expect(await local.get('near')).to.deep.equal({ value: 4 });
    });

    it('leaves writes in the same order on all servers after it moves between them', async () => {
      // A session puts u on server 0, then v on server 1, which lacks u. Another session then overwrites v
      // with w there.
      for (const order of [
        [0, 1],
        [1, 0],
      ]) {
        await using world = await World.start({ servers: [0, 1, 2], links: [] });
        const traveller = world.client('traveller', 0);
        await traveller.put('k', 'u');
        traveller.moveTo(1);
        await traveller.put('k', 'v');
        await world.client('local', 1).put('k', 'w');
        for (const server of order) {
          await world.link(server, 2, true);
          await world.stabilize();
        }
        await expectEverywhere(world, { k: 'w' });
        const [status] = await Promise.all([world.status(2)]);
        expect(status.keys).to.equal(1);
      }
    });
  });
});

describe('the eventually consistent store under faults', () => {
  it('propagates every write although frames are lost, duplicated and reordered', async () => {
    for (const seed of [1, 2, 3]) {
      await using world = await World.start({
        servers: FIVE,
        seed,
        network: {
          lossProbability: 0.2,
          duplicateProbability: 0.2,
          reorderProbability: 0.3,
          reorderMsMax: 30,
        },
      });
      const expected: Record<string, unknown> = {};
      for (let round = 0; round < 20; round++) {
        const server = round % 5;
        await world.client(`c${round}`, server).put(`k${round}`, round);
        expected[`k${round}`] = round;
      }
      await world.stabilize();
      await expectEverywhere(world, expected);
    }
  });

  it('resends a lost write without waiting for gossip or further writes', async () => {
    await using world = await World.start({ servers: [0, 1], settings: { gossipMs: 100_000 } });
    await world.run(500);
    world.host.changeNetwork({ lossProbability: 1 });
    await world.client('a', 0).put('k', 'v');
    await world.run(10);
    world.host.changeNetwork({ lossProbability: 0 });
    await world.run(150);
    expect(await world.dump(1)).to.deep.equal({ k: 'v' });
    expect((await world.status(0)).logEntries).to.equal(0);
  });

  it('acknowledges a write that was flushed for another reason, without waiting for gossip or a retry', async () => {
    await using world = await World.start({
      servers: [0, 1, 2],
      settings: { gossipMs: 100_000, retryMsMin: 100_000, exchangeMs: 20 },
    });
    await world.run(500);
    await world.client('a', 0).put('k', 'v');
    await world.run(5);
    world.send(1, { type: 'probe', sender: 2, members: [0, 1, 2], number: 0 } as Message);
    await world.run(100);
    expect((await world.status(0)).isQuiet).to.equal(true);
  });

  it('keeps no write log for a single member, even after a restart', async () => {
    await using world = await World.start({ servers: [0], settings: { writeBehindMs: 10_000 } });
    await world.client('a', 0).put('k', 'v');
    await world.kill(0);
    await world.restart(0);
    expect((await world.status(0)).logEntries).to.equal(0);
    expect(await world.dump(0)).to.deep.equal({ k: 'v' });
  });

  for (const delayMs of [60, 250, 500]) {
    it(`completes a transfer of many pieces over links with ${delayMs} ms of delay while a client writes`, async () => {
      await using world = await World.start({ servers: [0, 1], settings: { pieceBytesMax: 5000 } });
      await world.stabilize();
      await world.link(0, 1, false);
      const client = world.client('a', 0);
      const keys = Array.from({ length: 200 }, (_, at) => `k${at}`);
      for (const key of keys) await client.put(key, 'x'.repeat(100));
      for (const [from, to] of [
        ['0', '1'],
        ['1', '0'],
      ] as const)
        await world.host.changeLink(from, to, { delayMs });
      await world.link(0, 1, true);
      for (let put = 0; put < 100; put++) {
        await client.put('busy', put);
        await world.run(100);
      }
      await world.stabilize(10_000);
      expect(Object.keys(await world.dump(1))).to.have.length(201);
    });
  }

  it('does not count the writes of an interrupted transfer as held, even after a restart', async () => {
    await using world = await World.start({ servers: [0, 1], links: [], settings: { pieceBytesMax: 500 } });
    const client = world.client('a', 0);
    const keys = Array.from({ length: 200 }, (_, at) => `k${at}`);
    for (const key of keys) await client.put(key, 'x'.repeat(100));
    await client.put('k0', 'last');
    await world.link(0, 1, true);
    const dumped = async () => Object.keys(await world.dump(1)).length;
    while ((await dumped()) < 50) await world.run(1);
    await world.link(0, 1, false);
    expect(await dumped()).to.be.within(50, 199);
    client.moveTo(1);
    expect(await client.get('k1')).to.equal('ERR_DEP');
    expect((await world.status(1)).held).to.deep.equal([]);
    await world.kill(1);
    await world.restart(1);
    expect(await client.get('k1')).to.equal('ERR_DEP');
    await world.link(0, 1, true);
    await world.stabilize();
    expect(await client.get('k0')).to.deep.equal({ value: 'last' });
    expect(await dumped()).to.equal(200);
  });

  it('collects a tombstone while a member is down, and still deletes the key there when it returns', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    const client = world.client('a', 0);
    await client.put('k', 'v');
    await client.put('l', 'v');
    await world.stabilize();
    await world.kill(2);
    await client.delete('k');
    await world.run(EVENTUAL_DEFAULTS.absenceMs);
    expect((await world.status(0)).tombstones, 'server 2 may return soon').to.equal(1);
    for (const server of [0, 1]) await world.forget(server);
    await world.restart(2);
    await world.stabilize();
    await world.run(3000);
    for (const server of [0, 1, 2]) expect((await world.status(server)).tombstones).to.equal(0);
    await expectEverywhere(world, { l: 'v' });
    for (const server of [0, 1, 2]) await world.kill(server);
    for (const server of [0, 1, 2]) await world.restart(server);
    await expectEverywhere(world, { l: 'v' });
  });

  it('shows a put from a lower server after the tombstone of the key was collected', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    await world.client('high', 2).put('k', 'v');
    await world.client('high', 2).delete('k');
    await world.stabilize();
    await world.run(3000);
    await world.client('low', 0).put('k', 'again');
    await world.stabilize();
    await expectEverywhere(world, { k: 'again' });
  });

  it("orders a new server's write after a tombstone that only some servers have collected", async () => {
    await using world = await World.start({ servers: [1, 9] });
    await world.client('a', 9).delete('k');
    await world.stabilize();
    await world.forget(1);
    await world.kill(9);
    await world.join(0);
    await world.client('b', 0).put('k', 'new');
    await world.split([0, 1], [9]);
    await world.restart(9);
    expect((await world.status(9)).tombstones).to.equal(1);
    await world.split([0, 1], [9], true);
    await world.stabilize();
    await expectEverywhere(world, { k: 'new' });
  });

  it('converges after an isolated new server writes a key whose tombstone only some servers have collected', async () => {
    await using world = await World.start({ servers: [1, 9] });
    await world.client('a', 9).delete('k');
    await world.stabilize();
    await world.forget(1);
    await world.kill(9);
    await world.join(0, []);
    await world.client('b', 0).put('k', 'new');
    await world.link(0, 1, true);
    await world.restart(9);
    expect((await world.status(9)).tombstones).to.equal(1);
    await world.stabilize();
    await expectEverywhere(world, { k: 'new' });
  });

  it('delays writes at new servers that can reach only each other', async () => {
    await using world = await World.start({ servers: [1, 9], settings: { learnMs: 600_000 } });
    await world.client('a', 9).delete('k');
    await world.stabilize();
    await world.forget(1);
    await world.kill(9);
    await world.join(0, []);
    await world.join(2, [0]);
    const early = await world
      .client('b', 0)
      .put('k', 'new')
      .catch((error: unknown) => error);
    expect(early, 'server 1 may have seen more writes').to.be.instanceOf(NoResponseError);
    for (const newcomer of [0, 2]) await world.link(1, newcomer, true);
    await world.restart(9);
    expect((await world.status(9)).tombstones).to.equal(1);
    await world.stabilize();
    await expectEverywhere(world, { k: 'new' });
  });

  it('keeps delaying writes at a new server that restarts before it has learned which writes they must follow', async () => {
    await using world = await World.start({ servers: [1, 9], settings: { learnMs: 600_000 } });
    await world.client('a', 9).delete('k');
    await world.stabilize();
    await world.forget(1);
    await world.kill(9);
    await world.join(0, []);
    await world.kill(0);
    await world.restart(0);
    const early = await world
      .client('b', 0)
      .put('k', 'new')
      .catch((error: unknown) => error);
    expect(early, 'server 1 may have seen more writes').to.be.instanceOf(NoResponseError);
    await world.link(0, 1, true);
    await world.restart(9);
    expect((await world.status(9)).tombstones).to.equal(1);
    await world.stabilize();
    await expectEverywhere(world, { k: 'new' });
  });

  for (const journal of ['lmdb', 'memory'] as const) {
    it(`gives a server that has lost its ${journal} journal a new origin, and restores its data from other servers`, async () => {
      await using world = await World.start({ servers: [0, 1, 2], journal });
      const client = world.client('a', 0);
      await client.put('k', 'old');
      await world.client('b', 1).put('l', 'v');
      await world.stabilize();
      await world.kill(0);
      if (journal === 'lmdb') world.host.forget('0');
      await world.restart(0);
      client.moveTo(0);
      await world.client('c', 0).put('k', 'new');
      await world.stabilize();
      const held = (await world.status(1)).held;
      expect(held.slice(0, 4), 'the original origins').to.deep.equal([0, 1, 1, 1]);
      expect(held[4]! % 2 ** 32, 'a new incarnation of server 0').to.equal(0);
      expect(held[5]).to.equal(1);
      expect(await client.get('l')).to.deep.equal({ value: 'v' });
      // Even if the two writes to k are concurrent, the higher incarnation wins on every server.
      await expectEverywhere(world, { k: 'new', l: 'v' });
    });
  }

  it('restores the data of a server that has lost only its store, without reusing its counters', async () => {
    await using world = await World.start({ servers: [0, 1, 2] });
    const client = world.client('a', 0);
    for (let round = 0; round < 5; round++) await client.put(`k${round}`, round);
    await world.stabilize();
    await world.run(1000);
    await world.kill(0);
    world.host.storeDiskOf('0').rot(['state']);
    await world.restart(0);
    await world.client('b', 0).put('l', 'v');
    await world.stabilize();
    await expectEverywhere(world, { k0: 0, k1: 1, k2: 2, k3: 3, k4: 4, l: 'v' });
    expect((await world.status(0)).held.slice(0, 2)).to.deep.equal([0, 5]);
    expect(world.warnings.map((warning) => 'code' in warning && warning.code)).to.deep.equal([
      'SYNOD_SET_ASIDE',
    ]);
  });

  it("keeps the journal's writes when a server that has lost only its store writes again and restarts", async () => {
    await using world = await World.start({ servers: [0, 1, 2], links: [], settings: { learnMs: 10 } });
    const client = world.client('a', 0);
    await client.put('k', 1);
    await world.run(1000);
    await client.put('l', 2);
    await world.kill(0);
    world.host.storeDiskOf('0').rot(['state']);
    await world.restart(0);
    client.moveTo(0);
    await client.put('m', 3);
    await world.kill(0);
    await world.restart(0);
    expect(await world.dump(0), 'k was only in the store').to.deep.equal({ l: 2, m: 3 });
    for (const other of [1, 2]) await world.link(0, other, true);
    await world.stabilize();
    await expectEverywhere(world, { l: 2, m: 3 });
  });

  it('does not count a completed transfer as held after the store that had its versions is lost', async () => {
    await using world = await World.start({
      servers: [0, 1, 2],
      links: [],
      settings: { pieceBytesMax: 500, writeBehindMs: 5 },
    });
    const client = world.client('a', 0);
    const keys = Array.from({ length: 200 }, (_, at) => `k${at}`);
    for (const key of keys) await client.put(key, 'x'.repeat(100));
    await world.link(0, 1, true);
    while (world.host.storeDiskOf('1').size < 150) await world.run(1);
    const heldBy1 = async () => (await world.status(1)).held.length;
    while ((await heldBy1()) === 0) await world.run(0.2);
    await world.kill(1);
    world.host.storeDiskOf('1').rot(['state']);
    await world.link(0, 1, false);
    for (let restart = 0; restart < 2; restart++) {
      await world.restart(1);
      client.moveTo(1);
      expect(await client.get('k0'), `restart ${restart}`).to.equal('ERR_DEP');
      await world.kill(1);
    }
    await world.restart(1);
    await world.link(0, 1, true);
    await world.stabilize();
    expect(await client.get('k0')).to.deep.equal({ value: 'x'.repeat(100) });
  });

  it('fails to start a server with a corrupt record and names the record, while other servers continue', async () => {
    await using world = await World.start({ servers: [0, 1], isWatched: false });
    await world.client('a', 0).put('k', 'v');
    await world.stabilize();
    await world.run(1000);
    await world.kill(0);
    const bad = { key: ['versions', 'k'], value: Uint8Array.of(1, 2) };
    world.host.storeDiskOf('0').write(bad);
    let error: unknown;
    await world.restart(0).catch((reason: unknown) => {
      error = reason;
    });
    expect(error).to.include({ code: 'SYNOD_CORRUPT_RECORD' });
    expect(String(error)).to.include('versions k');
    await world.client('b', 1).put('l', 'v');
    expect(await world.dump(1)).to.deep.equal({ k: 'v', l: 'v' });
  });

  it('converges on one member list when two servers join while another is down', async () => {
    await using world = await World.start({ servers: [0, 1] });
    await world.client('a', 0).put('k', 'v');
    await world.stabilize();
    await world.kill(1);
    await world.join(5);
    await world.join(6, [5]);
    await world.client('b', 6).put('l', 'v');
    await world.restart(1);
    await world.stabilize();
    expect((await world.status(1)).members).to.deep.equal([0, 1, 5, 6]);
    await expectEverywhere(world, { k: 'v', l: 'v' });
    expect(world.warnings).to.deep.equal([]);
  });
});
