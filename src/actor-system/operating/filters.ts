import { types } from 'node:util';
import type { AnyStateNode, StateValue } from 'xstate';
import { checkOption, countMax, oneOf, optionsOf, type Rule, text } from '../../../actors/support/options.ts';
import { ACTOR_ID } from '../../../machines/actor-system/api/addressing.ts';
import { DEAD_LETTER_REASONS } from '../../../machines/actor-system/messages/dead-letters.ts';
import {
  ACTOR_STATUSES,
  hasStates,
  type SummaryFilter,
  stateTextOf,
} from '../../../machines/actor-system/messages/summary.ts';
import type { ActorFilter, DeadLetterFilter } from './types.ts';

const STATE_DEPTH_MAX = 100;

const FILTER = optionsOf<ActorFilter>({
  machine: text,
  matches: {
    expected: "a state value, such as 'paying', 'paying.card' or { paying: 'card' }",
    accepts: (value) => isStateValue(value, 0),
  },
  status: oneOf(ACTOR_STATUSES),
  enteredBefore: {
    expected: 'a Date, or a number of milliseconds since the Unix epoch',
    accepts: (value) => (typeof value === 'number' || types.isDate(value)) && !Number.isNaN(Number(value)),
  },
  idPrefix: {
    expected: 'the beginning of an id: a string of up to 512 bytes in UTF-8',
    accepts: (value) => value === '' || ACTOR_ID.accepts(value),
  },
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
  const { machine, matches, status, enteredBefore, idPrefix } = filter ?? {};
  return {
    machine,
    matches: matches === undefined ? undefined : stateTextOf(matches),
    status,
    enteredBefore: enteredBefore === undefined ? undefined : Number(enteredBefore),
    idPrefix: idPrefix || undefined,
  };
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

/** Returns whether a machine has all the states that a value names. */
export function declaresStates(root: AnyStateNode, value: StateValue): boolean {
  return hasStates(root, value, ({ states }, name) =>
    Object.hasOwn(states, name) ? states[name] : undefined,
  );
}
