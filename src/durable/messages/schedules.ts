/* What the built-in machine of `system.schedule` stores and receives. Only ever add fields. */

/** No module can export this name without quotes. */
export const SCHEDULE_MACHINE = 'synod.schedule';

/** A schedule waits for a clock that has gone back by up to this much. Beyond it, the schedule is planned again. */
export const CLOCK_LAG_MS_MAX = 60_000;

/** Two due times, and all between them. */
export type Span = readonly [firstAt: number, lastAt: number];

export interface RunTemplate {
  readonly machine: string;
  /** Stays packed, so that a schedule needs none of the user's codecs. */
  readonly input: Uint8Array;
}

export interface StoredDefinition extends RunTemplate {
  readonly cron: string;
  readonly timeZone: string;
  readonly overlaps: boolean;
}

export interface StoredRun {
  readonly machine: string;
  readonly id: string;
  readonly at: number;
}

export interface ScheduleContext {
  readonly definition: StoredDefinition;
  /** Undefined during a pause, and while there is a `clockError`. */
  readonly nextAt: number | undefined;
  /** Why this host cannot compute the next occurrence. It may not know the time zone. */
  readonly clockError: string | undefined;
  /** What the clock showed when `nextAt` was computed. Older data lacks it, and the next two fields. */
  readonly plannedAt?: number;
  /** Covers all occurrences that have been due, in order. None of them counts again, even if the clock goes back. */
  readonly taken?: readonly Span[];
  /** What the clock showed before it went back, until it shows that time again. */
  readonly rewoundFrom?: number | undefined;
  /** The occurrence that was due last. */
  readonly lastDueAt: number;
  /** The occurrence that has been neither started nor skipped. */
  readonly due: (RunTemplate & { readonly at: number }) | undefined;
  /** The latest runs, unless they are known to have ended. */
  readonly openRuns: readonly StoredRun[];
  readonly lastRun: StoredRun | undefined;
  /** The occurrences since the last one that has started. */
  readonly skipped:
    | { readonly count: number; readonly lastAt: number; readonly activeRun: StoredRun }
    | undefined;
}

/** The response to a `ProbeOperation`. */
export interface ProbedEvent {
  readonly type: 'probed';
  readonly run: string;
  readonly dueAt: number;
  readonly isActive: boolean;
}

export type ScheduleEvent =
  | { readonly type: 'set'; readonly definition: StoredDefinition }
  | { readonly type: 'update'; readonly changes: Partial<StoredDefinition> }
  /** The shard has found that the clock may have gone back. */
  | { readonly type: 'replan' }
  | { readonly type: 'pause' }
  | { readonly type: 'resume' }
  /** The caller of `runNow` has started a run. */
  | { readonly type: 'ran'; readonly machine: string; readonly id: string }
  | ProbedEvent;

export function runIdOf(schedule: string, dueAt: number): string {
  return `${schedule}@${new Date(dueAt).toISOString().replace('.000', '')}`;
}

export function scheduleContextIn({ snapshot }: { readonly snapshot: unknown }): ScheduleContext {
  return (snapshot as { readonly context: ScheduleContext }).context;
}
