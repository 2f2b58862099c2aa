import { expect } from 'chai';
import {
  hasGoneBack,
  returnedAt,
  withNext,
  withOccurrence,
} from '../../../../../src/durable/logic/schedules/planning.ts';
import type { ScheduleContext } from '../../../../../src/durable/messages/schedules.ts';
import fc from '../../../../fast-check.ts';

const [HOUR, DAY, YEAR] = [3_600_000, 86_400_000, 365 * 86_400_000];
const START_MS = 60 * YEAR;
const hourly = (afterMs: number): number => (Math.floor(afterMs / HOUR) + 1) * HOUR;

/** An hourly schedule, which is driven as its machine and its shard do it. */
class Hourly {
  readonly started: number[] = [];
  context: ScheduleContext;
  trueMs = START_MS;

  constructor(stored?: Partial<ScheduleContext>) {
    this.context = withNext({ definition: {}, lastDueAt: 0, ...stored } as ScheduleContext, hourly, START_MS);
  }

  /** Lets time pass on a clock with an error, and returns the due times of the runs that start. */
  run(hours: number, errorMs = 0): number[] {
    const { length } = this.started;
    for (let half = 0; half < 2 * hours; half++) {
      this.trueMs += HOUR / 2;
      this.#turn(this.trueMs + errorMs);
    }
    return this.started.slice(length);
  }

  #turn(nowMs: number): void {
    if (hasGoneBack(this.context, nowMs)) this.context = withNext(this.context, hourly, nowMs);
    while (this.context.nextAt! <= nowMs) {
      const fromMs = returnedAt(this.context, nowMs);
      if (fromMs === undefined) this.started.push(this.context.nextAt!);
      const context = fromMs === undefined ? withOccurrence(this.context, nowMs) : this.context;
      this.context = withNext(context, hourly, fromMs ?? nowMs);
    }
  }
}

const hoursOf = (times: readonly number[]): number[] => times.map((ms) => (ms - START_MS) / HOUR);

describe('the plan of a schedule', () => {
  it('starts no occurrence twice and stays small, however the clock jumps', async () => {
    const error = fc.constantFrom(0, 30_000, 2 * HOUR, 5 * HOUR, DAY, YEAR, 30 * YEAR);
    const periods = fc.array(fc.tuple(fc.integer({ min: 1, max: 30 }), error, fc.constantFrom(1, -1)));
    await fc.assert(
      fc.property(periods, (all) => {
        const schedule = new Hourly();
        for (const [hours, errorMs, sign] of all) schedule.run(hours, sign * errorMs);
        expect(new Set(schedule.started).size).to.equal(schedule.started.length);
        expect(schedule.context.taken).to.have.length.below(9);
      }),
      { numRuns: 300 },
    );
  });

  it('continues with every occurrence after the clock was far ahead, also several times', async () => {
    const periods = fc.array(
      fc.tuple(fc.integer({ min: 1, max: 48 }), fc.constantFrom(60 * DAY, YEAR, 30 * YEAR)),
      {
        maxLength: 4,
      },
    );
    await fc.assert(
      fc.property(fc.nat(200), periods, (hours, all) => {
        const schedule = new Hourly();
        schedule.run(hours);
        for (const [wrongHours, errorMs] of all) {
          schedule.run(wrongHours, errorMs);
          schedule.run(1);
          expect(schedule.run(12)).to.have.length(12);
        }
      }),
    );
  });

  it('leaves out the occurrences that have started early', () => {
    const schedule = new Hourly();
    expect(hoursOf(schedule.run(2, 4 * HOUR))).to.deep.equal([1, 5, 6]);
    expect(hoursOf(schedule.run(6))).to.deep.equal([3, 4, 7, 8]);
  });

  it('does not make up for the past after a clock that was behind has been corrected', () => {
    const schedule = new Hourly();
    schedule.run(2);
    schedule.run(2, -YEAR);
    expect(hoursOf(schedule.run(2))).to.deep.equal([3, 5, 6]);
  });

  it('recovers if release 0.4.0 has stored an occurrence far ahead, and never repeats its earlier ones', () => {
    expect(hoursOf(new Hourly({ lastDueAt: START_MS + YEAR }).run(2))).to.deep.equal([1, 2]);
    expect(hoursOf(new Hourly({ lastDueAt: START_MS + 3 * HOUR }).run(5))).to.deep.equal([4, 5]);
    const schedule = new Hourly({ lastDueAt: START_MS });
    expect(schedule.run(5, -DAY)).to.deep.equal([]);
  });
});
