import { expect } from 'chai';
import { KEY_FLOORS_MIN } from '../../../../../machines/eventual/versions/key-floors.ts';
import { createSimulatedCluster } from '../../../../../src/tools/simulation/index.ts';
import { codeOf } from '../../../../errors.ts';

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
  return { cluster, writer, reader, run, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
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

  it('is not shown the deleted value after it has read more keys than it remembers', async () => {
    await using system = await withUnsharedDelete();
    const { reader, run } = system;
    await run(reader.get('deleted'));
    await run(
      Promise.all(Array.from({ length: 3 * KEY_FLOORS_MIN }, (_, index) => reader.get(`absent ${index}`))),
    );
    await run(reader.moveTo(1));
    expect(await run(codeOf(reader.get('deleted')))).to.equal('SYNOD_DEPENDENCY');
  });
});
