import { type Command, Option } from 'commander';
import type { StateValue } from 'xstate';
import { ACTOR_STATUSES, type ActorStatus } from '../../durable/messages/summary.ts';
import type { ActorFilter } from '../../durable/operating/types.ts';
import { isIsoDate } from '../../durable/web/json.ts';
import { BadOptionError } from '../../errors.ts';
import { UsageError } from '../../support/exit-status.ts';
import { attributesIn, CONDITION_SYNTAX } from '../../tools/inspector/api/attribute-text.ts';
import { stateValueIn } from '../../tools/inspector/api/query.ts';
import { collect } from './subcommand.ts';

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};
const DURATION_PART = /(\d+(?:\.\d+)?)(ms|[smhdw])/g;
const DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d:\d\d)?)?$/;

export interface FilterArguments {
  readonly machine?: string;
  readonly matches?: string;
  readonly status?: ActorStatus;
  readonly paused?: boolean;
  readonly enteredBefore?: string;
  readonly idPrefix?: string;
  readonly attribute?: readonly string[];
  readonly stranded?: true;
  readonly limit?: string;
}

export function withFilterOptions(command: Command): Command {
  return command
    .optionsGroup('Filter:')
    .option('--machine <name>', 'only actors of this machine')
    .option('--matches <state>', 'only actors in this state: paying, paying.card, or a state value as JSON')
    .addOption(new Option('--status <status>', 'only actors with this status').choices(ACTOR_STATUSES))
    .option('--paused', 'only actors that are paused')
    .option('--no-paused', 'only actors that are not paused')
    .option(
      '--entered-before <time>',
      'only actors in their state for longer than 2h, or since before a date (local time by default)',
    )
    .option('--id-prefix <text>', 'only actors whose id starts with this text')
    .option(
      '--attribute <name=value>',
      'only actors with this attribute; needs --machine, and can be repeated. ' +
        '7 is a number and true a boolean, but 007 and "7" are strings',
      collect,
    )
    .option('--stranded', 'only actors that the deployed code cannot load')
    .option('--limit <count>', 'at most this many actors');
}

/** Returns a filter that has only the conditions that were given. */
export function filterOf(given: FilterArguments): ActorFilter {
  const { machine, matches, status, paused, enteredBefore, idPrefix, attribute, stranded, limit } = given;
  // A shell variable that is not set would otherwise select all actors.
  if (idPrefix === '') throw new BadOptionError('idPrefix', idPrefix, 'a non-empty string');
  if (limit !== undefined && !/^\d{1,15}$/.test(limit))
    throw new BadOptionError('limit', limit, 'an integer >= 0');
  const attributes = attribute && attributesIn(attribute);
  if (attribute !== undefined && attributes === undefined)
    throw new BadOptionError('attribute', attribute.join(' '), CONDITION_SYNTAX);
  if (attributes !== undefined && machine === undefined) throw new UsageError('--attribute needs --machine');
  return {
    ...(machine !== undefined && { machine }),
    ...(matches !== undefined && { matches: stateValueIn(matches) as StateValue }),
    ...(status !== undefined && { status }),
    ...(paused !== undefined && { isPaused: paused }),
    ...(enteredBefore !== undefined && { enteredBefore: timeIn(enteredBefore, Date.now()) }),
    ...(idPrefix !== undefined && { idPrefix }),
    ...(attributes && { attributes }),
    ...(stranded && { isStranded: stranded }),
    ...(limit !== undefined && { limit: Number(limit) }),
  };
}

/** Parses a duration before `nowMs`, or a date. A date without a zone is in local time, as in the tables. */
export function timeIn(text: string, nowMs: number): number {
  if (text !== '' && text.replace(DURATION_PART, '') === '')
    return [...text.matchAll(DURATION_PART)].reduce(
      (time, [, count, unit]) => time - Math.round(Number(count) * UNIT_MS[unit!]!),
      nowMs,
    );
  const [, day, clock = '00:00', zone = ''] = DATE.exec(text) ?? [];
  const iso = `${day}T${clock}${zone.replace('UTC', 'Z')}`;
  if (isIsoDate(iso)) return Date.parse(iso);
  const expected = 'a duration such as 90s, 2h or 1d12h, or a date such as 2026-01-31 or 2026-01-31T12:00Z';
  throw new BadOptionError('enteredBefore', text, expected);
}
