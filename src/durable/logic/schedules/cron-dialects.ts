/* Recognizes the cron expressions and zone names of other schedulers that mean something else here. */

/** An expression or a time zone that Synod accepts, but reads differently from the scheduler that it may come from. */
export interface Misreading {
  readonly option: 'cron' | 'timeZone';
  /** Says how Synod reads it, and what to write instead. */
  readonly explanation: string;
}

const WEEKDAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];
/** The range of each of the six fields. */
const RANGES = [
  [0, 59],
  [0, 59],
  [0, 23],
  [1, 31],
  [1, 12],
  [0, 6],
] as const;
const EVERY_DAY = /^(\*|\*\/1|1-31(\/1)?)$/;
const EVERY_WEEKDAY = /^(\*|\*\/1|(0-6|0-7|1-7|SUN-SAT|MON-SUN)(\/1)?)$/i;

/** `Intl` accepts these old ids of Java. Each has the zone that it selects, and the zone that people mean by it. */
const ABBREVIATIONS: Readonly<Record<string, readonly [selected: string, meant: string]>> = {
  ACT: ['Australia/Darwin', 'Australia/Canberra'],
  ART: ['Africa/Cairo', 'America/Argentina/Buenos_Aires'],
  AST: ['America/Anchorage', 'America/Halifax'],
  BST: ['Asia/Dhaka', 'Europe/London'],
  CST: ['America/Chicago', 'Asia/Shanghai'],
  ECT: ['Europe/Paris', 'America/Guayaquil'],
  IST: ['Asia/Kolkata', 'Europe/Dublin'],
  MIT: ['Pacific/Apia', 'Pacific/Marquesas'],
  NST: ['Pacific/Auckland', 'America/St_Johns'],
  SST: ['Pacific/Guadalcanal', 'Pacific/Pago_Pago'],
};

/** Returns how a valid expression or time zone would be misread, if at all. */
export function misreadingOf(expression: string, timeZone: string): Misreading | undefined {
  const fields = fieldsOf(expression);
  return (
    yearMisreading(fields) ??
    stepMisreading(fields) ??
    zoneMisreading(timeZone) ??
    numberMisreading(fields) ??
    weekStepMisreading(fields) ??
    unionMisreading(fields)
  );
}

/** Removes the spaces within lists, ranges and steps, which would split a field. */
export function withoutInnerSpaces(expression: string): string {
  return fieldsOf(expression)
    .join(' ')
    .replace(/ ?([,/-]) | (?=,)/g, '$1');
}

/** Returns what to do about an invalid expression, if it has the form of another scheduler. */
export function adviceFor(expression: string, isValid: (expression: string) => boolean): string | undefined {
  const [, timeZone, rest = expression] = /^\s*(?:CRON_)?TZ=(\S+)\s+(.*)$/s.exec(expression) ?? [];
  const fields = fieldsOf(rest.replace(/^\s*cron\((.*)\)\s*$/s, '$1'));
  const hasYear = isEventBridge(fields) || fields.length === 7;
  const rewritten = translationsOf(fields, rest).find(isValid);
  if (rewritten === undefined) return undefined;
  if (hasYear && /\d{4}/.test(fields.at(-1)!))
    return `A schedule has no year. For every year, write '${rewritten}'`;
  return `Write '${rewritten}'${timeZone === undefined ? '' : `, with the timeZone '${timeZone}'`}`;
}

export function fieldsOf(expression: string): string[] {
  return expression.trim().split(/\s+/);
}

