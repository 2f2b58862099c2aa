import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import type { ChangeObserver, Competitor } from '../../../../src/tools/bench/measured-system.ts';
import { KeyPool } from '../../../../src/tools/bench/operations/key-pool.ts';
import { openLockLoad } from '../../../../src/tools/bench/operations/lock-load.ts';
import { openWatchLoad } from '../../../../src/tools/bench/operations/watch-load.ts';
import { drawPlot } from '../../../../src/tools/bench/plot.ts';
import { type RateSeries, ratiosOf } from '../../../../src/tools/bench/ratios.ts';
import { makeWorkload } from '../../../../src/tools/bench/workload.ts';

function isPending(promise: Promise<unknown>): Promise<boolean> {
  return Promise.race([promise.then(() => false), nextTurn(true)]);
}

describe('the operations of a benchmark', () => {
  it('measures a lock from the release by one competitor to the grant to the next', async () => {
    const grants = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const released: number[] = [];
    const competitors = grants.map(
      (_, index): Competitor => ({
        async acquire() {
          await grants[index]!.promise;
          grants[index] = Promise.withResolvers();
          return { release: async () => released.push(index) };
        },
        close: async () => {},
      }),
    );
    grants[0]!.resolve();
    const load = await openLockLoad(competitors);
    expect([load.inFlight, released]).to.deep.equal([1, []]);

    const handover = load.start(0);
    expect([await isPending(handover), released]).to.deep.equal([true, [0]]);
    grants[1]!.resolve();
    await handover;

    const failing = load.start(1).catch(String);
    grants[0]!.reject(new Error('no quorum'));
    expect(await failing).to.include('no quorum');
  });

  it('measures a watch until the watcher has the new value, and not until the put resolves', async () => {
    const puts: [key: string, value: string][] = [];
    const store = { get: async () => {}, put: async (key: string, value: string) => puts.push([key, value]) };
    let observer!: ChangeObserver;
    const watch = async (_: string, given: ChangeObserver) => {
      observer = given;
      return { close: async () => {} };
    };
    const load = await openWatchLoad({ store, coordination: { watch } }, makeWorkload(1), new KeyPool(1), 1);

    const seen = load.start(0);
    const [key, value] = puts[0]!;
    observer.changed(key, 'an older value');
    expect(await isPending(seen)).to.equal(true);
    observer.changed(key, value);
    expect(await isPending(seen)).to.equal(false);
  });

  it('compares rates within each round, with the smallest write or read and with the peer', () => {
    const all: RateSeries[] = [
      { protocol: 'raft', operation: 'write', valueBytes: 10_000, rates: [10, 40, 30] },
      { protocol: 'raft', operation: 'write', valueBytes: 100, rates: [100, 400, 50] },
      { protocol: 'etcd', operation: 'write', valueBytes: 100, rates: [50, 200, 25] },
      { protocol: 'raft', operation: 'lock', valueBytes: undefined, rates: [1, 4, 1] },
      { protocol: 'etcd', operation: 'lock', valueBytes: undefined, rates: [0, 0, 0] },
      { protocol: 'raft', operation: 'read', valueBytes: 100, rates: [8, 8, 8] },
      { protocol: 'raft', operation: 'scan', valueBytes: 100, rates: [2, 2, 2] },
    ];
    expect(all.map((series) => ratiosOf(series, all))).to.deep.equal([
      { writeRatio: 0.1 },
      { peerRatio: 2 },
      {},
      { writeRatio: 0.01 },
      { writeRatio: 0 },
      {},
      { readRatio: 0.25 },
    ]);
  });

  it('plots each value size as its own line, with a marker that no other line has', () => {
    const figures = { protocol: 'raft', operation: 'write', inFlight: 1, perSecond: 5, p50Ms: 1, p99Ms: 2 };
    const plot = drawPlot([1, 2, 3, 4, 5, 6, 100, 10_000].map((valueBytes) => ({ ...figures, valueBytes })));
    expect(plot).to.match(/<circle .*<title>raft write 100 B, 1 in flight/);
    expect(plot).to.match(/<polygon .*<title>raft write 10 kB, 1 in flight/);
  });
});
