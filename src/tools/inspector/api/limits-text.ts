import type { QueueLimits } from '../../../durable/messages/queues.ts';
import type { JsonQueue } from './operator.ts';

export const LIMIT_SCOPES = [
  { field: undefined, text: 'per key' },
  { field: 'total', text: 'in total' },
  { field: 'perProcess', text: 'per process' },
] as const;

interface LimitText {
  readonly text: string;
  /** Whether `set` has overridden the limit, if only with the same value. */
  readonly isSet: boolean;
  /** What the code declares instead, if that differs. */
  readonly inCode: string | undefined;
}

export function limitsInScope(limits: QueueLimits, field: 'total' | 'perProcess' | undefined): QueueLimits {
  return (field ? limits[field] : limits) ?? {};
}

/** Returns what the console and the command line say about each limit of a queue. */
export function limitsOfQueue({ limits, overrides = {}, declared = limits }: JsonQueue): LimitText[] {
  return LIMIT_SCOPES.flatMap(({ field, text }) =>
    (['concurrencyMax', 'rate'] as const).flatMap((name) => {
      const [current, set, inCode] = [limits, overrides as QueueLimits, declared].map(
        (all) => limitsInScope(all, field)[name],
      );
      if ((current ?? set) === undefined) return [];
      const [value, original] = [valueText(current), valueText(inCode)];
      return {
        text: `${value} ${text}`,
        isSet: set !== undefined,
        inCode: value === original ? undefined : original,
      };
    }),
  );
}

function valueText(limit: QueueLimits['concurrencyMax' | 'rate']): string {
  return typeof limit === 'object' ? `${limit.count} in ${limit.perMs} ms` : `${limit ?? 'unlimited'}`;
}

/** Explains `isIncomplete` to an operator. */
export const INCOMPLETE_TEXT =
  'This is incomplete: some jobs that were accepted have not reached their steps yet.';

/** Shows the number of waiting jobs, without making an incomplete description look like an empty queue. */
export function waitingText({
  waiting,
  isIncomplete,
}: {
  waiting: number;
  isIncomplete?: true | undefined;
}): string {
  if (!isIncomplete) return waiting.toLocaleString();
  return waiting === 0 ? '?' : `${waiting.toLocaleString()}+`;
}

export function blockedText(queue: string, { count, message }: NonNullable<JsonQueue['blocked']>): string {
  return `${count} ${count === 1 ? 'job' : 'jobs'} in the queue '${queue}' cannot start. ${message}`;
}
