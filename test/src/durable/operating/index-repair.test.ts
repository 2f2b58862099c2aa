import { expect } from 'chai';
import { createMachine } from 'xstate';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { type MemoryDisk, MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { TABLES } from '../../../../src/durable/data/records.ts';
import { ActorIndex } from '../../../../src/durable/shard/state/actor-index.ts';
import { IndexRepair } from '../../../../src/durable/shard/state/migrations/index-repair.ts';
import { ActorRecords } from '../../../../src/durable/shard/storage/actor-records.ts';
import { Reads } from '../../../../src/durable/shard/storage/reads.ts';
import { Transaction } from '../../../../src/durable/shard/storage/transaction.ts';
import { openWithDisk, tableSizesOf } from './disks.ts';
import { all, idsOf } from './systems.ts';

const INDEX_TABLES: readonly unknown[] = [TABLES.summary, TABLES.group, TABLES.member, TABLES.indexed];

const order = createMachine({
  initial: 'open',
  on: {
    throw: {
      actions: () => {
        throw new Error('bug');
      },
    },
  },
  states: { open: { on: { pay: 'paying', end: 'ended' } }, paying: {}, ended: { type: 'final' } },
});
const machines = { order };

function indexOf(disk: MemoryDisk): JournalWrite[] {
  return [...disk.records.from('')]
    .filter(({ key }) => INDEX_TABLES.includes(key[0]))
    .map(({ key, value }) => ({ key, value }));
}

function replaceIndex(disk: MemoryDisk, writes: readonly JournalWrite[]): void {
  for (const table of INDEX_TABLES) disk.write({ clear: [table as string] });
  disk.write({ key: [TABLES.indexed], value: undefined });
  for (const write of writes) disk.write(write);
}

/** Runs the repair as a shard does after a start, and returns the number of commits until it has finished. */
function repair(disk: MemoryDisk, run: number, commitsMax = Number.POSITIVE_INFINITY): number {
  const journal = new MemoryJournal({ disk });
  const transaction = new Transaction();
  const timeMs = () => 0;
  const index = new ActorIndex(journal, transaction, timeMs);
  const pass = new IndexRepair({
    reads: new Reads(journal, () => {}),
    records: new ActorRecords(journal),
    index,
    transaction,
    run,
    mayHaveUnindexedRuns: run > 0,
    timeMs,
  });
  for (let commits = 0; ; commits++) {
    pass.advance(() => false);
    if (transaction.urgency === 'optional' || commits === commitsMax) return commits;
    const writes: JournalWrite[] = [];
    index.collect(writes);
    pass.collect(writes);
    transaction.commit(writes);
    journal.commit(writes, () => transaction.noteDurable());
  }
}

describe('the repair of the index', () => {
  async function withOrders(retention = {}) {
    const opened = await openWithDisk({ machines, retention });
    for (const type of ['touch', 'pay', 'end', 'throw']) {
      await (await opened.system.start('order', { id: type })).send({ type });
      await opened.system.advance(1000);
    }
    return opened;
  }

  it('indexes the actors of an earlier release, and retention then removes them', async () => {
    const { system, world, disk } = await withOrders({ doneMs: 60_000, failedMs: 60_000 });
    await using _ = system;
    const before = await all(system.list());
    await world.crash(() => replaceIndex(disk, []));
    // The time of a failure is only in the index.
    const expected = before.map((actor) =>
      actor.id === 'throw' ? { ...actor, enteredAt: system.now() } : actor,
    );
    expect(await all(system.list())).to.deep.equal(expected);
    await system.advance(59_000);
    expect(await idsOf(system.list())).to.deep.equal(['pay', 'throw', 'touch']);
    await system.advance(1000);
    expect(await idsOf(system.list())).to.deep.equal(['pay', 'touch']);
  });

  it('continues after a crash, and counts no actor twice', async () => {
    const { system, world, disk } = await withOrders();
    await using _ = system;
    await world.crash(() => {
      replaceIndex(disk, []);
      const value = new MemoryJournal({ disk }).get([TABLES.actor, 'order', 'pay']);
      for (let copy = 0; copy < 1500; copy++)
        disk.write({ key: [TABLES.actor, 'order', `copy-${copy}`], value });
      repair(disk, 0, 1);
      expect(tableSizesOf(disk)).to.include({ [TABLES.summary]: 1000 });
    });
    await system.get('order', 'touch').send({ type: 'pay' });
    expect((await system.count()).byState).to.deep.equal({ ended: 1, open: 1, paying: 1502 });
    expect(tableSizesOf(disk)).to.include({ [TABLES.summary]: 1504, [TABLES.member]: 1504 });
  });

  it('corrects the index if a leader without an index has run in between, and only then', async () => {
    const { system, world, disk } = await withOrders();
    await using _ = system;
    const stale = indexOf(disk);
    await system.get('order', 'touch').send({ type: 'end' });
    await system.get('order', 'pay').delete();
    await system.start('order', { id: 'new' });
    const counts = await system.count();
    await world.crash(() => {
      replaceIndex(disk, stale);
      // The stale index is from run 0, so run 2 follows a gap.
      expect(repair(disk, 2)).to.equal(2);
      expect(repair(disk, 3)).to.equal(1);
    });
    expect(await system.count()).to.deep.equal(counts);
    expect(await idsOf(system.list())).to.deep.equal(['end', 'new', 'throw', 'touch']);
    expect(await idsOf(system.list({ status: 'active' }))).to.deep.equal(['new']);
    expect(await idsOf(system.list({ status: 'done' }))).to.deep.equal(['end', 'touch']);
  });
});
