import { expect } from 'chai';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { isLong } from '../../../long.ts';

/** An action rarely runs twice, so the run begins with a seed in which one does. */
const REPEATS_AN_ACTION = 67;
/** In this seed, a failure could be reported twice, and the second report reached an actor after its retry. */
const DELAYS_A_FAILURE = 88;
const SEEDS = [
  ...new Set([REPEATS_AN_ACTION, DELAYS_A_FAILURE, ...Array.from({ length: 500 }, (_, index) => index + 1)]),
];
/** The run continues past this number of seeds until it has reached every situation. */
const SEEDS_MIN = isLong ? SEEDS.length : 31;

describe('simulated actor systems', function () {
  this.timeout(isLong ? 3_600_000 : 600_000);

  it('violate no invariant, and reach every counted situation', async () => {
    const totals: Record<string, number> = { durable: 0, raft: 0, paxos: 0 };
    const unreached = () => Object.keys(totals).filter((name) => totals[name] === 0);
    for (const [index, seed] of SEEDS.entries()) {
      const { counts } = await experiment({ protocol: actors, seed, settings: { partitioned: false } }).catch(
        (cause: unknown) => {
          throw new Error(`seed ${seed}: ${cause}`, { cause });
        },
      );
      if (counts.listings === undefined && counts.restores === undefined)
        expect(counts.senders, `senders of seed ${seed}`).to.be.at.least(3);
      for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
      if (index + 1 >= SEEDS_MIN && unreached().length === 0) break;
    }
    expect(unreached()).to.deep.equal([]);
  });
});
