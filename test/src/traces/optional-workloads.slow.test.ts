import { expect } from 'chai';
import { traceExperiment } from '../../../src/tools/simulation/record.ts';
import { replay } from '../../../src/tools/simulation/replay.ts';

describe('the trace of a protocol with optional workloads', () => {
  it('replays without the workloads that it does not list', async () => {
    const run = { protocol: 'actors', seed: 6, faultPhaseMs: 0 };
    const current = await traceExperiment('current', run);
    const disabled = await traceExperiment('earlier', { ...run, settings: { addressing: false } });
    // An earlier release recorded neither the workload nor its setting.
    const earlier = { ...disabled, header: current.header };
    expect(current.records.length).to.be.above(earlier.records.length);
    for (const trace of [current, earlier]) {
      const result = await replay(trace);
      expect(result.kind, JSON.stringify('departure' in result && result.departure)).to.equal('same');
    }
  });
});
