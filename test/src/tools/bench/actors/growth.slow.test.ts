import { tmpdir } from 'node:os';
import { expect } from 'chai';
import { drawRows } from '../../../../../src/cli/output/bench-tables.ts';
import { temporaryFolder } from '../../../../../src/support/temporary-folder.ts';
import {
  benchGrowth,
  GROWTH_OPERATIONS,
  type GrowthRow,
} from '../../../../../src/tools/bench/actors/growth.ts';

describe('the benchmarks of large actors', () => {
  it('measure memory, the bytes from one whole snapshot to the next, a fan-in, a long function and services', async () => {
    await using folder = await temporaryFolder(tmpdir());
    const { signal } = new AbortController();
    const options = { dataDir: folder.path, threads: 1, seconds: 1, rounds: 1, signal, progress: () => {} };
    const sizes = { counter: 2, cart: 2, messages: 50, promises: 10, steps: 500 };
    const rows: GrowthRow[] = [];
    for await (const row of benchGrowth(GROWTH_OPERATIONS, options, sizes)) rows.push(row);
    const { smallKb, largeKb, events, bytesPerEvent, plainRatio, shortBytes, longBytes } = Object.assign(
      {},
      ...rows,
    );
    expect([smallKb, largeKb].every(Number.isFinite)).to.equal(true);
    expect(events * bytesPerEvent).to.be.above((events - 1 + sizes.messages) * 1000);
    expect(bytesPerEvent).to.be.below(5000);
    expect(plainRatio).to.be.above(0);
    expect(longBytes, 'the bytes per step of a function').to.be.within(1, 1.5 * shortBytes);
    expect(drawRows(rows)).to.match(/small context.*bytes per event.*plain XState.*call \/ step/s);
  });
});
