import { createRequire } from 'node:module';
import type * as Croner from 'croner';
import type { AnyActorRef } from 'xstate';
import { currentDateMs } from '../../../actors/platform/real-time.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { checkOption, checkOptions, optionsOf, required, text } from '../../../actors/support/options.ts';
import { gates } from './gated-machine.ts';
import { OCCURS_AFTER, SCHEDULE } from './schedule.ts';
import { describeThrown } from './thrown.ts';

/** Options for {@link cron}. */
export interface CronOptions {
  /** An IANA time zone, such as `Europe/Berlin`. Defaults to `UTC`, so that all hosts agree. */
  readonly timeZone?: string | undefined;
}

/** Returns the number of milliseconds until the next occurrence of a schedule. */
export type CronDelay = (args?: { readonly self: unknown }) => number;

const CRON_OPTIONS = optionsOf<CronOptions>({
  timeZone: { expected: "an IANA time zone, such as 'Europe/Berlin'", accepts: isTimeZone },
});

/**
 * A seventh field would be the year, with which a schedule runs out. By default, croner would treat the times in
 * `30 2,14 * * *` as an interval, which daylight saving time skips and repeats.
 */
const RULES = { mode: '5-or-6-parts', fixedTimeRule: 'no-wildcard' } as const;

/** Outside an actor system, XState uses `setTimeout`, which may fire this long before the wall clock says so. */
const EARLY_MS_MAX = 5;

/**
 * Creates a delay that ends at the first occurrence of a cron expression after its state was entered.
 *
 * @param expression Minute, hour, day, month and weekday, optionally preceded by the second.
 * @throws BadOptionError if the expression or the time zone is invalid, or the expression has no occurrence.
 *
 * @example
 * const nightly = cron('0 2 * * *', { timeZone: 'Europe/Berlin' });
 * export const backup = setup({ delays: { nightly }, actors: { job } }).createMachine({
 *   initial: 'waiting',
 *   states: {
 *     waiting: { after: { nightly: 'running' } },
 *     running: { invoke: { src: 'job', onDone: 'waiting' } },
 *   },
 * });
 */
export function cron(expression: string, options?: CronOptions): CronDelay {
  checkOption(required(text), expression, 'expression');
  checkOptions(CRON_OPTIONS, options);
  const timeZone = options?.timeZone ?? 'UTC';
  const schedule = parse(expression, timeZone);
  const nextMs = (afterMs: number): number => schedule.nextRun(new Date(afterMs))!.getTime();
  const delay: CronDelay = (args) => {
    const self = args?.self as (AnyActorRef & { readonly [OCCURS_AFTER]?: number }) | undefined;
    const gate = gates.get(self?.system as object);
    if (gate !== undefined) return gate.untilOccurrence(nextMs);
    const nowMs = currentDateMs();
    return nextMs(self?.[OCCURS_AFTER] ?? nowMs + EARLY_MS_MAX) - nowMs;
  };
  const name = `${expression.trim().split(/\s+/).join(' ')} ${timeZone}`;
  return Object.assign(delay, { [SCHEDULE]: { name, nextMs } });
}

/** Loaded on demand, because most threads never parse an expression. */
let croner: typeof Croner | undefined;

function parse(expression: string, timezone: string): Croner.Cron {
  croner ??= createRequire(import.meta.url)('croner') as typeof Croner;
  const { Cron, CronPattern } = croner;
  const invalid = (cause: string): Error =>
    new BadOptionError('expression', expression, `a cron expression such as '0 2 * * *' (${cause})`);
  try {
    // `Cron` would also accept a date.
    new CronPattern(expression, timezone, RULES);
  } catch (error) {
    throw invalid(describeThrown(error).replace(/^.*CronPattern: /, ''));
  }
  const schedule = new Cron(expression, { ...RULES, timezone });
  if (schedule.nextRun(new Date(0)) === null) throw invalid('no date matches this one');
  return schedule;
}

function isTimeZone(timeZone: unknown): boolean {
  try {
    return typeof timeZone === 'string' && Boolean(new Intl.DateTimeFormat('en', { timeZone }));
  } catch {
    return false;
  }
}
