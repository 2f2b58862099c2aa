import { expect } from 'chai';
import { drawRows } from '../../../../../src/cli/output/bench-tables.ts';
import { temporaryFolder } from '../../../../../src/support/temporary-folder.ts';
import { benchOverload } from '../../../../../src/tools/bench/actors/overload.ts';

describe('the overload benchmark', () => {
  it('offers more calls than complete, and waits until a new one succeeds', async () => {
    await using folder = await temporaryFolder();
    const { signal } = new AbortController();
    const plan = { seconds: 2, rounds: 1, threads: 1, inFlight: [], dataDir: folder.path };
    // Each further row takes as long as a call's timeout.
    const { value: row } = await benchOverload({ ...plan, signal, progress() {} }).next();
    expect(row).to.include({ system: 'durable', workload: 'ask-blocking', losses: 0 });
    expect(row.offeredPerSecond).to.be.above(row.perSecond);
    expect(row.recoveryMs).to.be.above(0);
    expect(drawRows([row])).to.match(/next call ms\W+durable\W+ask-blocking(\W+[\d,.]+){7}/);
  });
});
