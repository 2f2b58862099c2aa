/* Decides which occurrence of a schedule comes next, on a clock that may jump in either direction. */

import { CLOCK_LAG_MS_MAX, type ScheduleContext, type Span } from '../../messages/schedules.ts';
import type { Schedule } from '../schedule.ts';

const SPANS_MAX = 8;
/** A context without `taken` has only its last occurrence. If that lies ahead, the clock is assumed to have been wrong this long. */
const UNRECORDED_MS = 86_400_000;

/** Plans the first occurrence after `nowMs` that has not been due before. */
export function withNext(
  context: ScheduleContext,
  nextMs: Schedule['nextMs'],
  nowMs: number,
): ScheduleContext {
  const { lastDueAt, plannedAt = nowMs } = context;
  const taken = takenOf(context, nowMs);
  const isLagging = lastDueAt > nowMs && lastDueAt - nowMs <= CLOCK_LAG_MS_MAX;
  let nextAt = nextMs(isLagging ? lastDueAt : nowMs);
  for (const [firstAt, lastAt] of taken) if (firstAt <= nextAt && nextAt <= lastAt) nextAt = nextMs(lastAt);
  const latestMs = Math.max(context.rewoundFrom ?? nowMs, hasGoneBack(context, nowMs) ? plannedAt : nowMs);
  const rewoundFrom = latestMs > nowMs ? latestMs : undefined;
  return { ...context, nextAt, plannedAt: nowMs, taken, rewoundFrom, clockError: undefined };
}

/** Makes the planned occurrence due. One that has not started yet stands for all later ones. */
export function withOccurrence(context: ScheduleContext, nowMs: number): ScheduleContext {
  const { definition, nextAt } = context;
  if (nextAt === undefined) return context;
  const { due = { machine: definition.machine, input: definition.input, at: nextAt } } = context;
  return { ...context, due, lastDueAt: nextAt, taken: withSpan(takenOf(context, nowMs), [nextAt, nextAt]) };
}

export function hasGoneBack({ plannedAt }: ScheduleContext, nowMs: number): boolean {
  return plannedAt !== undefined && plannedAt - nowMs > CLOCK_LAG_MS_MAX;
}

/**
 * Returns the time from which to plan again if the clock was wrongly behind, and has been corrected. The planned
 * occurrence is then long past, and must not be made up for.
 */
export function returnedAt({ rewoundFrom, nextAt }: ScheduleContext, nowMs: number): number | undefined {
  if (rewoundFrom === undefined || nextAt === undefined) return undefined;
  const isStale = nextAt <= rewoundFrom && nowMs - nextAt > CLOCK_LAG_MS_MAX;
  return isStale && nowMs >= rewoundFrom ? rewoundFrom : undefined;
}

/** Includes `lastDueAt`, which older data may have without a span in `taken`. */
function takenOf({ taken = [], lastDueAt }: ScheduleContext, nowMs: number): readonly Span[] {
  if (lastDueAt === 0 || taken.some(([firstAt, lastAt]) => firstAt <= lastDueAt && lastDueAt <= lastAt))
    return taken;
  return withSpan(taken, [lastDueAt - nowMs > CLOCK_LAG_MS_MAX ? lastDueAt - UNRECORDED_MS : 0, lastDueAt]);
}

/**
 * Adds a span, and joins two to stay within the limit. The gap that a jump of the clock has left must stay open, so that
 * the schedule can return to it. That gap is large, or near the new span. So this closes a small and distant one. The size
 * counts more than the distance, because the clock may have jumped again.
 */
function withSpan(spans: readonly Span[], added: Span): Span[] {
  const joined: Span[] = [];
  for (const span of [...spans, added].sort((a, b) => a[0] - b[0])) {
    const last = joined.at(-1);
    if (last === undefined || span[0] > last[1]) joined.push(span);
    else joined.splice(-1, 1, [last[0], Math.max(last[1], span[1])]);
  }
  if (joined.length <= SPANS_MAX) return joined;
  const weights = joined.slice(1).map(([endAt], index) => {
    const startAt = joined[index]![1];
    const distanceMs = Math.max(Math.abs(startAt - added[1]), Math.abs(endAt - added[1]));
    return (endAt - startAt) / Math.sqrt(distanceMs);
  });
  const index = weights.indexOf(Math.min(...weights));
  return joined.toSpliced(index, 2, [joined[index]![0], joined[index + 1]![1]]);
}
