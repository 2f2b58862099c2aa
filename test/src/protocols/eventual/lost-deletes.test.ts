import { expect } from 'chai';
import { KEY_FLOORS_MIN, KeyFloors } from '../../../../machines/eventual/versions/key-floors.ts';
import { createSimulatedCluster } from '../../../../src/simulation.ts';
import { codeOf } from '../../../errors.ts';
import fc from '../../../fast-check.ts';

const LIMIT_MS = 60_000;

/** Starts two servers that share two keys. Server 0 then deletes one of them, and removes the tombstone in isolation. */
async function withUnsharedDelete() {
  const { cluster, world } = createSimulatedCluster({
    protocol: 'eventual',
    nodes: 2,
    seed: 1,
    journal: 'memory',
  });
  const run = <Result>(promise: Promise<Result>) => world.runWhile(promise, LIMIT_MS);
  await run(cluster.start());
  const writer = await run(cluster.client({ node: 0 }));
  await run(Promise.all([writer.put('kept', 1), writer.put('deleted', 2)]));
  await run(cluster.stabilize());
  await run(cluster.disconnect(0, 1));
  await run(writer.delete('deleted'));
  await world.run(5000);
  expect((await run(cluster.status())).nodes[0]).to.include({ tombstones: 0 });
  const reader = await run(cluster.client({ node: 0 }));
  return { cluster, reader, run, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

describe('a session that has found a key absent after its server removed a tombstone', () => {
  it('keeps reading other keys after that server has lost the delete', async () => {
    await using system = await withUnsharedDelete();
    const { cluster, reader, run } = system;
    expect(await run(reader.get('never written'))).to.equal(undefined);
    await run(cluster.crash(0));
    await run(cluster.restart(0));
    await run(cluster.connect(0, 1));
    await run(cluster.stabilize());
    expect(await run(reader.get('kept'))).to.equal(1);
    expect(await run(reader.get('never written'))).to.equal(undefined);
    const other = await run(cluster.client({ node: 0 }));
    await run(other.put('never written', 3));
    expect(await run(reader.get('never written'))).to.equal(3);
  });

  it('is not shown the deleted value by a server that lacks the delete', async () => {
    await using system = await withUnsharedDelete();
    const { cluster, reader, run } = system;
    expect(await run(reader.get('deleted'))).to.equal(undefined);
    await run(reader.moveTo(1));
    const [stale, kept] = await run(Promise.all([codeOf(reader.get('deleted')), reader.get('kept')]));
    expect([stale, kept]).to.deep.equal(['SYNOD_DEPENDENCY', 1]);
    await run(cluster.connect(0, 1));
    await run(cluster.stabilize());
    expect(await run(reader.get('deleted'))).to.equal(undefined);
  });

  it('does not depend on a put that it was refused', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 3, seed: 1 });
    await using _ = cluster;
    const run = <Result>(promise: Promise<Result>) => world.runWhile(promise, LIMIT_MS);
    await run(cluster.start());
    await run(cluster.stabilize());
    const [writer, reader] = await run(Promise.all([0, 0].map((node) => cluster.client({ node }))));
    for (const node of [0, 1]) await run(cluster.disconnect(2, node));
    await run(writer!.put('key', 'old'));
    await run(cluster.stabilize());
    await run(cluster.disconnect(0, 1));
    await run(writer!.delete('key'));
    await world.run(5000);
    expect(await run(reader!.get('key'))).to.equal(undefined);
    await run(reader!.moveTo(1));
    expect(await run(codeOf(reader!.get('key')))).to.equal('SYNOD_DEPENDENCY');
    await run(reader!.moveTo(2));
    expect(await run(reader!.get('other'))).to.equal(undefined);
  });

  it('writes a value that wins over the deleted one on a server that gets that value later', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 3, seed: 1 });
    await using _ = cluster;
    const run = <Result>(promise: Promise<Result>) => world.runWhile(promise, LIMIT_MS);
    await run(cluster.start());
    await run(cluster.stabilize());
    const clients = await run(Promise.all([0, 0, 1, 2].map((node) => cluster.client({ node }))));
    const [deleter, session, observer, writer] = clients;
    for (const node of [0, 2]) await run(cluster.disconnect(1, node));
    await run(writer!.put('key', 'old'));
    await run(cluster.stabilize());
    await run(cluster.disconnect(0, 2));
    await run(deleter!.delete('key'));
    await world.run(5000);
    expect(await run(session!.get('key'))).to.equal(undefined);
    await run(session!.moveTo(1));
    await run(session!.put('key', 'new'));
    await run(cluster.connect(1, 2));
    await run(cluster.stabilize());
    expect(await run(observer!.get('key'))).to.equal('new');
  });

  it('is refused only the deleted value after it has read more keys than it has separate floors for', async () => {
    await using system = await withUnsharedDelete();
    const { reader, run } = system;
    await run(Promise.all([reader.get('deleted'), reader.get('kept')]));
    await run(
      Promise.all(Array.from({ length: 3 * KEY_FLOORS_MIN }, (_, index) => reader.get(`absent ${index}`))),
    );
    await run(reader.moveTo(1));
    expect(await run(codeOf(reader.get('deleted')))).to.equal('SYNOD_DEPENDENCY');
    expect(await run(reader.get('kept'))).to.equal(1);
    expect(await run(reader.get('absent 0'))).to.equal(undefined);
    await run(reader.put('deleted', 3));
    expect(await run(reader.get('deleted'))).to.equal(3);
  });
});

