import { expect } from 'chai';
import type { JournalWrite } from '../../../../../actors/storage/journal.ts';
import { Reshard } from '../../../../../src/durable/backup/reshard.ts';
import { actorWrite } from '../../../../../src/durable/data/actor-record.ts';
import { TABLES } from '../../../../../src/durable/data/records.ts';
import { ActorRecords } from '../../../../../src/durable/shard/storage/actor-records.ts';
import { testCrashes } from '../../../../../src/durable/testing/index.ts';
import { storedShardOn } from '../../../../../src/protocols/durable/worlds/stored-shard.ts';
import { loadingOnDemand } from '../../../../on-demand-journal.ts';
import { type Chat, follow } from '../../streams/follow.ts';
import { executions, prompt } from '../../streams/machines.ts';
import { ShardWorld, type ShardWorldOptions } from '../shard-world.ts';

const range = (length: number) => Array.from({ length }, (_, index) => index);

/** Starts a system with an actor whose promise is running. */
async function answering(options: ShardWorldOptions = {}, input?: string[]) {
  const world = await ShardWorld.start({ emitted: { eventsMax: 1000 }, ...options });
  const actor: Chat = await world.until(world.system.start('chat', { id: 'c', input }));
  await world.until(actor.send({ type: 'answer' }));
  await world.pass(100);
  const emit = (...texts: unknown[]): Promise<void> => {
    executions.at(-1)!.emit(...texts);
    return world.pass(100);
  };
  return Object.assign(world, { actor, emit });
}

function recordsOf({ host }: ShardWorld) {
  return Array.from(host.diskOf('0').records.from(''), ({ key, value }) => ({ key, value }));
}

/** The clients of all worlds have the same id, so a copied session would deduplicate their calls. */
function recordsToCopy(world: ShardWorld) {
  return recordsOf(world).filter(({ key }) => key[0] !== TABLES.session);
}

async function rewrite(world: ShardWorld, writes: readonly JournalWrite[], shard = 0): Promise<void> {
  await world.until(world.system.crash(shard));
  for (const write of writes) world.host.diskOf(String(shard)).write(write);
  await world.until(world.system.restart(shard));
  await world.pass(100);
}

