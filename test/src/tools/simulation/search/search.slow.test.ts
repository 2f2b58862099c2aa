import { expect } from 'chai';
import { derivedRandom } from '../../../../../actors/hosts/simulated/seed.ts';
import { Corpus } from '../../../../../src/tools/simulation/search/corpus.ts';
import { guidedSwarm } from '../../../../../src/tools/simulation/search/guided-swarm.ts';
import { mutate } from '../../../../../src/tools/simulation/search/mutation.ts';
import type {
  Examined,
  Schedule,
  WholeSchedule,
} from '../../../../../src/tools/simulation/search/schedule.ts';
import { runSearch, Search } from '../../../../../src/tools/simulation/search/search.ts';
import type { RecordedInjection } from '../../../../../src/traces/experiment-record.ts';

const FAULT_PHASE_MS = 1000;

function injection(fault: string, waitMs: number): RecordedInjection {
  return { fault, kind: 0, waitMs, steps: 1, draws: [0.5, 2] };
}

function schedule(seed: number, injections: readonly RecordedInjection[]): WholeSchedule {
  const storm = { strikes: injections, calm: { event: 'calm', powerFails: false }, afterwards: [] } as const;
  return { seed, nodes: 3, recorded: { faults: { crash: 1 }, storm } };
}

/** Returns the result of a fake run that reaches three shared states and one state unique to its seed. */
function reachedBy({ seed }: Schedule): Examined {
  return { schedule: schedule(seed, [injection('crash', 10)]), reached: [1, 2, 3, seed], failure: undefined };
}

describe('a guided search', () => {
  it('keeps only the runs that reach a new state', () => {
    const corpus = new Corpus();
    const run = schedule(1, []);
    expect(corpus.add({ schedule: run, reached: [1, 2] })).to.equal(2);
    expect(corpus.add({ schedule: run, reached: [2, 1] })).to.equal(0);
    expect(corpus.add({ schedule: run, reached: [2, 3] })).to.equal(1);
    expect([corpus.size, corpus.reached]).to.deep.equal([2, 3]);
  });

  it('selects the runs that together cover the most states, best first', () => {
    const corpus = new Corpus();
    corpus.add({ schedule: schedule(1, []), reached: [1, 2] });
    corpus.add({ schedule: schedule(2, []), reached: [1, 2, 3, 4] });
    corpus.add({ schedule: schedule(3, []), reached: [5] });
    expect(corpus.best(9).map(({ seed }) => seed)).to.deep.equal([2, 3]);
    expect(corpus.best(1).map(({ seed }) => seed)).to.deep.equal([2]);
  });

  it('mutates a schedule with the faults of both parents, within the fault phase', () => {
    const random = derivedRandom(1, 'test');
    const parent = schedule(1, [injection('crash', 100), injection('crash', 300), injection('crash', 200)]);
    const other = {
      ...schedule(2, [injection('cut', 400), injection('cut', 500)]),
      recorded: {
        ...schedule(2, [injection('cut', 400), injection('cut', 500)]).recorded,
        faults: { cut: 2 },
      },
    };
    const faults = new Set<string>();
    for (let count = 0; count < 500; count++) {
      const { recorded } = mutate(parent, other, random, FAULT_PHASE_MS);
      const injections = recorded.storm.strikes;
      expect(injections.reduce((sum, { waitMs }) => sum + waitMs, 0)).to.be.below(FAULT_PHASE_MS);
      for (const { fault } of injections) {
        faults.add(fault);
        expect(recorded.faults).to.have.property(fault);
      }
    }
    expect([...faults].sort()).to.deep.equal(['crash', 'cut']);
    expect(parent.recorded.storm.strikes).to.have.length(3);
  });

  it('examines the same schedules regardless of how long each run takes', async () => {
    const examinedSchedules = async (delay: () => Promise<void>) => {
      const all: Schedule[] = [];
      await runSearch({
        search: new Search({ seed: 7, faultPhaseMs: FAULT_PHASE_MS }),
        window: 4,
        runsMax: 60,
        examine: async (next) => {
          all.push(next);
          await delay();
          return reachedBy(next);
        },
        onExamined: () => true,
      });
      return all;
    };
    const first = await examinedSchedules(async () => {});
    let turn = 0;
    const second = await examinedSchedules(() => new Promise((resolve) => setTimeout(resolve, ++turn % 3)));
    expect(first).to.have.length(60);
    expect(second).to.deep.equal(first);
  });

  it('starts with the kept runs, and stops when onExamined returns false', async () => {
    const kept = [schedule(11, []), schedule(12, [])];
    const seeds: number[] = [];
    await runSearch({
      search: new Search({ seed: 1, faultPhaseMs: FAULT_PHASE_MS, kept }),
      examine: async (next) => reachedBy(next),
      onExamined: ({ schedule: { seed } }) => {
        seeds.push(seed);
        return seeds.length < 3;
      },
    });
    expect(seeds.slice(0, 2)).to.deep.equal([11, 12]);
    expect(seeds).to.have.length(3);
  });

  it('skips kept runs that have a disabled fault or more nodes than requested', async () => {
    const seeds: number[] = [];
    await guidedSwarm({
      protocol: 'raft',
      nodes: 3,
      faults: { cut: 0 },
      seed: 1,
      kept: [
        { ...schedule(11, []), nodes: 5 },
        { ...schedule(12, []), recorded: { ...schedule(12, []).recorded, faults: { cut: 1 } } },
        schedule(13, []),
      ],
      signal: new AbortController().signal,
      onExamined: ({ schedule: { seed } }) => {
        seeds.push(seed);
        return false;
      },
    });
    expect(seeds).to.deep.equal([13]);
  });

  it('stops immediately when aborted on worker threads, and returns its corpus', async () => {
    const controller = new AbortController();
    const { corpus } = await guidedSwarm({
      protocol: 'raft',
      nodes: 3,
      seed: 1,
      signal: controller.signal,
      onExamined: (_examined, { size }) => {
        if (size === 2) controller.abort();
        return true;
      },
    });
    expect(corpus.size).to.equal(2);
  });
});
