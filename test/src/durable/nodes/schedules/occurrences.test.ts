/*
 * Compares the occurrences with those of cron-parser. These differences are deliberate, and all concern a change of the clocks:
 *
 * 1. A fixed time that is skipped occurs at the end of the gap, as in Vixie cron. cron-parser moves it by the length of the
 *    gap, or drops it.
 * 2. An expression with `*` or `/` in its time matches whenever the local clock does: never in a gap, and again in a repeated
 *    period. cron-parser decides that by the hour alone, and assumes changes of a whole hour.
 *
 * So around a change, cron-parser only lists the local times, and this file applies the two rules with `Intl`.
 */
import { expect } from 'chai';
import { CronExpressionParser } from 'cron-parser';
import { parseCron } from '../../../../../src/durable/logic/cron.ts';
import fc from '../../../../fast-check.ts';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

/** Each zone has the days, in UTC, on which its offset changes. */
const CHANGES = Object.entries({
  'Europe/Berlin': ['2024-03-31', '2024-10-27'],
  // At midnight.
  'America/Santiago': ['2024-04-07', '2024-09-08'],
  'America/Havana': ['2024-03-10', '2024-11-03'],
  'Africa/Cairo': ['2024-04-25', '2024-10-31'],
  // From 23:00 to the next date.
  'America/Nuuk': ['2024-03-31', '2024-10-27'],
  // By half an hour, by two hours, and at 02:45.
  'Australia/Lord_Howe': ['2024-04-06', '2024-10-05'],
  'Antarctica/Troll': ['2024-03-31', '2024-10-27'],
  'Pacific/Chatham': ['2024-04-06', '2024-09-28'],
  // For Ramadan.
  'Africa/Casablanca': ['2024-03-10', '2024-04-14'],
}).flatMap(([timeZone, days]) => days.map((day) => ({ timeZone, dayMs: Date.parse(day) })));

function field(first: number, last: number, likely: readonly number[] = [first, last]): fc.Arbitrary<string> {
  const value = fc.oneof(fc.constantFrom(...likely), fc.integer({ min: first, max: last }));
  const values = fc
    .uniqueArray(value, { minLength: 2, maxLength: 3 })
    .map((all) => all.sort((a, b) => a - b));
  const step = fc.integer({ min: 2, max: Math.ceil((last - first) / 2) });
  return fc.oneof(
    fc.constant('*'),
    { arbitrary: value.map(String), weight: 3 },
    values.map((all) => all.join(',')),
    values.map(([from, to]) => `${from}-${to}`),
    step.map((size) => `*/${size}`),
    fc.tuple(values, step).map(([[from, to], size]) => `${from}-${to}/${size}`),
  );
}

const TIMES = fc
  .tuple(field(0, 59, [0, 15, 30, 45]), field(0, 23, [23, 0, 1, 2, 3]))
  .map((all) => all.join(' '));
const isListed = (text: string): boolean => /^\d+(,\d+)*$/.test(text);
const DAYS = fc.oneof(
  fc.tuple(field(1, 28), field(1, 12), fc.constant('*')),
  fc.tuple(fc.constant('*'), field(1, 12), field(0, 6)),
  fc.tuple(field(1, 28).filter(isListed), field(1, 12), field(0, 6).filter(isListed)),
  fc.tuple(fc.constantFrom('L', '31'), fc.constant('*'), fc.constant('*')),
  fc.tuple(fc.constant('*'), field(1, 12), fc.constantFrom('7', 'MON-FRI', '5L', '1#2')),
);

function theirs(expression: string, tz: string, afterMs: number): () => number {
  const occurrences = CronExpressionParser.parse(expression, { tz, currentDate: afterMs });
  return () => occurrences.next().getTime();
}

/** cron-parser can get stuck at a change of the clocks by half an hour, as on Lord Howe Island. That discards the case. */
function theirsUnlessStuck(expression: string, tz: string, afterMs: number): () => number {
  const next = theirs(expression, tz, afterMs);
  return () => {
    try {
      return next();
    } catch (error) {
      fc.pre(!String(error).includes('loop limit exceeded'));
      throw error;
    }
  };
}

function ours(expression: string, timeZone: string, afterMs: number): () => number {
  const nextMs = parseCron(expression, timeZone);
  let lastMs = afterMs;
  return () => (lastMs = nextMs(lastMs));
}

function before(endMs: number, next: () => number): number[] {
  const found: number[] = [];
  for (let ms = next(); ms < endMs; ms = next()) found.push(ms);
  return found;
}

const FORMATS = new Map(
  CHANGES.map(({ timeZone }) => [
    timeZone,
    new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'short' }),
  ]),
);