describe('the log of emitted events', () => {
  it('writes under 1 MB for 300 tokens on a conversation of 400 kB, and no record of the actor', async () => {
    const messages = range(400).map((index) => String(index).padEnd(1000, '.'));
    await using world = await answering({}, messages);
    const disk = world.host.diskOf('0');
    const write = disk.write.bind(disk);
    const tables: unknown[] = [];
    let bytes = 0;
    disk.write = (change) => {
      if ('key' in change) {
        bytes += change.key.join().length + (change.value?.length ?? 0);
        tables.push(change.key[0]);
      }
      write(change);
    };
    await world.until(world.actor.send({ type: 'answer' }));
    await world.pass(100);
    const reader = follow(world.actor);
    await world.emit('first');
    tables.length = 0;
    const flushes = await world.flushesOf(async () => {
      for (const index of range(299))
        world.host.clock.after(10 * index, () => executions.at(-1)!.emit(index));
      await new Promise<void>((resolve) => world.host.clock.after(3000, resolve));
    });
    expect([...new Set(tables)]).to.deep.equal([TABLES.emitted]);
    executions.at(-1)!.resolve('token '.repeat(300));
    await world.pass(100);
    expect(reader.lines).to.have.length(300);
    expect((await world.until(world.actor.getSnapshot())).context.messages).to.have.length(401);
    expect(bytes).to.be.below(50_000);
    expect(flushes).to.be.below(70);
  });

  it('gives a reader the answer of the stored result, wherever the system crashes', async () => {
    await testCrashes({ machines: { prompt }, emitted: { eventsMax: 100 } }, async (system) => {
      const actor = await system.start('prompt', { id: 'p' });
      const runs: Record<string, unknown[]> = {};
      let lastRun = '';
      for await (const { event, run } of actor.events()) {
        runs[run] = [...(runs[run] ?? []), event.text];
        lastRun = run;
      }
      expect(runs[lastRun]).to.deep.equal(await actor.output());
    });
  });

  it('serves an evicted actor in pages, without loading it or its snapshot', async () => {
    const tables = new Set<unknown>();
    const onDemand = loadingOnDemand(1, {
      delayMsMax: 5,
      onLoad(requests) {
        for (const request of requests) if ('key' in request) tables.add(request.key[0]);
      },
    });
    await using world = await answering({ idleMs: 500, instruments: [onDemand] }, ['.'.repeat(10_000)]);
    await world.emit('.'.repeat(300_000), ...range(9));
    await world.until(world.actor.send({ type: 'cancel' }));
    await world.pass(3000);
    tables.clear();
    const reader = follow(world.actor);
    await world.pass(500);
    expect(reader.lines).to.have.length(10);
    expect([...tables]).to.have.members([TABLES.actor, TABLES.summary, TABLES.emitted]);
    expect((await world.until(world.system.status())).threads[0]!.inMemory).to.equal(0);
    await world.until(world.actor.send({ type: 'note' }));
    await world.pass(100);
    expect(reader.lines.at(-1)).to.equal('11 root noted');
  });

  it('costs one message per second for any number of idle readers, and recovers lost messages', async () => {
    await using world = await answering({ isDurable: false });
    const readers = range(600).map(() => follow(world.actor));
    await world.pass(1500);
    world.sent.length = 0;
    await world.pass(10_000);
    expect(world.sent.filter((type) => type === 'readEvents')).to.have.length.within(9, 11);
    for (const lost of ['eventsRead', 'readEvents']) {
      world.drops = ({ message }) => message.type === lost;
      await world.emit(lost);
      world.drops = () => false;
      await world.pass(1100);
    }
    await world.emit('last');
    await world.pass(1100);
    for (const { lines } of readers)
      expect(lines).to.deep.equal(['1 answer eventsRead', '2 answer readEvents', '3 answer last']);
  });

  it('stores only the last events of a promise that emits faster than the disk flushes', async () => {
    await using world = await answering({ emitted: { eventsMax: 4 } });
    const disk = world.host.diskOf('0');
    const write = disk.write.bind(disk);
    let stored = 0;
    disk.write = (change) => {
      if ('key' in change && change.key[0] === TABLES.emitted && change.value !== undefined) stored += 1;
      write(change);
    };
    const text = '.'.repeat(300_000);
    for (const index of range(100)) world.host.clock.after(index / 1000, () => executions.at(-1)!.emit(text));
    await world.pass(100);
    const reader = follow(world.actor);
    await world.pass(100);
    expect(reader.items.map(({ offset }) => offset)).to.deep.equal([97, 98, 99, 100]);
    expect(stored).to.be.below(30);
  });

  it('rejects an event while 32 MiB are waiting to be stored, and keeps the earlier ones', async () => {
    await using world = await answering({ isDurable: false });
    const bytes = new Uint8Array(12 * 1024 * 1024);
    expect(() => executions.at(-1)!.emit(bytes, bytes, bytes))
      .to.throw()
      .with.property('code', 'SYNOD_OVERLOADED');
    await world.emit('small');
    const reader = follow(world.actor, { after: 2 });
    await world.pass(100);
    expect(reader.lines).to.deep.equal(['3 answer small']);
  });

  it('deletes a large log over several commits, and finishes that after a crash', async () => {
    await using world = await answering({ emitted: { eventsMax: 11_000 } });
    await world.emit(...range(12_000));
    expect(world.recordsIn(TABLES.emitted)).to.equal(11_001);
    const disk = world.host.diskOf('0');
    const write = disk.write.bind(disk);
    let halfway: ReturnType<typeof recordsOf> | undefined;
    disk.write = (change) => {
      if ('key' in change && change.key[0] === TABLES.discarded)
        world.host.clock.soon(() => {
          halfway ??= recordsOf(world);
        });
      write(change);
    };
    await world.until(world.actor.delete());
    await world.pass(1000);
    expect(world.recordsIn(TABLES.emitted)).to.equal(0);
    expect(halfway!.filter(({ key }) => key[0] === TABLES.emitted)).to.have.length.within(1, 2000);
    await rewrite(world, halfway!);
    await world.pass(1000);
    expect([world.recordsIn(TABLES.emitted), world.recordsIn(TABLES.discarded)]).to.deep.equal([0, 0]);
  });

  it('continues after a restore to more shards, and still avoids the offsets of deleted actors', async () => {
    await using source = await answering();
    const deleted = await source.until(source.system.start('chat', { id: 'deleted' }));
    await source.until(deleted.send({ type: 'note' }));
    await source.until(deleted.delete());
    await source.emit('before');
    const earlier = follow(source.actor);
    await source.pass(100);
    const reshard = new Reshard(1, { shards: 2, run: 0 });
    const parts = [
      reshard.add(
        0,
        recordsOf(source).map(({ key, value }) => [key, value] as const),
      ),
      reshard.finish(0),
    ];
    await using target = await ShardWorld.start({ shards: 2, idleMs: 5000 });
    for (const shard of [0, 1])
      await rewrite(
        target,
        parts.flatMap((writes) => writes[shard]!),
        shard,
      );
    executions.at(-1)!.emit('after');
    const successor = await target.until(target.system.start('chat', { id: 'deleted' }));
    await target.until(successor.send({ type: 'note' }));
    const [resumed, stale] = [follow(target.system.get('chat', 'c')), follow(successor, { after: 1 })];
    await target.pass(100);
    const { offset } = resumed.items.at(-1)!;
    expect(offset).to.be.above(1000);
    expect(resumed.lines).to.deep.equal([...earlier.lines, `${offset} answer after`]);
    expect(stale.end).to.equal('SYNOD_EVENTS_GONE');
  });

  it('ends a reader whose events the storage has lost by going back in time', async () => {
    await using world = await answering();
    const reader = follow(world.actor);
    await world.emit('kept');
    const earlier = recordsOf(world);
    await world.emit('lost');
    world.drops = ({ message }) => message.type === 'readEvents';
    await rewrite(world, earlier);
    await world.emit('other', 'events');
    world.drops = () => false;
    await world.pass(1100);
    expect(reader).to.deep.include({ lines: ['1 answer kept', '2 answer lost'], end: 'SYNOD_EVENTS_GONE' });
  });

  it('does not continue a log after an earlier release has run its actor', async () => {
    await using world = await answering();
    await world.emit('a', 'b');
    const { record } = new ActorRecords(storedShardOn(world.host, '0', false, 0)!.journal).actor([
      'chat',
      'c',
    ])!;
    await rewrite(world, [actorWrite(['chat', 'c'], { ...record, emitted: undefined })]);
    await world.emit('c');
    const [stale, fresh] = [follow(world.actor, { after: 2 }), follow(world.actor)];
    await world.pass(100);
    expect([stale.end, fresh.lines]).to.deep.equal(['SYNOD_EVENTS_GONE', ['4 answer c']]);
    expect(world.recordsIn(TABLES.emitted)).to.equal(2);
  });

  for (const [data, isKept, count] of [
    ['its stored limit', (_: unknown) => true, 3],
    ['older data, which has no stored limit', (table: unknown) => table !== TABLES.emittedMax, 4],
  ] as const)
    it(`continues a log without the option, from ${data}`, async () => {
      await using first = await answering({ emitted: { eventsMax: 3 } });
      await first.emit('a', 'b', 'c');
      await using second = await ShardWorld.start({ instruments: [loadingOnDemand(1, { delayMsMax: 5 })] });
      await rewrite(
        second,
        recordsToCopy(first).filter(({ key }) => isKept(key[0])),
      );
      const actor: Chat = second.system.get('chat', 'c');
      await second.until(actor.ask({ type: 'note' }));
      const reader = follow(actor);
      await second.pass(100);
      expect(reader.lines).to.deep.equal(
        ['1 answer a', '2 answer b', '3 answer c', '4 root noted'].slice(-count),
      );
    });

  it('stays off without the option after `emitted: false`', async () => {
    await using first = await answering();
    await first.emit('a');
    await using second = await ShardWorld.start({ emitted: false });
    await rewrite(second, recordsToCopy(first));
    await using third = await ShardWorld.start({});
    await rewrite(third, recordsToCopy(second));
    const reader = follow(third.system.get('chat', 'c'));
    await third.pass(100);
    expect(reader.end).to.equal('SYNOD_UNSUPPORTED');
  });

  it('does not continue a log after its actor has run with `emitted: false`', async () => {
    await using first = await answering();
    await first.emit('a', 'b');
    await using second = await ShardWorld.start({ emitted: false });
    await rewrite(second, recordsToCopy(first));
    await second.until(second.system.get('chat', 'c').ask({ type: 'note' }));
    await second.pass(100);
    expect(second.recordsIn(TABLES.emitted)).to.equal(0);
    await using third = await ShardWorld.start({ emitted: { eventsMax: 1000 } });
    await rewrite(third, recordsToCopy(second));
    const actor: Chat = third.system.get('chat', 'c');
    await third.until(actor.ask({ type: 'note' }));
    const [stale, fresh] = [follow(actor, { after: 2 }), follow(actor)];
    await third.pass(100);
    expect([stale.end, fresh.lines]).to.deep.equal(['SYNOD_EVENTS_GONE', ['4 root noted']]);
  });

  for (const [emitted, remaining] of [
    [{ eventsMax: 2 }, 3],
    [false, 6],
  ] as const)
    it(`trims or keeps a log when the option changes to ${JSON.stringify(emitted)}, and deletes it with its actor`, async () => {
      await using before = await answering();
      await before.emit(...range(5));
      await using world = await ShardWorld.start({ emitted });
      await rewrite(world, recordsToCopy(before));
      executions.at(-1)!.emit('next');
      await world.pass(100);
      expect(world.recordsIn(TABLES.emitted)).to.equal(remaining);
      await world.until(world.system.get('chat', 'c').delete());
      await world.pass(100);
      expect(world.recordsIn(TABLES.emitted)).to.equal(0);
    });
});
