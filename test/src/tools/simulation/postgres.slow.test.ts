import { expect } from 'chai';
import { type ExperimentOptions, experiment } from '../../../../src/tools/simulation/experiment.ts';
import { FAULT_NAMES } from '../../../../src/tools/simulation/faults/index.ts';
import { actors } from '../../../../src/tools/simulation/protocols/actors/actors.ts';
import { Violation } from '../../../../src/tools/simulation/violation.ts';
import { isLong } from '../../../long.ts';
import { POSTGRES_BUGS, type PostgresBug } from './support/postgres-bugs.ts';

const CLEAN_SEEDS = isLong ? 2000 : 30;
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
  ...['lostRequests', 'lostResponses', 'lateRequests', 'repeatedCommits', 'fencedCommits', 'lostCommits'],
  ...['committedTransactions', 'abortedTransactions', 'overtakingTransactions'],
];
const SEEDS_MAX = 100;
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

async function firstViolation(bug: PostgresBug): Promise<{ seed: number; violation: Violation }> {
  using _planted = bug.plant();
  for (let seed = bug.firstSeed ?? 1; seed <= SEEDS_MAX; seed++) {
    try {
      await experiment(optionsFor(bug, seed));
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return { seed, violation: error };
    }
  }
  throw new Error(`no seed up to ${SEEDS_MAX} has found the bug`);
}

describe('the simulation of actors on PostgreSQL', function () {
  this.timeout(3_600_000);

  for (const bug of POSTGRES_BUGS)
    it(`finds the planted bug: ${bug.what}`, async () => {
      const { seed, violation } = await firstViolation(bug);
      expect(violation.invariant, violation.message).to.be.oneOf(bug.invariants);
      // The same seed passes without the bug.
      await experiment(optionsFor(bug, seed));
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
    const totals: Record<string, number> = {};
    for (let seed = 1; seed <= CLEAN_SEEDS; seed++) {
      const running = experiment({ protocol: actors, seed, settings: { mode: 'postgres' } });
      const { counts } = await running.catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${cause}`, { cause });
      });
      for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    }
    expect(SITUATIONS.filter((name) => !totals[name])).to.deep.equal([]);
  });
});
