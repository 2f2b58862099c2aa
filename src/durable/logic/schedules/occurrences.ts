/* Computes the occurrences of cron expressions with croner. */

import { createRequire } from 'node:module';
import type * as Croner from 'croner';
import type { Schedule } from '../schedule.ts';
import { describeThrown } from '../thrown.ts';
import { fieldsOf, withoutInnerSpaces } from './cron-dialects.ts';

/**
 * A seventh field would be the year, with which a schedule runs out. By default, croner would treat the times in
 * `30 2,14 * * *` as an interval, which daylight saving time skips and repeats.
 */
const RULES = { mode: '5-or-6-parts', fixedTimeRule: 'no-wildcard' } as const;
/** No time zone is this far from UTC. */
const OFFSET_SECONDS_MAX = 16 * 3600;
/**
 * An expression must still occur after this time. One that matches only the hour that daylight saving time skips did
 * occur before the zone had its current rules.
 */
const FAR_FUTURE_MS = Date.UTC(2100, 0);
/** Within a century, the calendar repeats after this many years. */
const CYCLE_YEARS = 28;

/** Loaded on demand, because most threads never parse an expression. */
let loaded: typeof Croner | undefined;

function croner(): typeof Croner {
  loaded ??= createRequire(import.meta.url)('croner') as typeof Croner;
  return loaded;
}

/** Returns why an expression is invalid, or undefined if it is valid. */
export function syntaxErrorOf(expression: string): string | undefined {
  const cause = parserErrorOf(expression);
  const isSplit = fieldsOf(withoutInnerSpaces(expression)).length < fieldsOf(expression).length;
  return cause && isSplit ? 'a space ends a field, so a list, a range or a step cannot contain one' : cause;
}

function parserErrorOf(expression: string): string | undefined {
  const { length } = fieldsOf(expression);
  if (!expression.includes('@') && length !== 5 && length !== 6)
    return `five fields, or six that begin with the second, but this one has ${length}`;
  try {
    // `Cron` would also accept a date.
    new (croner().CronPattern)(expression, 'UTC', RULES);
    return undefined;
  } catch (error) {
    const cause = describeThrown(error).replace(/^.*CronPattern: /, '');
    return cause.startsWith('invalid configuration format') ? 'this name is unknown' : cause;
  }
}

/** Returns the function that computes the occurrences of a valid expression, or undefined if no date matches. */
export function occurrencesOf(expression: string, timeZone: string): Schedule['nextMs'] | undefined {
  const { Cron, CronPattern } = croner();
  const local = new Cron(expression, { ...RULES, utcOffset: 0 });
  if (local.nextRun(new Date(FAR_FUTURE_MS)) === null) return undefined;
  if (timeZone === 'UTC') return (afterMs) => nextOf(local, afterMs);
  const zoned = new Cron(expression, { ...RULES, timezone: timeZone });
  if (!new CronPattern(expression, timeZone, RULES).isFixedTime)
    return isAlwaysSkipped(local, timeZone) ? undefined : (afterMs) => nextOf(zoned, afterMs);
  return (afterMs) => {
    const wantedMs = nextOf(local, localMs(afterMs, timeZone));
    // croner drops a skipped time if its gap ends on the next date, as in Nuuk, and may then find none at all.
    const gapEndMs = firstTimeFrom(wantedMs, timeZone);
    const isSkipped = localMs(gapEndMs, timeZone) > wantedMs && gapEndMs > afterMs;
    return isSkipped ? gapEndMs : nextOf(zoned, afterMs);
  };
}

/**
 * Returns whether the clocks of a zone skip every local time that a schedule matches, which they do once a year at most.
 * croner would try each of those times for 400 years, whereas this checks only one time in each gap.
 */
function isAlwaysSkipped(local: Croner.Cron, timeZone: string): boolean {
  let afterMs = FAR_FUTURE_MS;
  for (let gaps = 0; gaps < CYCLE_YEARS; gaps++) {
    const wantedMs = nextOf(local, afterMs);
    const shownMs = localMs(firstTimeFrom(wantedMs, timeZone), timeZone);
    if (shownMs === wantedMs) return false;
    afterMs = shownMs - 1000;
  }
  return true;
}

function nextOf(schedule: Croner.Cron, afterMs: number): number {
  return schedule.nextRun(new Date(afterMs))!.getTime();
}

/** Returns what the clocks of a zone show at a time, as if that were a time in UTC. */
function localMs(timeMs: number, timeZone: string): number {
  const { year, month, day, hour, minute, second } = new (croner().CronDate)(new Date(timeMs), timeZone);
  return Date.UTC(year, month, day, hour, minute, second);
}

/** Returns the time at which the clocks of a zone reach or jump over a local time. */
function firstTimeFrom(wantedMs: number, timeZone: string): number {
  let before = wantedMs / 1000 - OFFSET_SECONDS_MAX;
  let reached = wantedMs / 1000 + OFFSET_SECONDS_MAX;
  while (reached - before > 1) {
    const middle = Math.floor((before + reached) / 2);
    if (localMs(middle * 1000, timeZone) >= wantedMs) reached = middle;
    else before = middle;
  }
  return reached * 1000;
}
