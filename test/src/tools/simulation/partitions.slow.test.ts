import { expect } from 'chai';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { type ExperimentOptions, experiment } from '../../../../src/tools/simulation/experiment.ts';
import { FAULT_NAMES } from '../../../../src/tools/simulation/faults/index.ts';
import { simulateCommandFor } from '../../../../src/tools/simulation/swarm/commands.ts';
import { isLong } from '../../../long.ts';
import { PARTITION_BUGS, type PartitionBug } from './support/partition-bugs.ts';
import { firstViolation, reachSituations } from './support/seek-seeds.ts';

const CLEAN_SEEDS_MIN = isLong ? 400 : 9;
const SIZES = [1, 2, 3, 4, 5, 6, 7, 8, 9];
/** The test without partitions covers the situations of the workloads, and a planted bug those of a stalled node. */
const SITUATIONS = ['moves', 'lostLeases', 'handovers', 'checkedResults', 'memberChanges'];
const NO_FAULTS = Object.fromEntries(FAULT_NAMES.map((name) => [name, 0]));
const NO_WORKLOADS = { addressing: false, retries: false, deploys: false, operator: false, chains: false };

function optionsFor({ fault }: PartitionBug, seed: number): ExperimentOptions {
  const settings = { ...NO_WORKLOADS, mode: 'raft', threads: 1, partitions: 6, mailboxMax: 100 };
  return {
    protocol: actors,
    seed,
    nodes: 3,
    faultPhaseMs: 0,
    faults: { ...NO_FAULTS, [fault]: 1 },
    settings,
  };
}

describe('the simulation of partitions', () => {
  for (const bug of PARTITION_BUGS)
    it(`finds the planted bug: ${bug.what}`, async () => {
      const { violation, control } = await firstViolation({ suite: 'partitions', ...bug }, (seed) =>
        experiment(optionsFor(bug, seed)),
      );
      expect(violation.invariant, violation.message).to.be.oneOf(bug.invariants);
      expect(control.counts.moves).to.be.above(0);
      expect(control.counts.checkedResults).to.be.above(0);
    });

  it('waits for a probe whose code is held back after repeated crashes', async () => {
    const { counts } = await experiment({ protocol: actors, seed: 38, settings: { mode: 'raft' } });
    expect(counts.lostLeases).to.be.above(0);
  });

  it('violates no invariant, and reaches every cluster size and every way in which partitions move', async () => {
    const situations = [...SITUATIONS, ...SIZES.map((size) => `${size} nodes`)];
    await reachSituations({ suite: 'partitions', seedsMin: CLEAN_SEEDS_MIN, situations }, async (seed) => {
      const { nodes, counts } = await experiment({ protocol: actors, seed, settings: { partitioned: true } });
      expect(nodes).to.be.oneOf(SIZES);
      return { ...counts, [`${nodes} nodes`]: 1 };
    });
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
