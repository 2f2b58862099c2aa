import { expect } from 'chai';
import { derivedRandom } from '../../../../../actors/hosts/simulated/seed.ts';
import { protocol as orSet } from '../../../../../fixtures/protocols/or-set.ts';
import { SIMULATED_PROTOCOLS } from '../../../../../src/protocols/index.ts';
import { experiment, FAULT_PHASE_MS } from '../../../../../src/tools/simulation/experiment.ts';
import { traceExperiment } from '../../../../../src/tools/simulation/record.ts';
import { replay } from '../../../../../src/tools/simulation/replay.ts';
import { Corpus } from '../../../../../src/tools/simulation/search/corpus.ts';
import {
  examineSchedule,
  isShort,
  type Schedule,
} from '../../../../../src/tools/simulation/search/schedule.ts';
import { runSearch, Search } from '../../../../../src/tools/simulation/search/search.ts';
import { shrink } from '../../../../../src/tools/simulation/search/shrink.ts';
import type { SimulatedProtocol } from '../../../../../src/tools/simulation/system.ts';
import type { ExperimentRecord } from '../../../../../src/traces/experiment-record.ts';
import { seeds } from '../../../../seeds.ts';
import { changed } from '../user-protocol/verdicts.ts';

async function eventsOf(protocol: SimulatedProtocol, schedule: Schedule): Promise<ExperimentRecord[]> {
  const events: ExperimentRecord[] = [];
  await experiment({ protocol, ...schedule, trace: (event) => void events.push(event) });
  // Only a recorded run knows its end when it begins.
  return events.filter(({ event }) => event !== 'begin');
}

async function expectSameReplay(name: keyof typeof SIMULATED_PROTOCOLS, seed: number): Promise<void> {
  const protocol = SIMULATED_PROTOCOLS[name];
  const { schedule, failure } = await examineSchedule({ protocol }, { seed, rounds: seed });
  expect(failure).to.equal(undefined);
  const trace = await traceExperiment('short', { protocol: name, ...schedule });
  expect(trace.records.slice(1)).to.deep.equal(await eventsOf(protocol, { seed, rounds: seed }));
  expect((await replay(trace)).kind).to.equal('same');
}

describe('a short run', () => {
  for (const name of ['raft', 'paxos', '2pc', 'paxos-commit', 'eventual'] as const)
    it(`of ${name} has the same events when it is recorded and replayed`, async () => {
      for (const seed of seeds(2, 100)) await expectSameReplay(name, seed);
    });

  it('includes the events that follow its last turn at the same instant', () =>
    expectSameReplay('2pc', 650_779_647));

  it('that continues another begins with the same events, and can be repeated too', async () => {
    const protocol = SIMULATED_PROTOCOLS.raft;
    for (const seed of seeds(3, 100)) {
      const corpus = new Corpus();
      const first = await examineSchedule({ protocol }, { seed, rounds: seed });
      corpus.add(first);
      const prefix = corpus.choosePrefix(derivedRandom(seed, 'test'))!;
      const isShared = ({ atMs }: ExperimentRecord): boolean => atMs < prefix.recorded.short!.endMs;
      const continued = { ...prefix, rounds: seed + 1 };
      const events = await eventsOf(protocol, continued);
      expect(events.filter(isShared)).to.deep.equal(
        (await eventsOf(protocol, first.schedule)).filter(isShared),
      );
      const { schedule } = await examineSchedule({ protocol }, continued);
      expect(await eventsOf(protocol, schedule)).to.deep.equal(events);
    }
  });

  it('has rounds of every kind, but only of the faults that the protocol lists', async () => {
    const kindsWith = async (faults: string[]): Promise<string[]> => {
      const kinds = new Set<string>();
      for (let seed = 1; seed <= 15; seed++)
        for (const { event } of await eventsOf(changed(orSet, { faults }), { seed, rounds: seed }))
          kinds.add(event);
      return ['link', 'filter', 'repeat', 'crash'].filter((kind) => kinds.has(kind));
    };
    expect(await kindsWith(['partition', 'loss', 'late', 'crash'])).to.have.length(4);
    expect(await kindsWith(['partition'])).to.deep.equal(['link']);
  });

  it('shrinks to fewer faults and an earlier end', async () => {
    const protocol = changed(orSet, {
      invariants: { 'all are up': ({ actors }) => actors('replica', { nodes: 'up' }).length === 3 },
    });
    const examine = (schedule: Schedule) => examineSchedule({ protocol, nodes: 3 }, schedule);
    for (let seed = 1; ; seed++) {
      const { schedule, failure } = await examine({ seed, rounds: seed });
      if (failure === undefined || schedule.recorded.storm.strikes.length < 4) continue;
      const smallest = await shrink({ schedule, failure }, { examine, runsMax: 100 });
      const { recorded } = (await examine(smallest.schedule)).schedule;
      expect(recorded.storm.strikes).to.have.length(1);
      expect(recorded.short!.endMs).to.be.below(schedule.recorded.short!.endMs);
      return;
    }
  });
});

describe('a search', () => {
  it('spends most of its turns on short runs, and the others on whole experiments', async () => {
    const turns = { short: 0, long: 0 };
    await runSearch({
      search: new Search({ seed: 1, faultPhaseMs: FAULT_PHASE_MS, hasShortRuns: true }),
      examine: (schedule) => examineSchedule({ protocol: orSet }, schedule),
      runsMax: 40,
      onExamined: (examined) => {
        turns[isShort(examined.schedule) ? 'short' : 'long'] += examined.turns!;
        return true;
      },
    });
    expect(turns.short / (turns.short + turns.long)).to.be.within(0.55, 0.9);
  });
});
