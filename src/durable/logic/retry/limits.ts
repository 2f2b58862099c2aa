import { isWellFormedString } from '../../../../actors/encoding/plain-data.ts';
import {
  countMax,
  milliseconds,
  optionsOf,
  type Rule,
  required,
  whole,
} from '../../../../actors/support/options.ts';
import type { Limits } from '../../messages/limiter-messages.ts';
import type { QueueLimits, Rate } from '../../messages/queues.ts';

export const LIMIT_RULES = {
  concurrencyMax: countMax(1),
  rate: optionsOf<Rate>({ count: required(whole(1)), perMs: required(milliseconds(1)) }),
};

export const QUEUE_LIMITS: Rule = required(
  optionsOf<QueueLimits>({
    ...LIMIT_RULES,
    total: optionsOf<Limits>(LIMIT_RULES),
    perProcess: optionsOf({ concurrencyMax: LIMIT_RULES.concurrencyMax }),
  }),
);

/** The name is part of a journal key. */
export const QUEUE_NAME: Rule = {
  expected: 'the name of a queue, with 1 to 100 characters',
  accepts: (value) => isWellFormedString(value) && value !== '' && value.length <= 100,
};

/** Returns plain data, which can be sent to other threads. */
export function limitsOf({ concurrencyMax = Number.POSITIVE_INFINITY, rate }: QueueLimits = {}): Limits {
  return { concurrencyMax, rate: rate && { count: rate.count, perMs: rate.perMs } };
}
