import {
  asDate,
  type PointInTime,
  type TemporalValue,
  temporalClassOf,
} from '../../../../../actors/support/temporal.ts';
import type { CronDelay } from '../../cron.ts';

/** When a sleep ends. */
export type Until = number | TemporalValue<'Duration'> | PointInTime | CronDelay;

/** Converts a Temporal value to a number of milliseconds or a `Date`. Days, months and years are those of UTC. */
export function withoutTemporal(until: Until): number | Date | CronDelay {
  if (temporalClassOf(until) !== 'Duration') return asDate(until) as number | Date | CronDelay;
  const duration = until as Temporal.Duration;
  // Only months and years differ in length, and reading the clock makes the next step wait for the disk.
  const isFixed = duration.years === 0 && duration.months === 0;
  const relativeTo = isFixed ? '1970-01-01' : Temporal.Now.plainDateISO('UTC');
  return duration.total({ unit: 'milliseconds', relativeTo });
}
