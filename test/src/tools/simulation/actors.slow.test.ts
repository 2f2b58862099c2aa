import { expect } from 'chai';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../long.ts';

const SEEDS = isLong ? 500 : 30;

describe('simulated actor systems', function () {
  this.timeout(isLong ? 3_600_000 : 300_000);

  it(`violate no invariant in ${SEEDS} seeds, and reach every counted situation`, async () => {
    const totals: Record<string, number> = { durable: 0, raft: 0, paxos: 0 };
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { counts } = await experiment({ protocol: actors, seed }).catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${cause}`, { cause });
      });
      if (counts.listings === undefined) expect(counts.senders, `senders of seed ${seed}`).to.be.at.least(3);
      for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    }
    expect(Object.keys(totals).filter((name) => totals[name] === 0)).to.deep.equal([]);
  });
});
