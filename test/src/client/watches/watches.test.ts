import { expect } from 'chai';
import { openKeyValueStore } from '../../../../src/applications/key-value-store/client.ts';
import type { Watch, WatchEvent } from '../../../../src/client/watches/watch-events.ts';
import { PROTOCOL_NAMES } from '../../../../src/cluster/protocols.ts';
import { rejectionOf } from '../../../errors.ts';
import { DifferingCluster } from '../../../machines/replication/differing-cluster.ts';
import { green, red } from '../../../machines/replication/faulty-sums.ts';
import { batches, Service } from './instances.ts';

const MIB = new Uint8Array(1024 * 1024);

async function take<Value>(watch: Watch<Value>, count = 1): Promise<WatchEvent<Value>[]> {
  const events: WatchEvent<Value>[] = [];
  while (events.length < count) events.push((await watch.next()).value!);
  return events;
}

for (const protocol of PROTOCOL_NAMES)
  describe(`a watch: ${protocol}`, () => {
    it('yields the current entries, and then each change of its prefix or its key', async () => {
      await using service = await Service.start(protocol);
      const { drive } = service;
      const store = openKeyValueStore(service.add().client);
      await drive(
        Promise.all([store.put('config/b', '1'), store.put('config/a', '2'), store.put('other', '3')]),
      );
      const [all, one] = [store.watch('config/'), store.watch('config/a', { exact: true })];
      const [snapshot] = await drive(take(all));
      expect(snapshot).to.deep.include({ type: 'snapshot', position: 3, hasSkipped: false });
      expect([...Object(snapshot).entries]).to.deep.equal([
        ['config/a', '2'],
        ['config/b', '1'],
      ]);
      await drive(take(one));
      const writes = [
        store.put('config', '4'),
        store.put('config/ab', MIB.subarray(0, 2)),
        store.delete('config/a'),
      ];
      await drive(Promise.all(writes));
      const deleted = { type: 'delete', key: 'config/a', position: 6 };
      const put = { type: 'put', key: 'config/ab', value: new Uint8Array(2), position: 5 };
      expect(await drive(take(all, 2))).to.deep.equal([put, deleted]);
      expect(await drive(take(one))).to.deep.equal([deleted]);
    });

    it('skips nothing while each node in turn crashes and restarts', async () => {
      await using service = await Service.start(protocol);
      const { cluster, drive } = service;
      const store = openKeyValueStore(service.add().client);
      const watch = store.watch('key');
      await drive(take(watch));
      const values = ['0 down', '0 up', '1 down', '1 up', '2 down', '2 up'];
      for (const [index, value] of values.entries()) {
        await drive(index % 2 === 0 ? cluster.crash(index >> 1) : cluster.restart(index >> 1));
        await drive(Promise.all([store.put('other', value), store.put('key', value)]));
        await service.wait(100);
      }
      const events = await drive(take(watch, values.length));
      expect(events.map((event) => Object(event).value)).to.deep.equal(values);
    });

    it('yields a snapshot of one position, although writes change its pages', async () => {
      await using service = await Service.start(protocol);
      const { client } = service.add();
      const keys = ['a', 'b', 'c', 'd'];
      const write = (round: number) =>
        client.execute(
          batches,
          keys.map((key) => [key, [round, 'x'.repeat(300_000)]]),
        );
      await service.drive(write(1));
      const snapshot = take(client.watch<[number]>(batches, ''));
      for (let round = 2; round < 6; round++) await service.drive(write(round));
      const { entries, position } = Object((await service.drive(snapshot))[0]);
      expect([...entries.values()].map(([round]) => round)).to.deep.equal(keys.map(() => position));
    });

    it('sends no message for an unrelated write', async () => {
      let responses = 0;
      await using service = await Service.start(protocol);
      const store = openKeyValueStore(service.add().client);
      await service.drive(take(store.watch('config/')));
      await service.wait(100);
      service.world.watchFrames((frame) => {
        responses += Number(Buffer.from(frame).includes('feedEntries'));
      });
      for (let count = 0; count < 20; count++) await service.drive(store.put(`other/${count}`, 'x'));
      expect(responses).to.equal(0);
      await service.drive(store.put('config/a', 'x'));
      expect(responses).to.be.above(0);
    });

    it('yields the entries again after the whole cluster has restarted, because it may have been restored', async () => {
      await using service = await Service.start(protocol);
      const { cluster, drive } = service;
      const watch = service.add().client.watch(batches, '');
      await drive(take(watch));
      for (const node of cluster.nodes) await drive(cluster.crash(node));
      await drive(Promise.all(cluster.nodes.map((node) => cluster.restart(node))));
      expect((await drive(take(watch)))[0]).to.include({ type: 'snapshot', hasSkipped: true });
    });

    it('notices folders that were restored from a copy, even after a late response', async () => {
      await using service = await Service.start(protocol);
      const { cluster, drive, world } = service;
      const stop = () => drive(Promise.all(cluster.nodes.map((node) => cluster.crash(node))));
      const start = () => drive(Promise.all(cluster.nodes.map((node) => cluster.restart(node))));
      const put = async (value: string) =>
        drive((await drive(cluster.client())).execute(batches, [['key', value]]));
      await put('copied');
      await stop();
      const disks = world.nodes.flatMap((node) => [world.diskOf(node), world.storeDiskOf(node)]);
      const copies = disks.map(({ records }) => [...records.from('')]);
      await start();
      const watch = (await drive(cluster.client())).watch(batches, '');
      await drive(take(watch));
      await service.wait(100);
      world.delayNext({ from: '2', to: 'clients', type: 'feedEntries', delayMs: 200, isCopy: false });
      await put('lost');
      await drive(take(watch));
      await stop();
      await service.wait(1000);
      for (const [index, disk] of disks.entries()) {
        disk.erase();
        for (const record of copies[index]!) disk.records.put(record);
      }
      await start();
      await put('new');
      expect((await drive(take(watch)))[0]).to.include({ type: 'snapshot', hasSkipped: true });
    });

    it('replaces the values that an outvoted replica has sent first', async () => {
      await using test = await DifferingCluster.start(protocol);
      const watch = test.client.watch<number>(red, '');
      await test.drive(take(watch));
      for (const node of [0, 2]) await test.drive(test.cluster.degrade(node, 'clients', { delayMs: 10 }));
      await test.spoil([1]);
      expect((await test.drive(take(watch)))[0]).to.deep.include({
        type: 'snapshot',
        entries: new Map([['sum', 1]]),
      });
    });

    it('fails for an application whose replicas differ, and continues for the others', async () => {
      await using test = await DifferingCluster.start(protocol);
      const [disputed, sound] = [test.client.watch(red, ''), test.client.watch<number>(green, '')];
      await test.drive(Promise.all([take(disputed), take(sound)]));
      await test.crash(2);
      await test.spoil([1]);
      expect(await rejectionOf(test.drive(take(disputed, 3)))).to.include({ code: 'SYNOD_REPLICAS_DIFFER' });
      await test.add(green);
      expect((await test.drive(take(sound)))[0]).to.include({ type: 'put', value: 1 });
    });
  });

