import { expect } from 'chai';
import { drawRows, unmeasuredIn } from '../../../../../src/cli/output/bench-tables.ts';
import { type ComparisonRow, withRatios } from '../../../../../src/tools/bench/actors/comparison.ts';
import type { Runtime } from '../../../../../src/tools/bench/actors/runtime.ts';
import { measureWorkloads } from '../../../../../src/tools/bench/actors/workload-subjects.ts';
import { WORKLOADS } from '../../../../../src/tools/bench/actors/workloads.ts';

function rowOf(system: ComparisonRow['system'], inFlight: number, perSecond: number): ComparisonRow {
  const p50Ms = (1000 * inFlight) / perSecond;
  return { protocol: 'actors', operation: 'ask', system, inFlight, perSecond, p50Ms, p99Ms: 99, flushes: 3 };
}

function cellsOf(table: string): string[] {
  const lines = table.split('\n').filter((line) => line.startsWith('│'));
  return lines.map((line) => line.replace(/ *│ */g, '|'));
}

describe('a benchmark', () => {
  it('is undecided for each operation whose rate is zero', () => {
    expect(unmeasuredIn([rowOf('durable', 1, 1)])).to.deep.equal([]);
    expect(unmeasuredIn([rowOf('sqlite', 1, 9), rowOf('durable', 1, 0)]).join()).to.match(
      /^actors ask has completed too few/,
    );
  });
});

describe('the comparison of actor workloads', () => {
  const rows = [
    rowOf('sqlite', 1, 4000),
    rowOf('durable', 1, 2000),
    rowOf('replicated', 1, 500),
    rowOf('key-value', 1, 1000),
    rowOf('sqlite', 256, 32_000),
    rowOf('durable', 256, 64_000),
    rowOf('replicated', 256, 8000),
  ];

  it('shows the ratios between systems with the same number in flight', () => {
    expect(cellsOf(drawRows(withRatios(rows))).slice(2)).to.deep.equal([
      '|ask|1|XState + SQLite|4,000|0.25|99.00|3.00||||',
      '|||durable|2,000|0.50|99.00|3.00|0.50|||',
      '|||replicated|500|2.00|99.00|3.00|0.13|0.25|2.00|',
      '|||key-value write|1,000|1.00|99.00|3.00||||',
      '|ask|256|XState + SQLite|32,000|8.00|99.00|||||',
      '|||durable|64,000|4.00|99.00||2.00|||',
      '|||replicated|8,000|32.00|99.00||0.25|0.13||',
    ]);
  });

  it('omits the ratio to the baseline if the baseline did not run', () => {
    const table = drawRows(withRatios(rows.filter(({ system }) => system !== 'sqlite')));
    expect(table).to.include('durable').and.not.include('SQLite');
  });

  for (const [workload, result, message] of [
    ['ask', 0, 'counter 0 responded to event 1 with the count 0'],
    ['ask', 2, 'counter 0 responded to event 1 with the count 2'],
    ['workflow', 2, 'workflow 0 has the output 2 instead of 3'],
  ] as const)
    it(`fails if ${message}`, async () => {
      const runtime: Runtime = {
        startCounter: async () => async () => result,
        runWorkflow: async () => result,
        flushes: async () => 0,
        [Symbol.asyncDispose]: async () => {},
      };
      const subject = {
        label: '',
        inFlight: 1,
        start: await WORKLOADS[workload](runtime),
        flushes: runtime.flushes,
      };
      const options = { seconds: 0.001, rounds: 1, signal: new AbortController().signal, progress: () => {} };
      expect(String(await measureWorkloads([subject], options).catch((error) => error))).to.include(message);
    });

  it('completes the operations in flight and starts no others when it is interrupted', async () => {
    const controller = new AbortController();
    let inFlight = 0;
    const start = async () => {
      inFlight++;
      await new Promise(setImmediate);
      controller.abort();
      inFlight--;
    };
    const options = { seconds: 3600, rounds: 1, signal: controller.signal, progress: () => {} };
    const measuring = measureWorkloads([{ label: '', inFlight: 8, start, flushes: async () => 0 }], options);
    expect(await measuring.catch((error) => error.name)).to.equal('AbortError');
    expect(inFlight).to.equal(0);
  });
});
