/* What the built-in machine of `system.schedule` stores and receives. Only ever add fields. */

/** No module can export this name without quotes. */
export const SCHEDULE_MACHINE = 'synod.schedule';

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
  /** The last occurrence. None before it counts again, even if the clock goes back. */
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
  | { readonly type: 'pause' }
  | { readonly type: 'resume' }
  /** The caller of `runNow` has started a run. */
  | { readonly type: 'ran'; readonly machine: string; readonly id: string }
  | ProbedEvent;

export function runIdOf(schedule: string, dueAt: number): string {
  return `${schedule}@${new Date(dueAt).toISOString().replace('.000', '')}`;
}

/** Returns the machine that a stored schedule starts. */
export function scheduledMachineIn({ snapshot }: { readonly snapshot: unknown }): string {
  return (snapshot as { readonly context: ScheduleContext }).context.definition.machine;
}