describe('a watch', () => {
  for (const [who, isCutOff] of [
    ['a consumer that does not read', false],
    ['a client that is cut off', true],
  ] as const)
    it(`replaces the backlog of ${who} with a snapshot`, async () => {
      await using service = await Service.start('raft', { nodes: 1 });
      const instance = service.add();
      const watch = openKeyValueStore(instance.client).watch('');
      const store = openKeyValueStore(service.add().client);
      await service.drive(take(watch));
      instance.isCutOff = isCutOff;
      for (let count = 0; count < 33; count++) await service.drive(store.put('large', MIB));
      instance.isCutOff = false;
      await service.wait(100);
      expect((await service.drive(take(watch)))[0]).to.include({
        type: 'snapshot',
        position: 33,
        hasSkipped: true,
      });
    });

  it('gets each change once from each node on a slow link', async () => {
    await using service = await Service.start('raft', { nodes: 1 });
    const { client } = service.add();
    const watch = client.watch(batches, '');
    await service.drive(take(watch));
    service.world.throttle('0', 'clients', 125);
    const writes = Array.from({ length: 5 }, () =>
      client.execute(batches, [['key', 'x'.repeat(530_000)]], { timeoutMs: 60_000 }),
    );
    // One copy of the changes takes 21 s.
    await service.drive(Promise.all([take(watch, 5), ...writes]), 25_000);
  });

  it('ends a pending read on return and on a close, and fails on an abort and for an unknown application', async () => {
    await using service = await Service.start('raft');
    const { drive } = service;
    const { client } = service.add();
    const controller = new AbortController();
    const watches = [{}, { signal: controller.signal }, {}].map((options) =>
      client.watch(batches, '', options),
    );
    await drive(Promise.all(watches.map((watch) => take(watch))));
    const outcomes = [...watches, client.watch({ name: 'typo' }, '')].map((watch) =>
      watch.next().then(
        ({ done }) => done,
        ({ code }) => code,
      ),
    );
    await drive(watches[0]!.return());
    controller.abort();
    await service.wait(100);
    await drive(client.close());
    const expected = [true, 'SYNOD_GIVEN_UP', true, 'SYNOD_UNKNOWN_APPLICATION'];
    expect(await drive(Promise.all(outcomes))).to.deep.equal(expected);
  });

  it('leaves no feed on the nodes when it ends, or when its client vanishes', async () => {
    await using service = await Service.start('raft', { nodes: 1 });
    const hasFeeds = (): boolean =>
      !Object(service.world.stateOf('0')!.actors.find(({ address }) => address === '0/replica')).snapshot
        .context.state.feeds.isEmpty;
    const instance = service.add();
    for (const end of ['return', 'abort', 'vanish']) {
      const controller = new AbortController();
      const watch = instance.client.watch(batches, '', { signal: controller.signal });
      await service.drive(take(watch));
      expect(hasFeeds()).to.equal(true);
      if (end === 'return') await watch.return();
      else if (end === 'abort') controller.abort();
      else instance.isCutOff = true;
      await service.wait(end === 'vanish' ? 40_000 : 10);
      expect(hasFeeds(), end).to.equal(false);
    }
  });
});
