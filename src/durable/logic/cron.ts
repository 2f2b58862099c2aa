import type { AnyActorRef } from 'xstate';
import { currentDateMs } from '../../../actors/platform/real-time.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { checkOption, checkOptions, optionsOf, required, text } from '../../../actors/support/options.ts';
import { gates } from './gated-machine.ts';
import { OCCURS_AFTER, SCHEDULE, type Schedule } from './schedule.ts';
import { adviceFor, fieldsOf, misreadingOf } from './schedules/cron-dialects.ts';
import { occurrencesOf, syntaxErrorOf } from './schedules/occurrences.ts';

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

/** An expression that lists every value of every field has about 550 characters. */
const LENGTH_MAX = 1000;

/** Outside an actor system, XState uses `setTimeout`, which may fire this long before the wall clock says so. */
const EARLY_MS_MAX = 5;

/**
 * Creates a delay that ends at the first occurrence of a cron expression after its state was entered.
 *
 * If a deploy changes the expression of a function's `sleep` that has already started, the sleep keeps its due time,
 * and Synod warns with `SYNOD_CRON_CHANGED`. Synod warns at the deploy if the function's text or `version` has changed,
 * and otherwise when the run wakes.
 *
 * A statechart's delay instead ends at the first occurrence of the new expression after the deploy. If the delay is overdue,
 * and the new expression matches its due time too, it fires immediately.
 *
 * To read the expression from the context, write `(args) => cron(args.context.expression)(args)`. An invalid expression then
 * fails the actor, so check it with `cron(expression)` before you store it.
 *
 * @param expression Minute, hour, day, month and weekday, optionally preceded by the second. It can have up to 1,000
 * characters, and `?` means the same as `*`.
 * @throws BadOptionError if the expression or the time zone is invalid or means something else in another scheduler, or if
 * the expression has no occurrence.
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
  checkLength(expression);
  const nextMs = parseCron(expression, timeZone);
  const misreading = misreadingOf(expression, timeZone);
  if (misreading !== undefined) {
    const [name, value] = misreading.option === 'cron' ? ['expression', expression] : ['timeZone', timeZone];
    throw new BadOptionError(name, value, '', `${name}: ${misreading.explanation}`);
  }
  const delay: CronDelay = (args) => {
    const self = args?.self as (AnyActorRef & { readonly [OCCURS_AFTER]?: number }) | undefined;
    const gate = gates.get(self?.system as object);
    if (gate !== undefined) return gate.untilOccurrence(nextMs);
    const nowMs = currentDateMs();
    return nextMs(self?.[OCCURS_AFTER] ?? nowMs + EARLY_MS_MAX) - nowMs;
  };
  const name = `${fieldsOf(expression).join(' ')} ${timeZone}`;
  return Object.assign(delay, { [SCHEDULE]: { name, nextMs } });
}

/**
 * Returns the function that computes the occurrences of an expression. It has no limit on the length, which a stored
 * schedule may exceed.
 *
 * @throws BadOptionError if the expression or the time zone is invalid, or the expression has no occurrence.
 */
export function parseCron(expression: string, timeZone: string): Schedule['nextMs'] {
  checkOptions(CRON_OPTIONS, { timeZone });
  const cause = syntaxErrorOf(expression);
  const nextMs = cause === undefined ? occurrencesOf(expression, timeZone) : undefined;
  if (nextMs !== undefined) return nextMs;
  const expected = `a cron expression such as '0 2 * * *' (${cause ?? `no date matches this one in ${timeZone}`})`;
  const { message } = new BadOptionError('expression', expression, expected);
  const advice = cause && adviceFor(expression, (other) => syntaxErrorOf(other) === undefined);
  throw new BadOptionError('expression', expression, expected, advice ? `${message}. ${advice}` : message);
}

function checkLength({ length }: string): void {
  if (length <= LENGTH_MAX) return;
  const message = `expression: expected at most ${LENGTH_MAX} characters; received ${length}. Use ranges and steps`;
  throw new BadOptionError('expression', undefined, '', message);
}

function isTimeZone(timeZone: unknown): boolean {
  try {
    return typeof timeZone === 'string' && Boolean(new Intl.DateTimeFormat('en', { timeZone }));
  } catch {
    return false;
  }
}