/** Returns the expressions that may have been meant, the most likely one first. */
function translationsOf(fields: readonly string[], expression: string): string[] {
  const interval = intervalOf(expression);
  if (interval !== undefined) return [interval];
  const joined = withoutInnerSpaces(expression);
  if (fieldsOf(joined).length < fields.length) return [joined];
  if (isEventBridge(fields)) return [fromQuartz(fields.slice(0, 5))];
  if (fields.length === 7 && fields.includes('?')) return [fromQuartz(fields.slice(0, 6))];
  // Spring has no range that wraps around.
  const [, from, to] = /^(\d)-(\d)$/.exec(fields[5] ?? '') ?? [];
  if (fields[3] === '?' && (Number(from) > Number(to) || fields[5] === 'L')) return [fromQuartz(fields)];
  // A line of a crontab continues with a user or a command.
  const hasCommand =
    fields.length > 5 && /^(?!(SUN|MON|TUE|WED|THU|FRI|SAT|L\b))[a-z/.~$#]/i.test(fields[5]!);
  return [withPlainRanges(fields.slice(0, hasCommand ? 5 : 6)).join(' ')];
}

/** EventBridge has the five fields of a crontab and the year, and needs `?` as either the day or the weekday. */
function isEventBridge(fields: readonly string[]): boolean {
  return fields.length === 6 && (fields[2] === '?' || fields[4] === '?');
}

/** Translates five or six fields of Quartz or EventBridge, where Sunday is 1. */
function fromQuartz(fields: readonly string[]): string {
  const weekday = fields
    .at(-1)!
    .replace(/^L$/i, '7')
    .replace(/^(\d)\//, '$1-7/');
  const translated = [...fields.slice(0, -1), withNames(weekday, 1)];
  return withPlainRanges(translated).join(' ').replaceAll('?', '*');
}

/** Replaces the numbers of weekdays, but not those after `#` and `/`. */
function withNames(weekday: string, sunday: 0 | 1): string {
  return weekday.replace(/(?<![#/\d])[0-7]/g, (number) => WEEKDAYS[(Number(number) - sunday + 7) % 7]!);
}

/** Rewrites `5/15` as `5-59/15`, and `22-2` as `22-23,0-2`. */
function withPlainRanges(fields: readonly string[]): string[] {
  const ranges = RANGES.slice(-fields.length);
  return fields.map((field, index) => {
    const [first, last] = ranges[index] ?? RANGES[0];
    if (field === `${first}/1`) return '*';
    const isWeekday = index === fields.length - 1;
    // In Spring, the week ends with Sunday as 7.
    const end = isWeekday && fields.length === 6 ? 7 : last;
    // A `*` would change how the day and the weekday combine.
    const mayUseStar = !isWeekday && index !== fields.length - 3;
    return field
      .replace(/(?<=^|,)(\d+)\//g, (_, from) =>
        mayUseStar && Number(from) === first ? '*/' : `${from}-${end}/`,
      )
      .replace(/(?<=^|,)(\d+)-(\d+)(?=$|,)/g, (range, from, to) =>
        Number(from) > Number(to) ? `${from}-${last},${first}-${to}` : range,
      )
      .replace(/(?<=^|,)([a-z]{3})-([a-z]{3})(?=$|,)/gi, (range, from, to) => {
        const [start, end] = [from, to].map((name) => WEEKDAYS.indexOf(name.toUpperCase()));
        return end! > 0 && start! > end! ? `${from}-SAT,SUN-${to}` : range;
      });
  });
}

/** Translates `@every 5m` and `rate(5 minutes)`, if the interval divides the next larger unit. */
function intervalOf(expression: string): string | undefined {
  const match = /^\s*(?:@every\s+|rate\()(\d+)\s*([smh])[a-z]*\)?\s*$/i.exec(expression);
  if (match === null) return undefined;
  const count = Number(match[1]);
  const unit = match[2]!.toLowerCase();
  if ((unit === 'h' ? 24 : 60) % count !== 0) return undefined;
  return { s: `*/${count} * * * * *`, m: `*/${count} * * * *`, h: `0 */${count} * * *` }[unit];
}

function yearMisreading(fields: readonly string[]): Misreading | undefined {
  if (!isEventBridge(fields)) return undefined;
  return {
    option: 'cron',
    explanation:
      `'${fields.join(' ')}' has the form of Amazon EventBridge, which ends with the year, but here six fields begin ` +
      `with the second. Write '${fromQuartz(fields.slice(0, 5))}'`,
  };
}

/** A crontab requires both the day and the weekday if either begins with `*`. croner does so only for a bare `*`. */
function stepMisreading(fields: readonly string[]): Misreading | undefined {
  const [day, weekday] = daysOf(fields) ?? [];
  if (day === undefined || weekday === undefined) return undefined;
  if (!day.startsWith('*') && !weekday.startsWith('*')) return undefined;
  const withDays = (newDay: string, newWeekday: string): string => replaceDays(fields, newDay, newWeekday);
  const advice = EVERY_DAY.test(day)
    ? withDays('*', weekday)
    : EVERY_WEEKDAY.test(weekday)
      ? withDays(day, '*')
      : `${withDays(day, `+${weekday}`)} for that, or ${withDays(day.replace('*', '1-31'), weekday.replace('*', '0-6'))} for either`;
  return {
    option: 'cron',
    explanation:
      `'${fields.join(' ')}' matches if either the day or the weekday does, whereas a crontab would require both. ` +
      `Write ${advice}`,
  };
}

/** Spring requires both the day and the weekday. */
function unionMisreading(fields: readonly string[]): Misreading | undefined {
  const [day, weekday] = daysOf(fields) ?? [];
  if (fields.length !== 6 || day === undefined || weekday === undefined) return undefined;
  const either = fields[0] === '0' ? `write '${fields.slice(1).join(' ')}'` : 'use two schedules';
  return {
    option: 'cron',
    explanation:
      `'${fields.join(' ')}' matches if either the day or the weekday does, whereas Spring would require both. ` +
      `Write ${replaceDays(fields, day, `+${weekday}`)} for that. For either, ${either}`,
  };
}

/** Quartz needs `?` as the day beside a weekday, and counts from Sunday as 1. Spring accepts `?` too, and counts as a crontab does. */
function numberMisreading(fields: readonly string[]): Misreading | undefined {
  if (fields.length !== 6 || fields[3] !== '?') return undefined;
  const weekday = fields[5]!;
  if (withNames(weekday, 0) === weekday || EVERY_WEEKDAY.test(weekday) || /\b0/.test(weekday))
    return undefined;
  const named = (sunday: 0 | 1): string => replaceDays(fields, '?', withNames(weekday, sunday));
  return {
    option: 'cron',
    explanation:
      `in '${fields.join(' ')}', the weekday is a number. Here 1 is Monday, whereas in Quartz 1 is Sunday. Write ${named(1)} for the days of ` +
      `Quartz, or ${named(0)} to keep the days`,
  };
}

/** In Spring, a step over all weekdays begins on Monday. Other schedulers begin on Sunday. */
function weekStepMisreading(fields: readonly string[]): Misreading | undefined {
  const [, step] = /^\*\/([2-7])$/.exec(fields[5] ?? '') ?? [];
  if (fields.length !== 6 || step === undefined) return undefined;
  const withWeek = (week: string): string => replaceDays(fields, fields[3]!, `${week}/${step}`);
  return {
    option: 'cron',
    explanation:
      `in '${fields.join(' ')}', the weekdays count from Sunday, whereas in Spring they count from Monday. Write ` +
      `${withWeek('MON-SUN')} for the days of Spring, or ${withWeek('SUN-SAT')} to keep the days`,
  };
}

function zoneMisreading(timeZone: string): Misreading | undefined {
  const name = timeZone.toUpperCase();
  if (!Object.hasOwn(ABBREVIATIONS, name)) return undefined;
  const [selected, meant] = ABBREVIATIONS[name]!;
  return {
    option: 'timeZone',
    explanation: `'${timeZone}' is no IANA name, and selects ${selected}. Write the name of your zone, such as '${meant}' or '${selected}'`,
  };
}

/** Returns the day and the weekday, if it matters that croner is content with either of them. */
function daysOf(fields: readonly string[]): readonly [day: string, weekday: string] | undefined {
  if (fields.length < 5) return undefined;
  const day = fields.at(-3)!.replaceAll('?', '*');
  const weekday = fields.at(-1)!.replaceAll('?', '*');
  const isUnrestricted = (field: string): boolean => field.split(',')[0] === '*';
  if (isUnrestricted(day) || isUnrestricted(weekday) || weekday.startsWith('+')) return undefined;
  return EVERY_DAY.test(day) && EVERY_WEEKDAY.test(weekday) ? undefined : [day, weekday];
}

function replaceDays(fields: readonly string[], day: string, weekday: string): string {
  return `'${fields.with(-3, day).with(-1, weekday).join(' ')}'`;
}