describe('a delete of a value that only an unreachable server has', () => {
  it('keeps its tombstone until that server returns, and then removes only that value', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 2, seed: 1 });
    await using _ = cluster;
    const run = <Result>(promise: Promise<Result>) => world.runWhile(promise, LIMIT_MS);
    const tombstones = async () => (await run(cluster.status())).nodes.map((node) => node.tombstones);
    await run(cluster.start());
    await run(cluster.stabilize());
    await run(cluster.disconnect(0, 1));
    const client = await run(cluster.client({ node: 0 }));
    await run(Promise.all([client.put('kept', 1), client.put('deleted', 2)]));
    await run(client.moveTo(1));
    await run(client.delete('deleted'));
    await world.run(LIMIT_MS);
    const whileAway = await tombstones();
    await run(cluster.connect(0, 1));
    await run(cluster.stabilize());
    await world.run(2 * LIMIT_MS);
    for (const node of [0, 1])
      expect(await run(Array.fromAsync(cluster.entries(node)))).to.deep.equal([['kept', 1]]);
    expect([whileAway, await tombstones()]).to.deep.equal([
      [0, 1],
      [0, 0],
    ]);
  });
});

describe('a write of a session that is ahead of its server', () => {
  it('supersedes the value that the missing write has replaced, so that a delete does not uncover it', async () => {
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 3, seed: 1 });
    await using _ = cluster;
    const run = <Result>(promise: Promise<Result>) => world.runWhile(promise, LIMIT_MS);
    await run(cluster.start());
    await run(cluster.stabilize());
    const clients = await run(Promise.all([2, 0, 0, 1].map((node) => cluster.client({ node }))));
    const [first, second, mover, deleter] = clients;
    for (const node of [0, 2]) await run(cluster.disconnect(1, node));
    await run(first!.put('key', 'first'));
    await run(cluster.stabilize());
    await run(cluster.disconnect(0, 2));
    await run(second!.put('key', 'second'));
    expect(await run(mover!.get('key'))).to.equal('second');
    await run(mover!.moveTo(1));
    await run(mover!.put('key', 'third'));
    await run(deleter!.delete('key'));
    await run(cluster.connect(1, 2));
    await run(cluster.stabilize());
    expect(await run(Promise.all([first!.get('key'), deleter!.get('key')]))).to.deep.equal([
      undefined,
      undefined,
    ]);
  });
});

