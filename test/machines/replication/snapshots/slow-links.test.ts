import { expect } from 'chai';
import { nodeOf } from '../../../../actors/core/address.ts';
import { CLIENTS } from '../../../../actors/core/host.ts';
import { unpackFrame } from '../../../../actors/encoding/codec.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import type { SnapshotPiece } from '../../../../machines/replication/replica-messages.ts';
import type { Gateway } from '../../../../src/client/gateway.ts';
import { readSnapshot } from '../../../../src/cluster/backup/read-snapshot.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { kv, openKeyValueStore } from '../../../../src/index.ts';
import { createSimulatedCluster } from '../../../../src/simulation.ts';

const VALUES = 4;
/** Each value fills one piece. */
const VALUE_BYTES = 100_000;
/** As with the defaults, the other nodes keep the end of the log, which the snapshot also covers. */
const KEPT_BYTES = 2.5 * VALUE_BYTES;
const KEEPING_HALF = { raft: { logKeptBytes: KEPT_BYTES }, paxos: { decisionBytesMax: KEPT_BYTES } };

async function filledCluster(protocol: ProtocolName) {
  const settings = { ...KEEPING_HALF[protocol], catchUpBytesMax: 1.5 * VALUE_BYTES };
  const options = { protocol, nodes: 3, application: kv, seed: 1, settings, skipIdle: false };
  const { cluster, world } = createSimulatedCluster(options);
  const finish = <Value>(promise: Promise<Value>) => world.runWhile(promise, 60_000);
  await finish(cluster.start());
  const store = openKeyValueStore(await finish(cluster.client()));
  for (let key = 0; key < VALUES; key++) await finish(store.put(`${key}`, '.'.repeat(VALUE_BYTES)));
  await world.run(world.clock.now() + 500);
  return { cluster, world, store, finish, [Symbol.asyncDispose]: () => finish(cluster.close()) };
}

/** Records the sequence number of each piece that arrives at a node, and the size of all its frames. */
function watchArrivals(world: SimulatedHost, node: string): { pieces: number[]; bytes: number } {
  const arrived = { pieces: [] as number[], bytes: 0 };
  world.watchFrames((frame) => {
    const envelopes = unpackFrame(frame).filter(({ to }) => nodeOf(to) === node);
    if (envelopes.length > 0) arrived.bytes += frame.length;
    for (const { message } of envelopes) {
      const { piece } = message as SnapshotPiece;
      if (piece !== undefined) arrived.pieces.push(piece.sequence);
    }
  });
  return arrived;
}

/** Wipes node 2, and repairs it over links that take `pieceMs` for a piece. Returns what has arrived. */
async function repair(protocol: ProtocolName, pieceMs: number) {
  await using filled = await filledCluster(protocol);
  const { cluster, world, store, finish } = filled;
  await finish(cluster.crash(2));
  world.forget('2');
  for (const node of ['0', '1']) world.throttle(node, '2', VALUE_BYTES / pieceMs);
  const arrived = watchArrivals(world, '2');
  await finish(cluster.restart(2));
  const value = await finish(store.get('3', { consistency: 'stale', node: 2, timeoutMs: 50_000 }));
  expect(value).to.have.length(VALUE_BYTES);
  await world.run(world.clock.now() + VALUES * pieceMs);
  return arrived;
}

describe('a snapshot for a slow disk', () => {
  it('is not abandoned while the receiver waits for its store for longer than snapshotIdleMs', async () => {
    const settings = { decisionBytesMax: 0, catchUpBytesMax: 1, snapshotIdleMs: 100 };
    const options = {
      protocol: 'paxos',
      nodes: 3,
      application: kv,
      seed: 1,
      settings,
      skipIdle: false,
    } as const;
    const { cluster, world } = createSimulatedCluster(options);
    const finish = <Value>(promise: Promise<Value>) => world.runWhile(promise, 60_000);
    await finish(cluster.start());
    const store = openKeyValueStore(await finish(cluster.client()));
    await finish(Promise.all(Array.from({ length: 100 }, (_, key) => store.put(`${key}`, 'value'))));
    await world.run(world.clock.now() + 500);
    await finish(cluster.crash(2));
    world.forget('2');
    const arrived = watchArrivals(world, '2');
    await finish(cluster.restart(2));
    world.changePace('2', { flushMsMax: 500 });
    expect(await finish(store.get('99', { consistency: 'stale', node: 2 }))).to.equal('value');
    expect(arrived.pieces.filter((sequence) => sequence === 0)).to.have.length(1);
    await finish(cluster.close());
  });
});

describe('a snapshot on a slow link', () => {
  for (const protocol of PROTOCOL_NAMES) {
    it(`repairs a ${protocol} node with at most 1.3 times its data`, async () => {
      const { pieces, bytes } = await repair(protocol, 800);
      expect(pieces).to.deep.equal([0, 1, 2, 3]);
      expect(bytes / (VALUES * VALUE_BYTES)).to.be.within(1, 1.3);
    });

    it(`repairs a ${protocol} node although a piece takes longer than snapshotIdleMs`, async () => {
      expect((await repair(protocol, 3000)).pieces.slice(-VALUES)).to.deep.equal([0, 1, 2, 3]);
    });
  }

  it('reaches a backup with one copy of each piece, apart from a lost one', async () => {
    await using filled = await filledCluster('raft');
    const { cluster, world, finish } = filled;
    const { gateway } = cluster as unknown as { gateway: Gateway };
    world.throttle('0', CLIENTS, VALUE_BYTES / 6000);
    const arrived = watchArrivals(world, CLIENTS);
    const pieces = readSnapshot(gateway, '0');
    await finish(pieces.next());
    await world.changeLink('0', CLIENTS, { connected: false });
    const second = pieces.next();
    await world.run(world.clock.now() + 100);
    await world.changeLink('0', CLIENTS, { connected: true });
    expect((await finish(second)).value).to.include({ sequence: 1 });
    while (!(await finish(pieces.next())).done);
    expect(arrived.pieces).to.deep.equal([0, 1, 2, 3]);
    expect(arrived.bytes / (VALUES * VALUE_BYTES)).to.be.within(1, 1.3);
  });
});
