import { expect } from 'chai';
import { type ExperimentOptions, experiment } from '../../../../src/tools/simulation/experiment.ts';
import { FAULT_NAMES } from '../../../../src/tools/simulation/faults/index.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { simulateCommandFor } from '../../../../src/tools/simulation/swarm/commands.ts';
import { Violation } from '../../../../src/tools/simulation/violation.ts';
import { isLong } from '../../../long.ts';
import { PARTITION_BUGS, type PartitionBug } from './support/partition-bugs.ts';

const CLEAN_SEEDS = isLong ? 400 : 35;
/** The test without partitions covers the situations of the workloads, and a planted bug those of a stalled node. */
const SITUATIONS = ['moves', 'lostLeases', 'handovers', 'checkedResults', 'memberChanges'];
const SEEDS_MAX = 20;
const NO_FAULTS = Object.fromEntries(FAULT_NAMES.map((name) => [name, 0]));
const NO_WORKLOADS = { addressing: false, retries: false, deploys: false, operator: false, chains: false };

function optionsFor({ fault }: PartitionBug, seed: number): ExperimentOptions {
  const settings = { ...NO_WORKLOADS, mode: 'raft', threads: 1, partitions: 6, mailboxMax: 100 };
  return { protocol: actors, seed, nodes: 3, stormMs: 0, faults: { ...NO_FAULTS, [fault]: 1 }, settings };
}

async function firstViolation(bug: PartitionBug): Promise<{ seed: number; violation: Violation }> {
  using _planted = await bug.plant();
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    try {
      await experiment(optionsFor(bug, seed));
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return { seed, violation: error };
    }
  }
  throw new Error(`${SEEDS_MAX} seeds did not find the bug`);
}

describe('the simulation of partitions', function () {
  this.timeout(3_600_000);

  for (const bug of PARTITION_BUGS)
    it(`finds the planted bug: ${bug.what}`, async () => {
      const { seed, violation } = await firstViolation(bug);
      expect(violation.invariant, violation.message).to.be.oneOf(bug.invariants);
      // The same seed passes without the bug.
      const { counts } = await experiment(optionsFor(bug, seed));
      expect(counts.moves).to.be.above(0);
      expect(counts.checkedResults).to.be.above(0);
    });

  it('violates no invariant, and reaches every cluster size and every way in which partitions move', async () => {
    const totals: Record<string, number> = {};
    const sizes = new Set<number>();
    for (let seed = 1; seed <= CLEAN_SEEDS; seed++) {
      const running = experiment({ protocol: actors, seed, settings: { partitioned: true } });
      const { nodes, counts } = await running.catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${cause}`, { cause });
      });
      sizes.add(nodes);
      for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    }
    expect([...sizes]).to.have.members([1, 2, 3, 4, 5, 6, 7, 8, 9]);
    expect(SITUATIONS.filter((name) => !totals[name])).to.deep.equal([]);
  });

  it('rejects partitions in a durable system', async () => {
    const settings = { mode: 'durable', partitions: 4 };
    const error = await experiment({ protocol: actors, seed: 1, settings }).catch(
      (thrown: unknown) => thrown,
    );
    expect(error).to.include({ code: 'SYNOD_BAD_OPTION' });
  });

  it('names its settings in the command that reproduces a seed', () => {
    expect(
      simulateCommandFor({ protocol: 'actors', settings: { partitioned: true, threads: 2 } }, 7),
    ).to.equal('npx synod simulate --protocol actors --seed 7 --settings partitioned=true,threads=2');
  });
});