/** Returns what the clocks show at a whole minute, as if that were a time in UTC. */
function localMs(timeMs: number, timeZone: string): number {
  return Date.parse(`${FORMATS.get(timeZone)!.format(timeMs).replace(' ', 'T')}Z`);
}

const iso = (ms: number): string => new Date(ms).toISOString();

describe('the occurrences of a cron expression', () => {
  it('are those of cron-parser, except near a change of the clocks', async () => {
    const seconds = fc.constantFrom('', '', '0 ', '*/20 ', '7,31 ');
    const start = fc.integer({ min: Date.UTC(2024, 0), max: Date.UTC(2025, 0) });
    await fc.assert(
      fc.property(
        seconds,
        TIMES,
        DAYS,
        fc.constantFrom(...FORMATS.keys()),
        start,
        (second, time, days, zone, startMs) => {
          const expression = `${second}${time} ${days.join(' ')}`;
          const isNearChange = (ms: number) => localMs(ms + DAY, zone) - localMs(ms - DAY, zone) !== 2 * DAY;
          // If the clocks skip every occurrence, Synod rejects the expression.
          if (isNearChange(theirsUnlessStuck(expression, zone, startMs)())) return;
          const [own, other] = [ours, theirsUnlessStuck].map((list) => list(expression, zone, startMs));
          for (let count = 0; count < 4; count++) {
            const found = [own!(), other!()];
            if (found.some(isNearChange)) return;
            expect(iso(found[0]!)).to.equal(iso(found[1]!));
          }
        },
      ),
      { numRuns: 300 },
    );
  });

  it('include a time that the clocks skip in most years', () => {
    // The fourth Sunday of March is also its last from 2027 to 2029, and from 2100 to 2103.
    const next = ours('*/10 2 * 3 0#4', 'Europe/Berlin', Date.UTC(2027, 0));
    expect(iso(next())).to.equal('2030-03-24T01:00:00.000Z');
  });

  it('include the end of the gap for a fixed time that the clocks skip in every year', () => {
    const next = ours('30 23 24-30 3 +SAT', 'America/Nuuk', Date.UTC(2027, 0));
    expect([next(), next()].map(iso)).to.deep.equal(['2027-03-28T01:00:00.000Z', '2028-03-26T01:00:00.000Z']);
  });

  for (const { timeZone, dayMs } of CHANGES)
    it(`follow the rules for the change of ${iso(dayMs).slice(0, 10)} in ${timeZone}`, async () => {
      const minutes = Array.from({ length: 36 * 60 }, (_, index) => dayMs - 6 * HOUR + index * MINUTE);
      const shown = minutes.map((ms) => localMs(ms, timeZone));
      expect(shown.at(-1)! - shown[0]!).not.to.equal(minutes.at(-1)! - minutes[0]!);
      await fc.assert(
        fc.property(
          TIMES,
          fc.constantFrom('*', '*', '0', '6', '4,5'),
          fc.nat(1800),
          (time, weekday, start) => {
            const expression = `${time} * * ${weekday}`;
            const matches = new Set(before(shown.at(-1)! + 1, theirs(expression, 'UTC', shown[0]! - 1)));
            const isFixed = !/[*/]/.test(time);
            let latestMs = shown[0]! - MINUTE;
            const expected = minutes.filter((_, index) => {
              if (!isFixed) return matches.has(shown[index]!);
              let isDue = false;
              for (; latestMs < shown[index]!; latestMs += MINUTE) isDue ||= matches.has(latestMs + MINUTE);
              return isDue;
            });
            const startMs = minutes[start]!;
            // The first ones and those near the change are enough, and an expression may match every minute.
            const nextMs = parseCron(expression, timeZone);
            const jump = shown.findIndex((ms, index) => index > 0 && ms - shown[index - 1]! !== MINUTE);
            const near = [-121, -61, -31, -1, 0, 1, 29, 59, 119].map(
              (offset) => minutes[jump]! + offset * MINUTE,
            );
            for (const afterMs of [minutes[0]!, startMs, ...near]) {
              const wantedMs = expected.find((ms) => ms > afterMs);
              if (wantedMs === undefined) expect(nextMs(afterMs)).to.be.above(minutes.at(-1)!);
              else expect(iso(nextMs(afterMs)), `after ${iso(afterMs)}`).to.equal(iso(wantedMs));
            }
          },
        ),
        { numRuns: 25, examples: ['30 23', '0 0', '30 0', '15 2', '50 2'].map((time) => [time, '*', 0]) },
      );
    });
});
