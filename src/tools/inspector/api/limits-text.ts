import type { QueueLimits } from '../../../../machines/actor-system/messages/queues.ts';
import type { JsonQueue } from './operator.ts';

/** Returns what the console and the command line say about each limit of a queue. */
export function limitTexts({ limits, overrides = {} }: JsonQueue): string[] {
  const changed = overrides as QueueLimits;
  const textsOf = (
    scope: string,
    { concurrencyMax, rate }: QueueLimits = {},
    set: QueueLimits = {},
  ): string[] => {
    const mark = (override: unknown): string => (override === undefined ? '' : ' (set)');
    return [
      ...((concurrencyMax ?? set.concurrencyMax)
        ? [`${concurrencyMax ?? 'unlimited'} ${scope}${mark(set.concurrencyMax)}`]
        : []),
      ...(rate ? [`${rate.count} in ${rate.perMs} ms ${scope}${mark(set.rate)}`] : []),
    ];
  };
  return [
    ...textsOf('per key', limits, changed),
    ...textsOf('in total', limits.total, changed.total),
    ...textsOf('per process', limits.perProcess, changed.perProcess),
  ];
}
