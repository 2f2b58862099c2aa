import { expect } from 'chai';
import type { JournalRequest } from '../../../../../actors/storage/journal.ts';
import { TABLES } from '../../../../../src/durable/data/records.ts';
import { loadingOnDemand } from '../../../../on-demand-journal.ts';
import { DeployWorld } from '../deploys/deploy-world.ts';
import { releaseOf } from '../deploys/releases.ts';
import { ShardWorld } from '../shard-world.ts';

const IDLE_MS = 1000;

describe('a shard whose journal loads records on demand', () => {
  let loads: (readonly JournalRequest[])[] = [];
  const onDemand = () => ({
    idleMs: IDLE_MS,
    instruments: [loadingOnDemand(1, { delayMsMax: 20, onLoad: (requests) => loads.push(requests) })],
  });

  /** Returns a system with actors that are not in memory. */
  async function withColdLists(count: number) {
    const world = await ShardWorld.start(onDemand());
    const ids = Array.from({ length: count }, (_, id) => String(id));
    const lists = await world.until(Promise.all(ids.map((id) => world.system.start('list', { id }))));
    await world.pass(3 * IDLE_MS);
    loads = [];
    return { world, lists };
  }

  it('reads the actors of a whole batch of operations with one load', async () => {
    const { world, lists } = await withColdLists(50);
    await using _ = world;
    await world.until(Promise.all(lists.map((list) => list.ask({ type: 'add', item: 1 }))));
    expect(loads).to.have.length(1);
    await world.until(Promise.all(lists.map((list) => list.ask({ type: 'add', item: 2 }))));
    expect(loads).to.have.length(1);
  });

  it('requests the records of an actor once, however many operations of a batch are for it', async () => {
    const { world, lists } = await withColdLists(2);
    await using _ = world;
    for (const [index, length] of [1, 50].entries())
      await world.until(
        Promise.all(Array.from({ length }, () => lists[index]!.send({ type: 'add', item: 1 }))),
      );
    expect(loads[1]).to.have.length(loads[0]!.length);
  });

  it('restarts at a cost that does not depend on the number of idle actors', async () => {
    const costs: unknown[] = [];
    for (const count of [5, 400]) {
      const { world } = await withColdLists(count);
      await using _ = world;
      await world.restart();
      await world.pass(1000);
      costs.push([...loads]);
      const ofActors = loads
        .flat()
        .filter((request) => 'prefix' in request && request.prefix[0] === TABLES.actor);
      for (const request of ofActors) expect(request).to.include({ countMax: 1 });
    }
    expect(costs[1]).to.deep.equal(costs[0]);
  });

  it('keeps the events of an actor in order, and loses none in a crash while their receiver is being read', async () => {
    const { world, lists } = await withColdLists(2);
    await using _ = world;
    const [sender, to] = lists;
    await world.until(sender!.ask({ type: 'pass', to, item: 1 }));
    expect(world.recordsIn(TABLES.forward)).to.equal(1);
    await world.restart();
    for (const item of [2, 3, 4]) await world.until(sender!.ask({ type: 'pass', to, item }));
    await world.pass(1000);
    expect((await world.until(to!.getSnapshot())).context.items).to.deep.equal([1, 2, 3, 4]);
  });

  it('drains without waiting for the grace period while a load is in flight, and keeps the waiting event', async () => {
    const { world, lists } = await withColdLists(2);
    const [sender, to] = lists;
    await world.until(sender!.ask({ type: 'pass', to, item: 1 }));
    const startMs = world.host.clock.now();
    await world[Symbol.asyncDispose]();
    expect(world.host.clock.now() - startMs).to.be.below(100);
    expect(world.recordsIn(TABLES.forward)).to.equal(1);
  });

  it('fires the timer of an evicted actor while a backlog of starts is waiting', async () => {
    await using world = await ShardWorld.start({ ...onDemand(), inMemoryMax: 20 });
    const { system } = world;
    const mailing = await world.until(system.start('mailing', { id: 'm' }));
    await world.until(system.start('alarm', { id: 'a' }));
    await world.pass(4900);
    await world.until(mailing.ask({ type: 'post', count: 1000, starts: true, item: 0 }));
    while (world.recordsIn(TABLES.due) > 0) await world.pass(20);
    expect(world.recordsIn(TABLES.actor)).to.be.below(800);
  });

  it('rebuilds a missing index, and lists more actors than one load of a range has', async () => {
    const { world } = await withColdLists(1100);
    await using _ = world;
    await world.until(world.system.crash(0));
    const disk = world.host.diskOf('0');
    for (const table of [TABLES.summary, TABLES.group, TABLES.member]) disk.write({ clear: [table] });
    disk.write({ key: [TABLES.indexed], value: undefined });
    await world.until(world.system.restart(0));
    const ids = new Set<string>();
    const list = async () => {
      for await (const { id } of world.system.list()) ids.add(id);
    };
    await world.until(list());
    expect(ids.size).to.equal(1100);
  });

  it('fires the delays of more actors than one load has, after a deploy has added them', async () => {
    await using world = await DeployWorld.start(releaseOf(), onDemand());
    const ids = await world.startAccounts(300);
    await world.deploy(releaseOf({ delayMs: 60_000 }));
    await world.pass(20_000);
    const dueCount = () =>
      [...world.host.diskOf('0').records.from('')].filter(({ key }) => key[0] === TABLES.due).length;
    expect(dueCount()).to.equal(ids.length);
    await world.pass(50_000);
    expect(dueCount()).to.equal(0);
    expect((await world.contextOf(ids.at(-1)!)).items).to.deep.equal(['due']);
  });

  it('reads the parked mailbox of a stranded actor that is stopped', async () => {
    await using world = await DeployWorld.start(releaseOf(), onDemand());
    await world.startAccounts(1);
    const account = world.system.get('account', '0');
    const teller = await world.until(world.system.start('teller', { id: 't' }));
    await world.deploy(releaseOf({ state: 'active' }));
    for (const item of ['a', 'b']) await world.until(teller.ask({ type: 'pay', to: account, item }));
    await world.pass(3 * IDLE_MS);
    await world.until(account.delete());
    await world.pass(1000);
    expect(world.deadLetters).to.deep.equal(['credit stopped', 'credit stopped']);
  });
});