describe('KeyFloors', () => {
  const [red, blue, deleted] = [1, 2, 3].map((origin) => ({ origin, counter: 1 }));
  const applied = [1, 1, 2, 1, 3, 1];
  const withFloor = { applied: [0, 1, ...applied], floor: [0, 1] };
  const lackingFloor = { applied, floor: [] };

  it('accepts a put that a concurrent one has hidden at an earlier read', () => {
    const floors = new KeyFloors();
    floors.accept('key', [red!, blue!], withFloor);
    expect(floors.accept('key', [blue!], lackingFloor)).to.equal(true);
  });

  it('rejects every read that it would reject with a separate floor for each key', async () => {
    const counter = fc.integer({ min: 1, max: 4 });
    const read = fc.record({
      key: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
      puts: fc.uniqueArray(fc.record({ origin: fc.nat(1), counter }), {
        selector: ({ origin }) => origin,
      }),
      counters: fc.tuple(counter, counter),
      floorOrigin: fc.nat(1),
    });
    let rejections = 0;
    await fc.assert(
      fc.property(fc.array(read, { maxLength: 40, size: 'max' }), (reads) => {
        const [bounded, exact] = [new KeyFloors(1), new KeyFloors()];
        for (const { key, puts, counters, floorOrigin } of reads) {
          const basis = {
            applied: [0, counters[0], 1, counters[1]],
            floor: [floorOrigin, counters[floorOrigin]!],
          };
          if (bounded.accept(key, puts, basis)) expect(exact.accept(key, puts, basis)).to.equal(true);
          else rejections += 1;
        }
      }),
      { numRuns: 200 },
    );
    expect(rejections).to.be.above(0);
  });

  it('rejects the put of each of 100,000 keys that were absent, and of almost no other key', () => {
    const floors = new KeyFloors();
    const numbers = Array.from({ length: 100_000 }, (_, number) => number);
    for (const number of numbers) floors.accept(`absent ${number}`, [], withFloor);
    const accepted = (prefix: string) =>
      numbers.filter((number) => floors.accept(`${prefix} ${number}`, [red!], lackingFloor)).length;
    expect(accepted('absent')).to.equal(0);
    expect(accepted('other')).to.be.above(99_980);
  });

  it('accepts the puts that follow a lost delete, however many keys the session reads', () => {
    const floors = new KeyFloors();
    floors.accept('absent', [], withFloor);
    const keys = Array.from({ length: 5 * KEY_FLOORS_MIN }, (_, number) => `key ${number}`);
    const put = { origin: 4, counter: 1 };
    const afterLoss = { applied: [...applied, 4, 2], floor: [4, 2] };
    for (const _ of [1, 2, 3])
      expect(keys.filter((key) => !floors.accept(key, [put], afterLoss))).to.deep.equal([]);
    expect(floors.accept('absent', [deleted!], afterLoss)).to.equal(false);
    expect(floors.accept('absent', [put], afterLoss)).to.equal(true);
  });

  it('rejects the puts of every earlier read, even if the servers of those reads had unrelated floors', () => {
    const floors = new KeyFloors();
    const origins = Array.from({ length: 20 }, (_, origin) => origin);
    for (const origin of origins) floors.accept('key', [], { applied: [origin, 2], floor: [origin, 2] });
    const isAccepted = (origin: number) =>
      floors.accept('key', [{ origin, counter: 1 }], { applied: [origin, 1], floor: [] });
    expect(origins.filter(isAccepted)).to.deep.equal([]);
  });

  it('rejects a deleted put even if an accepted one has hidden it in between', () => {
    const floors = new KeyFloors();
    floors.accept('key', [red!], withFloor);
    expect(floors.accept('key', [red!, deleted!], lackingFloor)).to.equal(true);
    expect(floors.accept('key', [deleted!], lackingFloor)).to.equal(false);
  });
});
