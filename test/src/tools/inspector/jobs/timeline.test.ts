import { expect } from 'chai';
import { spanText } from '../../../../../src/tools/inspector/drawing/timer-text.ts';
import { periodsOf } from '../../../../../src/tools/inspector/page/console/runs/periods.ts';
import { timeAxisOf } from '../../../../../src/tools/inspector/page/console/runs/time-axis.ts';

const MONTH_MS = 30 * 86_400_000;

describe('the timeline of a run', () => {
  it("shortens a month's sleep, and keeps one scale for the rest", () => {
    const { positions, stretches } = timeAxisOf([0, 4, 10, MONTH_MS + 10, MONTH_MS + 20]);
    expect([...positions.values()].map((at) => Math.round(100 * at))).to.deep.equal([0, 16, 41, 59, 100]);
    expect(stretches.map(({ ms, isShortened }) => [ms, isShortened])).to.deep.equal([
      [10, false],
      [MONTH_MS, true],
      [10, false],
    ]);
    expect([...timeAxisOf([7, 7]).positions]).to.deep.equal([[7, 0]]);
  });

  it('divides a step only as far as the history reaches', () => {
    const history = [10, 20, 30, 40].map((at, index) => ({
      at,
      value: 'a',
      event: { type: `synod.retry.${index % 2 ? 'due' : 'ended'}` },
    }));
    const step = {
      kind: 'step',
      name: 'a',
      status: 'running',
      phase: 'running',
      startedAt: 0,
      attempts: 3,
      permittedAt: 45,
    } as const;
    const textFrom = (first: number) =>
      periodsOf(step, history.slice(first), 50)
        .map(({ kind, to }) => `${kind} ${to}`)
        .join(', ');
    expect(textFrom(0)).to.equal('error 10, backingOff 20, error 30, backingOff 40, waiting 45, running 50');
    expect(textFrom(2)).to.equal('attempts 30, backingOff 40, waiting 45, running 50');
    expect(periodsOf({ ...step, attempts: 1, interruptions: 1 }, [], 50)[0]!.kind).to.equal('attempts');
    expect(textFrom(4)).to.equal('attempts 45, running 50');
  });

  it('rounds durations to two units', () => {
    expect([3, 1240, 59_990, 61_000, 3_599_900, MONTH_MS - 5].map(spanText)).to.deep.equal([
      '3 ms',
      '1.2 s',
      '1 min',
      '1 min 1 s',
      '1 h',
      '30 d',
    ]);
  });
});
