import { expect } from 'chai';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../long.ts';

/** An action rarely runs twice, so the short run includes a seed in which one does. */
const REPEATS_AN_ACTION = 32;
const SEEDS = new Set([
  ...Array.from({ length: isLong ? 500 : 30 }, (_, index) => index + 1),
  REPEATS_AN_ACTION,
]);

describe('simulated actor systems', function () {
  this.timeout(isLong ? 3_600_000 : 600_000);

  it(`violate no invariant in ${SEEDS.size} seeds, and reach every counted situation`, async () => {
    const totals: Record<string, number> = { durable: 0, raft: 0, paxos: 0 };
    for (const seed of SEEDS) {
      const { counts } = await experiment({ protocol: actors, seed, settings: { partitioned: false } }).catch(
        (cause: unknown) => {
          throw new Error(`seed ${seed}: ${cause}`, { cause });
        },
      );
      if (counts.listings === undefined) expect(counts.senders, `senders of seed ${seed}`).to.be.at.least(3);
      for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    }
    expect(Object.keys(totals).filter((name) => totals[name] === 0)).to.deep.equal([]);
  });
});
