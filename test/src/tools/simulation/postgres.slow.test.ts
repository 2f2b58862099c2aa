import { expect } from 'chai';
import { protocol as actors } from '../../../../src/protocols/durable/definition.ts';
import { type ExperimentOptions, experiment } from '../../../../src/tools/simulation/experiment.ts';
import { FAULT_NAMES } from '../../../../src/tools/simulation/faults/index.ts';
import { isLong } from '../../../long.ts';
import { POSTGRES_BUGS, type PostgresBug } from './support/postgres-bugs.ts';
import { firstViolation, reachSituations } from './support/seek-seeds.ts';

const CLEAN_SEEDS_MIN = isLong ? 2000 : 20;
/** The test of the other modes covers the situations of the shared workloads. */
const SITUATIONS = [
  ...[
    'handovers',
    'takeovers',
    'lostLeases',
    'closedMembers',
    'outages',
    'restores',
    'rewinds',
    'migrations',
  ],
  ...[
    'lostRequests',
    'lostResponses',
    'lateRequests',
    'repeatedCommits',
    'fencedCommits',
    'lostCommits',
    'abandonedCommits',
  ],
  ...['committedTransactions', 'abortedTransactions', 'overtakingTransactions', 'overtakenBacklogs'],
];
const NO_FAULTS = Object.fromEntries(FAULT_NAMES.map((name) => [name, 0]));
const NO_WORKLOADS = Object.fromEntries(actors.workloads!.map((name) => [name, false]));

function optionsFor({ faults, settings }: PostgresBug, seed: number): ExperimentOptions {
  return {
    protocol: actors,
    seed,
    faults: { ...NO_FAULTS, ...faults },
    settings: { ...NO_WORKLOADS, mode: 'postgres', mailboxMax: 100, ...settings },
  };
}

describe('the simulation of actors on PostgreSQL', () => {
  for (const bug of POSTGRES_BUGS)
    it(`finds the planted bug: ${bug.what}`, async () => {
      const { violation } = await firstViolation({ suite: 'postgres', ...bug }, (seed) =>
        experiment(optionsFor(bug, seed)),
      );
      expect(violation.invariant, violation.message).to.be.oneOf(bug.invariants);
    });

  it('runs the same way each time', async () => {
    const traceOf = async (): Promise<string[]> => {
      const lines: string[] = [];
      const trace = (record: unknown): void => void lines.push(JSON.stringify(record));
      await experiment({ protocol: actors, seed: 3, settings: { mode: 'postgres' }, trace });
      return lines;
    };
    expect(await traceOf()).to.deep.equal(await traceOf());
  });

  it('violates no invariant, and reaches every fault of the database', async () => {
    await reachSituations(
      { suite: 'postgres', seedsMin: CLEAN_SEEDS_MIN, situations: SITUATIONS },
      async (seed) => {
        const { counts } = await experiment({ protocol: actors, seed, settings: { mode: 'postgres' } });
        return counts;
      },
    );
  });
});
