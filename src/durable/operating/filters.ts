import { types } from 'node:util';
import type { AnyStateNode, StateValue } from 'xstate';
import {
  checkOption,
  countMax,
  flag,
  oneOf,
  optionsOf,
  type Rule,
  text,
} from '../../../actors/support/options.ts';
import { asDate } from '../../../actors/support/temporal.ts';
import { BadOptionError } from '../../errors.ts';
import { ACTOR_ID } from '../logic/addressing.ts';
import { functionOf } from '../logic/steps/definition.ts';
import { DEAD_LETTER_REASONS } from '../messages/dead-letters.ts';
import { ACTOR_STATUSES, hasStates, type SummaryFilter, stateTextOf } from '../messages/summary.ts';
import { isAttributeValue, type Term, termOf } from '../messages/terms.ts';
import type { ActorFilter, DeadLetterFilter } from './types.ts';

const STATE_DEPTH_MAX = 100;
/** A shard reads one range of the index for each attribute of a filter. */
const ATTRIBUTES_MAX = 16;

/** A value that is undefined by mistake must not select all actors. */
const ATTRIBUTE_VALUE: Rule = {
  expected: 'one string, boolean or number other than NaN',
  accepts: (value) => isAttributeValue(value) && !Number.isNaN(value),
  isRequired: true,
};

const FILTER = optionsOf<ActorFilter>({
  machine: text,
  matches: {
    expected: "a state value, such as 'paying', 'paying.card' or { paying: 'card' }",
    accepts: (value) => isStateValue(value, 0),
  },
  status: oneOf(ACTOR_STATUSES),
  isPaused: flag,
  enteredBefore: {
    expected: 'a Date, a Temporal.Instant or ZonedDateTime, or a number of milliseconds since the Unix epoch',
    accepts: (value) =>
      (typeof value === 'number' || types.isDate(asDate(value))) && !Number.isNaN(Number(asDate(value))),
  },
  idPrefix: {
    expected: 'the beginning of an id: a string of up to 512 bytes in UTF-8',
    accepts: (value) => value === '' || ACTOR_ID.accepts(value),
  },
  attributes: {
    expected: `an object with the values of up to ${ATTRIBUTES_MAX} attributes, such as { customer: 'c-7' }`,
    accepts: (value) =>
      Object.prototype.toString.call(value) === '[object Object]' &&
      Object.keys(value as object).length <= ATTRIBUTES_MAX,
  },
  isStranded: { expected: 'true', accepts: (value) => value === true },
  limit: countMax(0),
});

export const DEAD_LETTER_FILTER: Rule = optionsOf<DeadLetterFilter>({
  machine: text,
  id: { ...ACTOR_ID, isRequired: false },
  reason: oneOf(DEAD_LETTER_REASONS),
});

/**
 * Validates a filter, and returns the form that shards understand.
 * @throws BadOptionError if the filter is invalid.
 */
export function summaryFilterOf(filter: ActorFilter | undefined): SummaryFilter {
  checkFilter(FILTER, filter);
  const {
    machine,
    matches,
    status,
    isPaused,
    enteredBefore,
    idPrefix,
    attributes = {},
    isStranded,
  } = filter ?? {};
  const terms = termsOf(machine, attributes);
  return {
    machine,
    matches: matches === undefined ? undefined : stateTextOf(matches),
    status,
    enteredBefore: enteredBefore === undefined ? undefined : Number(asDate(enteredBefore)),
    idPrefix: idPrefix || undefined,
    ...(terms.length > 0 && { terms }),
    ...(isPaused !== undefined && { isPaused }),
    ...(isStranded && { isStranded }),
  };
}

function termsOf(machine: string | undefined, attributes: NonNullable<ActorFilter['attributes']>): Term[] {
  return Object.entries(attributes).map(([name, value]) => {
    checkOption(ATTRIBUTE_VALUE, value, `attributes.${name}`);
    if (machine === undefined)
      throw new BadOptionError(
        'machine',
        machine,
        'the name of a machine, because the filter has attributes',
      );
    return termOf(machine, name, value!);
  });
}

/** Names an invalid filter `filter`, and an invalid condition by its own name. */
export function checkFilter(rule: Rule, filter: unknown): void {
  checkOption({ expected: rule.expected, accepts: rule.accepts }, filter, 'filter');
  if (filter !== undefined) rule.checkInside!(filter as object, '');
}

function isStateValue(value: unknown, depth: number): boolean {
  if (typeof value === 'string') return value !== '';
  if (Object.prototype.toString.call(value) !== '[object Object]' || depth > STATE_DEPTH_MAX) return false;
  return Object.values(value as object).every((inner) => isStateValue(inner, depth + 1));
}

/** Returns whether a machine has all the states that a value names. A durable function may have any step. */
export function declaresStates(root: AnyStateNode, value: StateValue): boolean {
  if (functionOf(root.machine)) return typeof value === 'string';
  return hasStates(root, value, ({ states }, name) =>
    Object.hasOwn(states, name) ? states[name] : undefined,
  );
}
