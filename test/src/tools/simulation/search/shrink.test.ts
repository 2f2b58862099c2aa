import { expect } from 'chai';
import type { Examined, Schedule } from '../../../../../src/tools/simulation/search/schedule.ts';
import { type Failing, shrink } from '../../../../../src/tools/simulation/search/shrink.ts';
import type { Failure } from '../../../../../src/tools/simulation/swarm/examine.ts';

const FAILURE: Failure = { invariant: 'agreement', message: 'agreement: 3', stack: undefined, lastSteps: [] };

function failing(): Failing {
  const injections = Array.from({ length: 20 }, (_, kind) => {
    return { fault: 'crash', kind, waitMs: 10, steps: 0, draws: [] };
  });
  const storm = { strikes: injections, calm: undefined, afterwards: [] };
  const recorded = { faults: { crash: 1, loss: 0.1, drift: 0.1 }, storm };
  return { schedule: { seed: 1, nodes: 3, recorded }, failure: FAILURE };
}

/** Fails if the schedule still has injected faults 4 and 17, and frame loss. */
async function examine(schedule: Schedule): Promise<Examined> {
  const { faults, storm } = schedule.recorded!;
  const kinds = storm.strikes.map(({ kind }) => kind);
  const fails = kinds.includes(4) && kinds.includes(17) && faults.loss !== undefined;
  return {
    schedule: schedule as Required<Schedule>,
    reached: [],
    failure: fails ? { ...FAILURE, message: `agreement: ${kinds.length}` } : undefined,
  };
}

describe('shrink', () => {
  it('keeps only the faults that the failure needs, at their original times', async () => {
    const { schedule, failure } = await shrink(failing(), { examine, runsMax: 200 });
    const { faults, storm } = schedule.recorded;
    expect(storm.strikes.map(({ kind }) => kind)).to.deep.equal([4, 17]);
    expect(storm.strikes.map(({ waitMs }) => waitMs)).to.deep.equal([50, 130]);
    expect(faults).to.deep.equal({ loss: 0.1 });
    expect(failure.message).to.equal('agreement: 2');
  });

  it('stops after runsMax runs', async () => {
    let runs = 0;
    const counted = (schedule: Schedule) => {
      runs += 1;
      return examine(schedule);
    };
    const { schedule } = await shrink(failing(), { examine: counted, runsMax: 5 });
    expect(runs).to.equal(5);
    expect(schedule.recorded.storm.strikes.length).to.be.below(21);
  });
});
